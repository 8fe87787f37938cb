arg: 7000
requires_command: curl
command: curl --silent --fail --noproxy '*' --max-time 5 'http://127.0.0.1:7000/;csv' || true; echo end
output: |
  end
fact: {}
