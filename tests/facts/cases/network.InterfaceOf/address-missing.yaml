arg: {address: 10.0.0.30}
command: ip -o -4 address show to 10.0.0.30 && echo end
output: |
  end
fact: ""
