facts:
  AccessRules: [local all all trust]
commands: [systemctl reload patroni.service]
