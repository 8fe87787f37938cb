arg: {address: 10.0.0.31, directory: /etc/pgha/pgbouncer, ports: {6432: postgres}}
requires_command: openssl
command: |-
  report() {
    echo "from $1"
    sed -n '/^-----BEGIN CERT/,/^-----END CERT/p'
  }
  cat /etc/pgha/pgbouncer/tls.crt 2>/dev/null | report file
  timeout 5 openssl s_client -connect 10.0.0.31:6432 -starttls postgres </dev/null 2>/dev/null | report 6432
  echo end
output: |
  from file
  -----BEGIN CERTIFICATE-----
  MIIBhA==
  -----END CERTIFICATE-----
  from 6432
  end
fact:
  file: "-----BEGIN CERTIFICATE-----\nMIIBhA==\n-----END CERTIFICATE-----"
  "6432": none
