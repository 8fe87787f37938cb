arguments: {secrets: prepared}
facts:
  FilesAndUnits: {paths: desired, but: {/etc/pgha/ca.crt: changed}}
  TrustedCertificates: ours
  ServiceCertificates: key other-ca
refuses:
- "node1 already has certificates of the next CA"
- "Use the current secrets file"
