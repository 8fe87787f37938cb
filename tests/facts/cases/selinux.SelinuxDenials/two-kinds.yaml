arg: {path: /etc/pgha/ca.crt}
command: "if pidof auditd >/dev/null 2>&1; then echo since=$(stat -c %Y /etc/pgha/ca.crt 2>/dev/null || echo 0); cat /var/log/audit/audit.log | grep 'avc: *denied' | tail -n 1000; fi; true"
output: |
  since=1700000000
  type=AVC msg=audit(1690000000.100:1): avc:  denied  { read } for  pid=1 comm="old" name="x" scontext=a tcontext=b tclass=file permissive=0
  type=AVC msg=audit(1700000001.100:2): avc:  denied  { name_connect } for  pid=2 comm="haproxy" dest=8008 scontext=a tcontext=b tclass=tcp_socket permissive=0
  type=AVC msg=audit(1700000002.100:3): avc:  denied  { name_connect } for  pid=2 comm="haproxy" dest=5432 scontext=a tcontext=b tclass=tcp_socket permissive=0
  type=AVC msg=audit(1700000003.100:4): avc:  denied  { read open } for  pid=3 comm="sshd" name="authorized_keys" scontext=a tcontext=b tclass=file permissive=0
fact: [haproxy name_connect tcp_socket, sshd read open file]
