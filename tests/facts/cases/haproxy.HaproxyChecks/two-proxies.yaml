arg: 7000
requires_command: curl
command: curl --silent --fail --noproxy '*' --max-time 5 'http://127.0.0.1:7000/;csv' || true; echo end
output: |
  # pxname,svname,status,check_status,
  statistics,FRONTEND,OPEN,,
  rw,FRONTEND,OPEN,,
  rw,node1,DOWN,* L7STS,
  rw,node2,UP,L7OK,
  rw,BACKEND,UP,,
  ro,node1,UP,L7OK,
  ro,node2,DOWN,L6RSP,
  pools,node2,UP,,
  end
fact:
  node1: [L7STS, L7OK]
  node2: [L7OK, L6RSP]
