executing: false
facts:
  StoredVerifiers:
    in turn:
    - {in_recovery: true, roles: {postgres: ["4096:c3Nzc3Nzc3Nzc3Nzc3Nzcw==", "569c0f45435388dc749ad69c0630e26d02fd13f061edb1a8ffc1b690c275421b"], replicator: ["4096:c3Nzc3Nzc3Nzc3Nzc3Nzcw==", "0a"], rewind_user: ["4096:c3Nzc3Nzc3Nzc3Nzc3Nzcw==", "eb777399a942fe072aaff4d2bb9bd57ae25cae879e8aa5bb495ab8292fd8a393"]}}
noop: replicated from the primary
