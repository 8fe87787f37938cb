facts:
  FilesAndUnits: {paths: desired}
  ServiceCertificates: key good
noop: all certificates are valid
