command: if [ -e /etc/pgha/ca.crt ]; then cat /etc/pgha/ca.crt; fi; echo end
output: |
  -----BEGIN CERTIFICATE-----
  MIIB
  -----END CERTIFICATE-----
  -----BEGIN CERTIFICATE-----
  MIIC
  -----END CERTIFICATE-----
  end
fact: |
  -----BEGIN CERTIFICATE-----
  MIIB
  -----END CERTIFICATE-----
  -----BEGIN CERTIFICATE-----
  MIIC
  -----END CERTIFICATE-----
