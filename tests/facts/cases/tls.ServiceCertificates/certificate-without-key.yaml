arg: {directories: ['/etc/pgha/a b']}
command: |-
  for dir in '/etc/pgha/a b'; do echo "directory $dir"; as_owner sh -c 'if [ -s "$0/tls.key" ]; then echo "access $(stat -c "%a %U" "$0/tls.key")"; openssl req -new -key "$0/tls.key" -subj /CN=pgha; fi; if [ -f "$0/tls.crt" ]; then cat "$0/tls.crt"; fi' "$dir/"; done; echo end
output: |
  directory /etc/pgha/a b
  -----BEGIN CERTIFICATE-----
  MIIB
  -----END CERTIFICATE-----
  end
fact:
  /etc/pgha/a b:
    request: ""
    certificate: |
      -----BEGIN CERTIFICATE-----
      MIIB
      -----END CERTIFICATE-----
    access: ""
