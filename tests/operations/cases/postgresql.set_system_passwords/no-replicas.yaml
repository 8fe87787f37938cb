arguments: {has_replicas: false}
facts:
  StoredVerifiers: {in_recovery: false, roles: {postgres: ["4096:c3Nzc3Nzc3Nzc3Nzc3Nzcw==", "569c0f45435388dc749ad69c0630e26d02fd13f061edb1a8ffc1b690c275421b"], replicator: ["4096:c3Nzc3Nzc3Nzc3Nzc3Nzcw==", "0a"], rewind_user: ["4096:c3Nzc3Nzc3Nzc3Nzc3Nzcw==", "0a"]}}
commands:
- command: cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1
  stdin_has:
  - |-
    SET synchronous_commit = local;
    ALTER ROLE "replicator" PASSWORD '
