arg: [/var/lib/pgha/metrics]
command: |-
  as_owner sh -c 'cd "$0" && cat pgha_check_*.prom' /var/lib/pgha/metrics/ 2>/dev/null; echo end
output: |
  # HELP pgha_check_success Whether the last run passed.
  # TYPE pgha_check_success gauge
  pgha_check_success{stanza="pgha",check="restore-test"} 1
  pgha_check_duration_seconds{stanza="pgha",check="restore-test"} 12
  pgha_check_finished_timestamp_seconds{stanza="pgha",check="restore-test"} 1736125300
  pgha_check_recovered_to_timestamp_seconds{stanza="pgha",check="restore-test",backup="20250105-010000F"} 1736125230
  pgha_check_success{stanza="pgha",check="verify"} 0
  pgha_check_duration_seconds{stanza="pgha",check="verify"} 3
  pgha_check_finished_timestamp_seconds{stanza="pgha",check="verify"} 1736125400
  end
fact:
  restore-test: {passed: true, seconds: 12, finished: 1736125300, backup: 20250105-010000F, recovered_to: 1736125230}
  verify: {passed: false, seconds: 3, finished: 1736125400, backup: "", recovered_to: 0}
