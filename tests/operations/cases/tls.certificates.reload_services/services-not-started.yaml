facts:
  Handshakes: {but: {5432: none, 8008: none}}
noop: services present their current certificates
