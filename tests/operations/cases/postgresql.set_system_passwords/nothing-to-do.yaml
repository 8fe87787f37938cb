facts:
  StoredVerifiers: {in_recovery: false, roles: {postgres: ["4096:c3Nzc3Nzc3Nzc3Nzc3Nzcw==", "569c0f45435388dc749ad69c0630e26d02fd13f061edb1a8ffc1b690c275421b"], replicator: ["4096:c3Nzc3Nzc3Nzc3Nzc3Nzcw==", "70ca1ee23be75835e0a796931c4168dca9f54b97d8ee682c88dcfb8b57b81ce2"], rewind_user: ["4096:c3Nzc3Nzc3Nzc3Nzc3Nzcw==", "eb777399a942fe072aaff4d2bb9bd57ae25cae879e8aa5bb495ab8292fd8a393"]}}
noop: passwords are up to date
