facts:
  InstalledPackages: {patroni: 4.1.5-1}
  PatroniVersion: patroni 4.0.4
refuses: ["is 4.1.5-1, but it prints: patroni 4.0.4"]
