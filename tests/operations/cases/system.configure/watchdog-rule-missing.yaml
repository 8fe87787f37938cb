arguments: {in_container: false}
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/udev/rules.d/90-pgha-watchdog.rules: absent}
commands:
- write /etc/udev/rules.d/90-pgha-watchdog.rules root:root 644 && udevadm control --reload && udevadm trigger --sysname-match=watchdog
