facts:
  FilesAndUnits: {paths: desired, but: {/etc/pgha/ca.crt: changed}}
  TrustedCertificates: null
  ServiceCertificates: key good
refuses: ["could not read /etc/pgha/ca.crt on node1"]
