arguments: {in_container: false}
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/sysctl.d/90-pgha.conf: {mode: "666"}}
commands:
- write /etc/sysctl.d/90-pgha.conf root:root 644 && sysctl -q -p /etc/sysctl.d/90-pgha.conf
