arg:
  url: https://10.0.0.11:8008
command: curl --silent --fail --noproxy '*' --max-time 5 --cacert /etc/pgha/ca.crt https://10.0.0.11:8008/cluster >/dev/null 2>&1; curl --silent --fail --noproxy '*' --max-time 5 --cacert /etc/pgha/ca.crt https://10.0.0.11:8008/config 2>/dev/null || echo null
requires_command: curl
output: |
  {"ttl": 30, "postgresql": {"parameters": {"work_mem": "4MB"}}}
fact:
  ttl: 30
  postgresql:
    parameters:
      work_mem: 4MB
