arguments: {names: [nftables, haproxy]}
facts:
  InstalledPackages: {nftables: 1.3.3-1, haproxy: 2.6.12-1}
noop: already installed
