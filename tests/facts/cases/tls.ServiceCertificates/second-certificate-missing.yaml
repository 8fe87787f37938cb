arg: {directories: [/etc/pgha/etcd, /etc/pgha/postgres]}
command: |-
  for dir in /etc/pgha/etcd /etc/pgha/postgres; do echo "directory $dir"; as_owner sh -c 'if [ -s "$0/tls.key" ]; then echo "access $(stat -c "%a %U" "$0/tls.key")"; openssl req -new -key "$0/tls.key" -subj /CN=pgha; fi; if [ -f "$0/tls.crt" ]; then cat "$0/tls.crt"; fi' "$dir/"; done; echo end
output: |
  directory /etc/pgha/etcd
  access 600 etcd
  -----BEGIN CERTIFICATE REQUEST-----
  MIHQ
  MHkC
  -----END CERTIFICATE REQUEST-----
  -----BEGIN CERTIFICATE-----
  MIIB
  aQIB
  -----END CERTIFICATE-----
  directory /etc/pgha/postgres
  access 644 postgres
  -----BEGIN CERTIFICATE REQUEST-----
  MIHR
  -----END CERTIFICATE REQUEST-----
  end
fact:
  /etc/pgha/etcd:
    request: |
      -----BEGIN CERTIFICATE REQUEST-----
      MIHQ
      MHkC
      -----END CERTIFICATE REQUEST-----
    certificate: |
      -----BEGIN CERTIFICATE-----
      MIIB
      aQIB
      -----END CERTIFICATE-----
    access: 600 etcd
  /etc/pgha/postgres:
    request: |
      -----BEGIN CERTIFICATE REQUEST-----
      MIHR
      -----END CERTIFICATE REQUEST-----
    certificate: ""
    access: 644 postgres
