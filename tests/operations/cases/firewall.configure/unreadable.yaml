facts:
  FilesAndUnits: null
refuses:
- could not read /etc/firewalld/policies/pgha.xml, /etc/pgha/ca.crt, firewalld.service on node1
