platform: el8
arguments: {names: [nftables, haproxy]}
facts:
  InstalledPackages: {nftables: 0.9.11-9.el8, haproxy: 1.8.27-5.el8}
noop: already installed
