host: haproxy
arguments:
  member: node2
commands:
- systemctl start pgha-undrain 2>/dev/null; systemctl stop pgha-undrain.timer 2>/dev/null; systemd-run --quiet --collect --unit pgha-undrain --on-active=120 --timer-property=AccuracySec=1s -p Type=oneshot python3 -c 'import socket, sys; s = socket.socket(socket.AF_UNIX); s.connect('"'"'/run/haproxy-admin.sock'"'"'); print(sys.argv[1], file=s.makefile('"'"'w'"'"'), flush=True); sys.exit(s.recv(200).strip() or 0)' 'set server ro_replicas/node2 state ready' && python3 -c 'import socket, sys; s = socket.socket(socket.AF_UNIX); s.connect('"'"'/run/haproxy-admin.sock'"'"'); print(sys.argv[1], file=s.makefile('"'"'w'"'"'), flush=True); sys.exit(s.recv(200).strip() or 0)' 'set server ro_replicas/node2 state drain' && cd / && runuser -u pgbouncer -- /usr/lib/postgresql/18/bin/psql -XAtq -h /run/pgbouncer -p 6432 -c RECONNECT && for try in $(seq 20); do runuser -u pgbouncer -- /usr/lib/postgresql/18/bin/psql -XAtq -h /run/pgbouncer -p 6432 -xc 'SHOW SERVERS' | grep -qx 'close_needed|1' || break; sleep
  0.5; done
