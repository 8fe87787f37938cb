host: node3
facts:
  PatroniConfig:
    but:
      pause: true
commands:
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml resume
