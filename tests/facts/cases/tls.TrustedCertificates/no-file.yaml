command: if [ -e /etc/pgha/ca.crt ]; then cat /etc/pgha/ca.crt; fi; echo end
output: |
  end
fact: ""
