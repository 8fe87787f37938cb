cluster: {pgbackrest_transport: tls}
facts:
  FilesAndUnits: {paths: desired, but: {/etc/pgbackrest.conf: changed}, units: {pgbackrest-server.service: running}}
commands:
- command: write /etc/pgbackrest.conf postgres:postgres 600
  stdin_has:
  - |
    # Managed by pgha: the next deploy overwrites manual changes.
    [global]
    repo1-host=10.0.0.41
    repo1-host-type=tls
    repo1-host-port=8432
    repo1-host-ca-file=/etc/pgha/ca.crt
    repo1-host-cert-file=/etc/pgha/pgbackrest/tls.crt
    repo1-host-key-file=/etc/pgha/pgbackrest/tls.key
    archive-async=y
  - |
    tls-server-address=10.0.0.11
    tls-server-port=8432
    tls-server-ca-file=/etc/pgha/ca.crt
    tls-server-cert-file=/etc/pgha/pgbackrest/tls.crt
    tls-server-key-file=/etc/pgha/pgbackrest/tls.key
    tls-server-auth=pgbackrest@pgbackrest=pgha

    [pgha]
    pg1-path=/data/pgdata
- systemctl daemon-reload && systemctl enable pgbackrest-server.service && systemctl restart pgbackrest-server.service
