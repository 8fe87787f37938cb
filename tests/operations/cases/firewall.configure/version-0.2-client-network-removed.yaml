# The new policy no longer contains a network that the settings no longer name.
host: haproxy
cluster: {cluster_client_networks: [10.9.0.0/16]}
arguments: {ssh_port: 2222}
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/firewalld/policies/pgha.xml: changed}
    units: {firewalld.service: running}
commands:
- cp -p /etc/firewalld/policies/pgha.xml /etc/firewalld/policies/pgha.xml.pgha-kept
- command: write /etc/firewalld/policies/pgha.xml root:root 644 && if systemctl is-active -q firewalld.service; then firewall-cmd --check-config >/dev/null && firewall-cmd --reload >/dev/null; else firewall-offline-cmd --check-config >/dev/null; fi && rm -f /etc/firewalld/policies/pgha.xml.pgha-kept || { mv -f /etc/firewalld/policies/pgha.xml.pgha-kept /etc/firewalld/policies/pgha.xml 2>/dev/null || rm -f /etc/firewalld/policies/pgha.xml; exit 1; }
  stdin_has:
  - <port port="2222" protocol="tcp"/>
  - |-
    <source address="10.9.0.0/16"/>
        <port port="5000" protocol="tcp"/>
