command: LC_ALL=C dpkg-divert --list '/etc/*'
output: |
  local diversion of /etc/haproxy/haproxy.cfg to /etc/haproxy/haproxy.cfg.distrib
  diversion of /etc/screenrc to /etc/screenrc.old by screen
fact: [/etc/haproxy/haproxy.cfg, /etc/screenrc]
