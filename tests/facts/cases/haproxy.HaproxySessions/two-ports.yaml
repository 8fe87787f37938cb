arg: 7000
requires_command: curl
command: curl --silent --fail --noproxy '*' --max-time 5 'http://127.0.0.1:7000/;csv' || true; echo end
output: |
  # pxname,svname,scur,status,check_status,
  rw,FRONTEND,300,OPEN,,
  rw,node1,300,UP,L7OK,
  rw,BACKEND,300,UP,,
  ro,FRONTEND,2,OPEN,,
  end
fact: {rw: 300, ro: 2}
