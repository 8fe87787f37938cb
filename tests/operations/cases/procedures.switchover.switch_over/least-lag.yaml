arguments: {candidate: null}
facts:
  PatroniConfig: {}
  PatroniStatus: {node1: leader, node2: streaming synchronous lag=9, node3: streaming synchronous}
peers:
  haproxy: {PoolAction: true, PoolerRows: []}
commands:
- command: curl --silent --show-error --fail --noproxy '*' --output /dev/null --max-time 60 --config - || true
  stdin: |
    url = "https://10.0.0.11:8008/switchover"
    user = "patroni:restApiPass4"
    data = "{\"leader\": \"node1\", \"candidate\": \"node3\"}"
    cacert = "/etc/pgha/ca.crt"
    cert = "/etc/pgha/postgres/tls.crt"
    key = "/etc/pgha/postgres/tls.key"
logs:
- switching over from node1 to node3
