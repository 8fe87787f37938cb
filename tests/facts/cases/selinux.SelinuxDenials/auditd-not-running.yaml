arg: {path: /etc/pgha/ca.crt}
command: "if pidof auditd >/dev/null 2>&1; then echo since=$(stat -c %Y /etc/pgha/ca.crt 2>/dev/null || echo 0); cat /var/log/audit/audit.log | grep 'avc: *denied' | tail -n 1000; fi; true"
output: ""
fact: null
