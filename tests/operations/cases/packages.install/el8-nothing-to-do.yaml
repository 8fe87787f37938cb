platform: el8
arguments: {names: [firewalld, haproxy]}
facts:
  InstalledPackages: {firewalld: 0.9.11-9.el8, haproxy: 1.8.27-5.el8}
noop: already installed
