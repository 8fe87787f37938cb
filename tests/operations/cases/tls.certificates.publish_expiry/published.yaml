cluster: {monitoring_networks: [10.2.0.0/24]}
facts:
  FilesAndUnits: {paths: desired}
  ServiceCertificates: valid
noop: already published
