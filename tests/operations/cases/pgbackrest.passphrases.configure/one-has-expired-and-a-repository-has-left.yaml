host: pgbackrest
arguments: {secrets: rotated}
facts:
  FilesAndUnits: {paths: none}
  MatchingPaths:
  - /etc/pgha/pgbackrest-passphrases/main-1.d.expired
  - /etc/pgha/pgbackrest-passphrases/offsite-1.d
commands:
- rm -rf /etc/pgha/pgbackrest-passphrases/offsite-1.d
- write /etc/pgha/pgbackrest-passphrases/main-2.d/overlay.conf root:postgres 640
- write /etc/pgha/pgbackrest-passphrases/main-3.d/overlay.conf root:postgres 640
- write /usr/local/sbin/pgha-switch-passphrase root:root 755
