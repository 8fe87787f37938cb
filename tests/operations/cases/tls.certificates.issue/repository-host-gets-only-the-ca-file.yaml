host: pgbackrest
facts:
  FilesAndUnits: {paths: none}
commands:
- command: write /etc/pgha/ca.crt root:root 644
  stdin_has: ["-----BEGIN CERTIFICATE-----", "-----END CERTIFICATE-----"]
