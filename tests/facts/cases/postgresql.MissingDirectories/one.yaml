arg:
  paths:
  - /srv/far
  - /srv/a b
command: for path in /srv/far '/srv/a b' ; do [ -d "$path" ] || echo "$path"; done
output: '/srv/a b

  '
fact:
- /srv/a b
