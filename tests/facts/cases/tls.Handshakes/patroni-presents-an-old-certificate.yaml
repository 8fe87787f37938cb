arg: {address: 10.0.0.11, directory: /etc/pgha/postgres, ports: {8008: "", 5432: postgres}}
requires_command: openssl
command: |-
  report() {
    echo "from $1"
    sed -n '/^-----BEGIN CERT/,/^-----END CERT/p'
  }
  cat /etc/pgha/postgres/tls.crt 2>/dev/null | report file
  timeout 5 openssl s_client -connect 10.0.0.11:8008 -cert /etc/pgha/postgres/tls.crt -key /etc/pgha/postgres/tls.key </dev/null 2>/dev/null | report 8008
  timeout 5 openssl s_client -connect 10.0.0.11:5432 -starttls postgres </dev/null 2>/dev/null | report 5432
  echo end
output: |
  from file
  -----BEGIN CERTIFICATE-----
  MIIBhA==
  -----END CERTIFICATE-----
  from 8008
  -----BEGIN CERTIFICATE-----
  MIIBgzCC
  -----END CERTIFICATE-----
  from 5432
  -----BEGIN CERTIFICATE-----
  MIIBhA==
  -----END CERTIFICATE-----
  end
fact:
  file: &current "-----BEGIN CERTIFICATE-----\nMIIBhA==\n-----END CERTIFICATE-----"
  "8008": "-----BEGIN CERTIFICATE-----\nMIIBgzCC\n-----END CERTIFICATE-----"
  "5432": *current
