facts:
  FilesAndUnits: {paths: desired, but: {/etc/pgha/ca.crt: changed}}
  TrustedCertificates: younger
  ServiceCertificates: key good
refuses:
- "node1 trusts a newer CA (CN=pgha "
- "so the secrets of this run are outdated"
- "Use the current secrets file"
