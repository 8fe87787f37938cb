commands: [rm -f /etc/pgha/postgres/company.pem /etc/pgha/servers.crt]
