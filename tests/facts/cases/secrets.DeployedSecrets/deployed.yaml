command: echo "id $(cat /etc/pgha/secrets-id 2>/dev/null)"; cat /etc/pgha/ca.crt 2>/dev/null; echo; echo end
output: |
  id 7d1f3c52-90ab-4e6d-8c11-5a2b3c4d5e6f
  -----BEGIN CERTIFICATE-----
  MIIB
  -----END CERTIFICATE-----

  end
fact:
  id: 7d1f3c52-90ab-4e6d-8c11-5a2b3c4d5e6f
  ca: |-
    -----BEGIN CERTIFICATE-----
    MIIB
    -----END CERTIFICATE-----
