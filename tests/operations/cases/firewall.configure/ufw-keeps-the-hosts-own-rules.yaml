host: haproxy
cluster: {cluster_client_networks: [10.9.0.0/16]}
facts:
  FilesAndUnits:
    paths: desired
    but: {/usr/sbin/ufw: {}}
    units: {pgha-firewall.service: running}
  UfwRules:
    limit 22/tcp: ''
    allow from 10.9.0.0/16 to any port 5000 proto tcp: ''
    allow from 10.9.0.0/16 to any port 5001 proto tcp: pgha
    allow from 10.8.0.0/16 to any port 5001 proto tcp: pgha
commands:
- ufw allow from 10.9.0.0/16 to any port 6432 proto tcp comment pgha && ufw delete allow from 10.8.0.0/16 to any port 5001 proto tcp
