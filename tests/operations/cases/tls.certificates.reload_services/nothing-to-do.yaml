facts:
  Handshakes: {}
noop: services present their current certificates
