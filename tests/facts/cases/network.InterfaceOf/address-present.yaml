arg: {address: 10.0.0.30}
command: ip -o -4 address show to 10.0.0.30 && echo end
output: |
  2: eth0    inet 10.0.0.30/32 scope global eth0\       valid_lft forever preferred_lft forever
  end
fact: eth0
