host: pgbackrest
arguments:
  version: 19
facts:
  LastRun: succeeded
  UpgradeReport: failed
peers:
  node1:
    PatroniStatus:
      node1: leader
      node2: streaming synchronous
      node3: streaming synchronous
    CodeInUpgrade: []
    CostlyStatements: []
    UpgradableServer:
      parameters:
      - ssl
      planner: []
refuses:
- Remove these parameters
commands:
- write /usr/local/bin/pgha-pg-upgrade root:root 755
- write /data/pgha-restore-test/upgrade-test.statements postgres:postgres 600
- write /data/pgha-restore-test/upgrade-test.settings postgres:postgres 644
- write /usr/local/bin/pgha-test-upgrade root:root 755
- systemctl -q is-active pgha-test-upgrade || { systemctl reset-failed pgha-test-upgrade 2>/dev/null; systemd-run --quiet --no-block --unit pgha-test-upgrade --uid postgres --gid postgres --property ExecStopPost='/usr/local/bin/pgha-restore-test clean' /usr/local/bin/pgha-keep-reserve /data/pgha-restore-test /usr/local/bin/pgha-restore-test with /usr/local/bin/pgha-test-upgrade; }
