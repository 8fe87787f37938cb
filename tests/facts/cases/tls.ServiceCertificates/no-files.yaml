arg: {directories: [/etc/pgha/etcd, /etc/pgha/postgres]}
command: |-
  for dir in /etc/pgha/etcd /etc/pgha/postgres; do echo "directory $dir"; as_owner sh -c 'if [ -s "$0/tls.key" ]; then echo "access $(stat -c "%a %U" "$0/tls.key")"; openssl req -new -key "$0/tls.key" -subj /CN=pgha; fi; if [ -f "$0/tls.crt" ]; then cat "$0/tls.crt"; fi' "$dir/"; done; echo end
output: |
  directory /etc/pgha/etcd
  directory /etc/pgha/postgres
  end
fact:
  /etc/pgha/etcd: {request: "", certificate: "", access: ""}
  /etc/pgha/postgres: {request: "", certificate: "", access: ""}
