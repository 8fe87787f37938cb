commands:
- |-
  if cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml show-config | grep -qx 'synchronous_mode_strict: true' ; then tries=0; until cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml edit-config --quiet --force --set synchronous_mode_strict=false ; do tries=$((tries + 1)); [ $tries -lt 10 ] && echo >&2 || exit 1; sleep 1; done ; fi
logs:
- suspending strict durability
