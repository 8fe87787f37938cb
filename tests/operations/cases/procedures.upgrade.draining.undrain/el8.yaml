host: haproxy
platform: el8
arguments:
  member: node2
commands:
- /usr/libexec/platform-python -c 'import socket, sys; s = socket.socket(socket.AF_UNIX); s.connect('"'"'/run/haproxy-admin.sock'"'"'); print(sys.argv[1], file=s.makefile('"'"'w'"'"'), flush=True); sys.exit(s.recv(200).strip() or 0)' 'set server ro_replicas/node2 state ready' && { systemctl stop pgha-undrain.timer 2>/dev/null || true; }
