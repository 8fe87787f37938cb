"""Invalid settings are refused with one line and a hint."""

from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from pgha.model.errors import ClusterError
from pgha.model.inventory.validation import build_cluster
from pgha.model.settings import COMPONENTS, HOST_NAMES, KNOWN_NAMES, OTHER_NAMES, parameters
from pgha.model.settings.options import Options
from tests.support.clusters import DEFAULTS, ELSEWHERE, OFFSITE, REMOVED, cluster_with, five_hosts
from tests.support.refusals import in_form, refusal

TWO_PROXIES, SECOND = {"haproxy2": ["haproxy"]}, {"haproxy2": "10.0.0.32"}
# situation: (settings, part of the problem, part of the hint)
INVALID: dict[str, tuple[dict[str, Any], str, str]] = {
    "parameter_of_postgresql": (
        {"work_mem": "16MB"},
        "work_mem is a parameter of PostgreSQL, not a setting",
        'Set postgresql_parameters = {"work_mem": …} instead.',
    ),
    "number_with_a_unit": (
        {"pgbackrest_retention_days": "30 days"},
        "pgbackrest_retention_days cannot be '30 days'",
        "Use only a number, 1 to 9999 days.",
    ),
    "loop_and_retries_as_long_as_the_ttl": (
        {"patroni_loop_wait": 10},
        "patroni_loop_wait + 2 * patroni_retry_timeout (20 s) is not less than patroni_ttl (20 s)",
        "Change one of them",
    ),
    "connection_limit_in_quotes": (
        {"postgresql_roles": {"app": {"connection_limit": "5"}}},
        "postgresql_roles.app.connection_limit cannot be '5'",
        "Use a number of connections without quotes",
    ),
    "method_of_an_access_rule": (
        {"postgresql_access_rules": [{"method": "scram-sha-256"}]},
        "the method of a rule in postgresql_access_rules cannot be 'scram-sha-256'",
        "Use scram, cert or ldap.",
    ),
    "unknown_field_of_an_access_rule": (
        {"postgresql_access_rules": [{"nets": ["10.1.0.0/16"]}]},
        "a rule in postgresql_access_rules cannot contain nets",
        "Use role, database, networks, method.",
    ),
    "election_longer_than_the_leader_lock": (
        {"etcd_election_ms": 15000},
        "etcd_election_ms (15000) is more than two thirds of patroni_ttl (20 s)",
        "Change one of them",
    ),
    "ca_expires_before_certificates": (
        {"tls_ca_days": 90, "tls_certificate_days": 90},
        "tls_ca_days (90) is not more than tls_certificate_days (90)",
        "Change one of them",
    ),
    "ttl_below_patronis_minimum": (
        {"patroni_ttl": 19, "patroni_loop_wait": 1, "patroni_retry_timeout": 3},
        "patroni_ttl cannot be 19",
        "Use 20 to 600 seconds.",
    ),
    "loop_wait_below_patronis_minimum": (
        {"patroni_loop_wait": 0},
        "patroni_loop_wait",
        "1 to 300 seconds",
    ),
    "retry_timeout_below_patronis_minimum": (
        {"patroni_retry_timeout": 2},
        "patroni_retry_timeout cannot be 2",
        "3 to 300 seconds",
    ),
    "negative_lag_on_failover": (
        {"patroni_maximum_lag_on_failover": -1},
        "patroni_maximum_lag_on_failover",
        "bytes",
    ),
    "unknown_durability": (
        {"cluster_durability": "always"},
        "cluster_durability cannot be 'always'",
        "auto, quorum, strict or async",
    ),
    "unknown_timing": ({"cluster_timing": "slow"}, "cluster_timing", "fast or relaxed"),
    "election_timeout_of_another_profile": (
        {"cluster_timing": "relaxed", "etcd_election_ms": 1000},
        "etcd_election_ms (1000) is less than five times etcd_heartbeat_ms (300)",
        "Change one of them",
    ),
    "repository_of_an_unknown_type": (
        {"pgbackrest_repositories": [OFFSITE | {"type": "ftp"}]},
        "pgbackrest_repositories[0] has no known type",
        "Types are posix, sftp, s3, azure, gcs",
    ),
    "repository_without_a_type": (
        {"pgbackrest_repositories": ["s3"]},
        "pgbackrest_repositories[0] has no known type",
        "Types are",
    ),
    "repository_without_a_bucket": (
        {"pgbackrest_repositories": [{k: v for k, v in OFFSITE.items() if k != "bucket"}]},
        "pgbackrest_repositories[0] has no bucket",
        "Add it: text without spaces",
    ),
    "repository_with_a_secret": (
        {"pgbackrest_repositories": [ELSEWHERE, OFFSITE | {"key_secret": "s3cr3tOfS3"}]},
        "pgbackrest_repositories[1] has key_secret, which does not exist for type s3",
        "belong in the secrets file",
    ),
    "repository_without_retention": (
        {"pgbackrest_repositories": [OFFSITE | {"retention_days": 0}]},
        "pgbackrest_repositories[0].retention_days cannot be 0",
        "1 to 9999 days",
    ),
    "repository_with_an_unknown_option": (
        {"pgbackrest_repositories": [OFFSITE | {"uri_style": "folder"}]},
        "pgbackrest_repositories[0].uri_style cannot be 'folder'",
        "Use host or path",
    ),
    "two_repositories_with_the_same_name": (
        {"pgbackrest_repositories": [OFFSITE, ELSEWHERE | {"name": "offsite"}]},
        "two repositories have the name offsite",
        "Use unique names",
    ),
    "repository_called_main": (
        {"pgbackrest_repositories": [OFFSITE | {"name": "main"}]},
        "two repositories have the name main",
        "is always main",
    ),
    "unknown_unprotected_repository": (
        {"pgbackrest_repositories": [OFFSITE], "pgbackrest_unprotected": ["main", "ofsite"]},
        "pgbackrest_unprotected has ofsite, which is not the name of a repository",
        "Use only these names: main, offsite.",
    ),
    "repository_inside_the_main_one": (
        {
            "pgbackrest_repositories": [
                {
                    "name": "x",
                    "type": "posix",
                    "path": "/data/pgbackrest/x",
                    "retention_days": 1,
                    "full_schedule": "daily",
                }
            ]
        },
        "the path of repository x (/data/pgbackrest/x) is inside pgbackrest_repository_path",
        "separate directories",
    ),
    "unknown_fallback": (
        {"haproxy_ro_fallback": "leader"},
        "haproxy_ro_fallback cannot be 'leader'",
        "primary or none",
    ),
    "reads_without_any_lag": (
        {"haproxy_ro_max_lag_mib": 0},
        "haproxy_ro_max_lag_mib",
        "MiB, 1 or more",
    ),
    "incomplete_virtual_ip": (
        {"haproxy_virtual_ip": "10.0.0"},
        "haproxy_virtual_ip cannot be '10.0.0'",
        "an unused IPv4 address",
    ),
    "virtual_ip_of_a_host": (
        {"groups": TWO_PROXIES, "addresses": SECOND, "haproxy_virtual_ip": "10.0.0.11"},
        "haproxy_virtual_ip (10.0.0.11) is the address of node1",
        "unused address",
    ),
    "loopback_virtual_ip": (
        {"groups": TWO_PROXIES, "addresses": SECOND, "haproxy_virtual_ip": "127.0.0.1"},
        "haproxy_virtual_ip cannot be '127.0.0.1'",
        "in the network of the HAProxy hosts",
    ),
    "strict_without_a_replica": (
        {"groups": {"node2": ["etcd"], "node3": ["etcd"]}, "cluster_durability": "strict"},
        "node1 has no replica",
        "Use quorum",
    ),
    "negative_wal_limit_of_slots": (
        {"postgresql_max_slot_wal_keep_mib": -1},
        "postgresql_max_slot_wal_keep_mib",
        "MiB, 64 or more",
    ),
    "reserved_role": (
        {"postgresql_roles": {"postgres": {}}},
        "postgres is a reserved name for a role",
        "Use another name.",
    ),
    "reserved_role_of_patroni": (
        {"postgresql_roles": {"replication": {}}},
        "replication is a reserved name for a role",
        "Use another name.",
    ),
    "size_without_a_unit_of_postgresql": (
        {"postgresql_parameters": {"shared_buffers": "plenty"}},
        "shared_buffers in postgresql_parameters cannot be 'plenty'",
        "512MB",
    ),
    "max_connections_as_text": (
        {"postgresql_parameters": {"max_connections": "many"}},
        "cannot be 'many'",
        "1 or more",
    ),
    "no_database": ({"postgresql_databases": {}}, "postgresql_databases is empty", "Add one"),
    "owner_of_the_first_database_is_a_group": (
        {"postgresql_roles": {"app": {"login": False}}},
        "app cannot log in",
        "whose owner can",
    ),
    "unknown_owner": (
        {"postgresql_databases": {"shop": {}}},
        "postgresql_databases.shop needs the role shop, which postgresql_roles does not have",
        "Add it there",
    ),
    "parameter_of_a_role_that_loses_commits": (
        {"postgresql_roles": {"app": {"parameters": {"synchronous_commit": "off"}}}},
        "postgresql_roles.app cannot contain synchronous_commit = off",
        "lose data",
    ),
    "rule_for_an_unknown_role": (
        {"postgresql_access_rules": [{"role": "alice"}]},
        "postgresql_access_rules names the role alice, which does not exist",
        "postgresql_roles",
    ),
    "ldap_without_a_server": (
        {"postgresql_access_rules": [{"method": "ldap"}]},
        "postgresql_ldap is empty",
        "Set it",
    ),
    "ldap_with_a_password": (
        {"postgresql_ldap": {"ldapbindpasswd": "x"}},
        "cannot contain ldapbindpasswd",
        "anonymous",
    ),
    "pg_cron_in_two_databases": (
        {
            "postgresql_databases": {
                name: {"owner": "app", "extensions": ["pg_cron"]} for name in ("one", "two")
            }
        },
        "one and two have the extension pg_cron",
        "Keep it in one database",
    ),
    "reserved_database": (
        {"postgresql_databases": {"template1": {"owner": "app"}}},
        "template1 is a reserved name for a database",
        "Use another name.",
    ),
    "database_with_the_name_of_pooled_reads": (
        {"postgresql_databases": {"app": {}, "app_ro": {"owner": "app"}}},
        "app_ro is a reserved name for a database",
        "Use another name.",
    ),
    "managed_parameter_in_upper_case": (
        {"postgresql_parameters": {"Archive_Mode": "off"}},
        "postgresql_parameters cannot contain archive_mode",
        "Remove it",
    ),
    "data_directory_with_two_dots": (
        {"postgresql_data_dir": "/data/../etc"},
        "postgresql_data_dir",
        "two levels",
    ),
    "data_directory_with_one_level": (
        {"postgresql_data_dir": "/etc"},
        "postgresql_data_dir",
        "two levels",
    ),
    "data_directory_of_etcd_inside_that_of_postgresql": (
        {"etcd_data_dir": "/data/pgdata/etcd"},
        "overlap",
        "separate directories",
    ),
    "namespace_without_slashes": (
        {"patroni_namespace": "service"},
        "patroni_namespace",
        "/service/",
    ),
    "misspelled_setting": (
        {"patroni_tll": 30},
        "unknown setting patroni_tll",
        "Did you mean patroni_ttl?",
    ),
    "misspelled_prefix": (
        {"patrony_loop_wait": 10},
        "unknown setting patrony_loop_wait",
        "Did you mean patroni_loop_wait?",
    ),
    "misspelled_address": (
        {"adress": "10.0.0.1"},
        "unknown setting adress",
        "Did you mean address?",
    ),
    "unknown_setting": (
        {"haproxy_color": "red"},
        "unknown setting haproxy_color",
        "group_data/all.py",
    ),
    "missing_setting": (
        {"postgresql_port": REMOVED},
        "setting postgresql_port is missing",
        "group_data/all.py",
    ),
    "postgresql_version_too_old": ({"postgresql_version": 14}, "postgresql_version", "15 to 19"),
    "postgresql_version_too_new": ({"postgresql_version": 20}, "postgresql_version", "15 to 19"),
    "postgresql_version_with_minor": (
        {"postgresql_version": 18.1},
        "postgresql_version",
        "15 to 19",
    ),
    "cluster_name_with_capitals": ({"cluster_name": "PGHA"}, "cluster_name", "lower-case letters"),
    "cluster_name_with_digit_first": ({"cluster_name": "1st"}, "cluster_name", "a letter first"),
    "cluster_name_with_slash": ({"cluster_name": "a/b"}, "cluster_name", "letters, digits"),
    "cluster_name_with_space": ({"cluster_name": "a b"}, "cluster_name", "letters, digits"),
    "cluster_name_with_newline": ({"cluster_name": "pgha\n"}, "cluster_name", "letters, digits"),
    "cluster_name_empty": ({"cluster_name": ""}, "cluster_name", "a letter first"),
    "cluster_name_too_long": ({"cluster_name": "a" * 51}, "cluster_name", "up to 50"),
    "cluster_name_is_a_number": ({"cluster_name": 7}, "cluster_name cannot be 7", "letters"),
    "no_client_network": ({"cluster_client_networks": []}, "cluster_client_networks", "10.0.0.0/8"),
    "client_network_with_host_bits": (
        {"cluster_client_networks": ["10.0.0.5/8"]},
        "cluster_client_networks",
        "a list of networks",
    ),
    "invalid_client_network": (
        {"cluster_client_networks": ["anywhere"]},
        "cluster_client_networks cannot be 'anywhere'",
        "10.0.0.0/8",
    ),
    "unknown_package_source": ({"packages_source": "internet"}, "packages_source", "distribution"),
    "url_with_a_slash_at_the_end": (
        {"packages_epel_url": "https://example.org/"},
        "packages_epel_url",
        "without a slash at the end",
    ),
    "url_without_scheme": (
        {"packages_pgdg_apt_url": "example.org"},
        "packages_pgdg_apt_url",
        "URL",
    ),
    "port_zero": ({"haproxy_rw_port": 0}, "haproxy_rw_port cannot be 0", "1 to 65535"),
    "port_too_high": ({"etcd_peer_port": 65536}, "etcd_peer_port", "1 to 65535"),
    "port_as_text": ({"postgresql_port": "5432"}, "postgresql_port", "without quotes"),
    "port_is_true": ({"patroni_rest_port": True}, "patroni_rest_port", "a port"),
    "relative_path": ({"postgresql_data_dir": "data"}, "postgresql_data_dir", "two levels"),
    "path_with_shell_syntax": ({"etcd_data_dir": "/x; rm -rf /"}, "etcd_data_dir", "two levels"),
    "path_with_a_slash_at_the_end": (
        {"pgbackrest_repository_path": "/a/"},
        "repository_path",
        "two levels",
    ),
    "path_is_the_root": ({"postgresql_data_dir": "/"}, "postgresql_data_dir", "two levels"),
    "election_timeout_below_five_heartbeats": (
        {"etcd_heartbeat_ms": 100, "etcd_election_ms": 499},
        "etcd_election_ms (499) is less than five times etcd_heartbeat_ms (100)",
        "Change one of them",
    ),
    "election_timeout_above_etcds_limit": (
        {"etcd_election_ms": 50001},
        "etcd_election_ms",
        "50 to 50000 ms",
    ),
    "quota_above_8_gib": ({"etcd_quota_mib": 8193}, "etcd_quota_mib", "64 to 8192 MiB"),
    "compaction_without_unit": (
        {"etcd_compaction_retention": "1"},
        "etcd_compaction_retention",
        "such as 30m or 1h",
    ),
    "role_with_quotes": (
        {"postgresql_roles": {'a"; DROP': {}}},
        'postgresql_roles.a"; DROP is no valid name',
        "up to 63 letters",
    ),
    "database_name_too_long": (
        {"postgresql_databases": {64 * "x": {"owner": "app"}}},
        "xxx is no valid name",
        "up to 63 letters",
    ),
    "slot_with_capitals": (
        {"postgresql_databases": {"app": {"slots": {"Cdc": {}}}}},
        "postgresql_databases.app.slots.Cdc is no valid name",
        "lower-case letters",
    ),
    "role_that_is_no_dictionary": (
        {"postgresql_roles": {"app": True}},
        "postgresql_roles.app cannot be True",
        "dictionary",
    ),
    "unknown_key_of_a_role": (
        {"postgresql_roles": {"app": {"superuser": True}}},
        "postgresql_roles.app cannot contain superuser",
        "login, member_of",
    ),
    "text_instead_of_a_list": (
        {"postgresql_databases": {"app": {"schemas": {"public": {"read": "app"}}}}},
        "postgresql_databases.app.schemas.public.read cannot be 'app'",
        "a list of names",
    ),
    "no_alter_system_for_logical_replication": (
        {"postgresql_parameters": {"allow_alter_system": "off", "wal_level": "logical"}},
        "allow_alter_system is off, but logical replication needs it on",
        "Remove it",
    ),
    "database_named_like_a_keyword": (
        {"postgresql_databases": {"app": {}, "samegroup": {"owner": "app"}}},
        "samegroup is a reserved name for a database",
        "Use another name.",
    ),
    "misspelt_parameter_of_a_role": (
        {"postgresql_roles": {"app": {"parameters": {"statment_timeout": "5min"}}}},
        "postgresql_roles.app contains statment_timeout, but PostgreSQL has no such name",
        "Did you mean statement_timeout?",
    ),
    "parameter_with_a_space": (
        {"postgresql_roles": {"app": {"parameters": {"statement timeout": "5min"}}}},
        "postgresql_roles.app cannot contain 'statement timeout'",
        "Use a name of a parameter.",
    ),
    "unit_in_words": (
        {"postgresql_roles": {"app": {"parameters": {"statement_timeout": "5 minutes"}}}},
        "postgresql_roles.app: statement_timeout cannot be '5 minutes'",
        "Use a number with us, ms, s, min, h or d.",
    ),
    "unit_in_lower_case": (
        {"postgresql_databases": {"app": {"parameters": {"work_mem": "64mb"}}}},
        "postgresql_databases.app: work_mem cannot be '64mb'",
        "kB, MB, GB or TB",
    ),
    "parameter_of_the_server_for_a_role": (
        {"postgresql_roles": {"app": {"parameters": {"max_connections": 5}}}},
        "postgresql_roles.app cannot contain max_connections, which is the same for the whole",
        "Set it in postgresql_parameters.",
    ),
    "misspelt_predefined_role": (
        {"postgresql_roles": {"app": {"member_of": ["pg_readall"]}}},
        "postgresql_roles.app needs the role pg_readall, but PostgreSQL has no such name",
        "Did you mean pg_read_all_data?",
    ),
    "roles_that_are_members_of_each_other": (
        {"postgresql_roles": {"app": {"member_of": ["b"]}, "b": {"member_of": ["app"]}}},
        "the roles app and b are members of each other",
        "Remove one of them",
    ),
    "project_in_place_of_an_extension": (
        {"postgresql_databases": {"app": {"extensions": ["pgvector"]}}},
        "postgresql_databases.app contains the extension pgvector, but there is none",
        "Use vector.",
    ),
    "misspelt_extension": (
        {"postgresql_databases": {"app": {"extensions": ["uuid_ossp"]}}},
        "postgresql_databases.app contains the extension uuid_ossp",
        "Did you mean uuid-ossp?",
    ),
    "database_of_the_superuser": (
        {"postgresql_databases": {"app": {}, "crm": {"owner": "postgres"}}},
        "postgresql_databases.crm names the role postgres, which only the cluster itself uses",
        "A database that belongs to postgres can get any owner",
    ),
    "no_retention": ({"pgbackrest_retention_days": 0}, "pgbackrest_retention_days", "days"),
    "schedule_with_two_lines": (
        {"pgbackrest_full_schedule": "daily\nExecStart=/bin/true"},
        "pgbackrest_full_schedule",
        "OnCalendar",
    ),
    "restore_test_inside_the_repository": (
        {"pgbackrest_restore_test_path": "/data/pgbackrest/test"},
        "pgbackrest_restore_test_path (/data/pgbackrest/test) is inside pgbackrest_repository_path",
        "separate directories",
    ),
    "restore_test_path_too_long_for_a_socket": (
        {"pgbackrest_restore_test_path": "/data/" + 75 * "x"},
        "pgbackrest_restore_test_path",
        "up to 80 characters",
    ),
    "expected_result_is_a_number": (
        {"pgbackrest_restore_test_expected": 7},
        "pgbackrest_restore_test_expected cannot be 7",
        "as psql -At prints it",
    ),
    "parameters_as_text": ({"postgresql_parameters": "fsync=off"}, "postgresql_parameters", "conf"),
    "parameter_with_a_list": (
        {"postgresql_parameters": {"max_connections": ["b"]}},
        "postgresql_parameters.max_connections cannot be ['b']",
        "as in postgresql.conf",
    ),
    "parameter_without_a_value": (
        {"postgresql_parameters": {"work_mem": None}},
        "postgresql_parameters.work_mem cannot be None",
        "as in postgresql.conf",
    ),
    "unknown_format": ({"verify_format": "xml"}, "verify_format", "table or json"),
    **{
        f"managed_parameter_{name}": (
            {"postgresql_parameters": {"work_mem": "8MB", name: "x"}},
            f"postgresql_parameters cannot contain {name}",
            "Remove it",
        )
        for name in ("archive_command", "recovery_min_apply_delay", "wal_level")
    },
    **{
        f"parameter_that_is_a_setting_{name}": (
            {"postgresql_parameters": {name: "x"}},
            f"postgresql_parameters cannot contain {name}",
            f"set {setting} instead",
        )
        for name, setting in parameters.SETTINGS.items()
    },
    **{
        f"unsafe_parameter_{name}": (
            {"postgresql_parameters": {name.upper(): value}},
            f"postgresql_parameters cannot contain {name} = {value}",
            hint,
        )
        for name, value, hint in (
            ("synchronous_commit", "off", 'set cluster_durability = "async" instead'),
            ("synchronous_commit", "remote_write", 'set cluster_durability = "async" instead'),
            ("fsync", False, "Remove it"),
            ("full_page_writes", "off", "Remove it"),
            ("zero_damaged_pages", True, "Remove it"),
            ("ignore_checksum_failure", "on", "Remove it"),
            ("max_wal_senders", 7, "The default is enough"),
            ("max_replication_slots", "7", "The default is enough"),
        )
    },
}

VALID: dict[str, dict[str, Any]] = {
    "parameters_of_a_role": {
        "postgresql_roles": {
            "app": {
                "member_of": ["pg_monitor"],
                "parameters": {
                    "statement_timeout": "1.5 min",
                    "work_mem": 65536,
                    "TimeZone": "UTC",
                    "jit": False,
                    "random_page_cost": 1.1,
                    "pgaudit.log": "ddl",
                    "new_name": "x",
                },
            }
        }
    },
    "names_of_organisations": {
        "postgresql_roles": {"app": {}, "jane.doe": {}, "jane@corp.example": {}, "Alice": {}},
        "postgresql_databases": {
            "app": {"schemas": {"Sales": {"read": ["Alice"]}}},
            "my-shop": {"owner": "jane.doe"},
            "Shop": {"owner": "jane@corp.example"},
        },
        "postgresql_access_rules": [{}, {"role": "jane.doe", "database": "my-shop"}],
    },
    "extensions_of_others": {
        "postgresql_databases": {"app": {"extensions": ["hypopg", "vectors", "postgis_sfcgal"]}}
    },
    "loop_and_retries_just_below_the_ttl": {"patroni_loop_wait": 9, "patroni_retry_timeout": 5},
    "minimums_of_patroni": {"patroni_ttl": 20, "patroni_loop_wait": 1, "patroni_retry_timeout": 3},
    "election_timeout_of_five_heartbeats": {"etcd_heartbeat_ms": 100, "etcd_election_ms": 500},
    "older_postgresql": {"postgresql_version": 17},
    "longest_cluster_name": {"cluster_name": "a" * 50},
    "name_with_dashes_and_digits": {"cluster_name": "shop-2-main"},
    "data_of_the_user": {"ssh_user": "deploy", "_sudo": True, "colour": "red"},
    "safe_values_of_parameters": {
        "postgresql_parameters": {"fsync": "on", "synchronous_commit": "remote_apply"}
    },
    "commits_that_do_not_wait": {
        "cluster_durability": "async",
        "postgresql_parameters": {"synchronous_commit": "off"},
    },
    "no_alter_system": {"postgresql_parameters": {"allow_alter_system": False}},
    "logical_replication": {"postgresql_parameters": {"wal_level": "logical"}},
    "fewest_wal_senders": {"postgresql_parameters": {"max_wal_senders": 8}},
    "parameters_of_every_type": {
        "postgresql_parameters": {"jit": False, "work_mem": "8MB", "random_page_cost": 1.1}
    },
}


@pytest.mark.parametrize(("changes", "problem", "hint"), INVALID.values(), ids=INVALID)
def test_refuses(changes: dict[str, Any], problem: str, hint: str) -> None:
    error = refusal(**changes)
    assert problem in error.problem
    assert hint in error.hint


@pytest.mark.parametrize("changes", VALID.values(), ids=VALID)
def test_accepts(changes: dict[str, Any]) -> None:
    cluster_with(**changes)


def test_the_defaults_are_valid_and_complete() -> None:
    cluster_with()
    assert DEFAULTS.keys() >= KNOWN_NAMES - {*HOST_NAMES, *Options.model_fields}
    assert DEFAULTS.keys() <= KNOWN_NAMES


@pytest.mark.parametrize("name", sorted(DEFAULTS.keys() - OTHER_NAMES))
def test_refuses_a_missing_setting(name: str) -> None:
    assert name in refusal(**{name: REMOVED}).problem


def test_the_problem_contains_the_value() -> None:
    assert "patroni_ttl cannot be 'soon'" in refusal(patroni_ttl="soon").problem


EVERY_FIELD = {
    c.prefix + field: model for c in COMPONENTS.values() for field, model in c.model_fields.items()
}


@pytest.mark.parametrize("name", sorted(EVERY_FIELD))
def test_every_setting_has_a_description(name: str) -> None:
    error = refusal(**{name: object()})
    assert error.hint == f"Use {EVERY_FIELD[name].description}."
    assert "tuple" not in str(error)


# --- any value --------------------------------------------------------------------------------

ANYTHING = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text() | st.binary(),
    lambda inner: (
        st.lists(inner, max_size=3)
        | st.dictionaries(st.text(max_size=5), inner, max_size=3)
        | st.tuples(inner)
        | st.frozensets(st.integers(), max_size=2)
    ),
    max_leaves=5,
)
ALMOST_VALID = [
    0, 1, -1, 22, 2379, 5432, 70000, 10**30, float("nan"), float("inf"), "", " ", "18",
    "/", "/a", "a", [], {}, [""], {"": ""}, "10.0.0.11", ["0.0.0.0/0"], "\n", "\x00", object(),
]  # fmt: skip


def test_no_error_shows_a_secret_of_a_repository() -> None:
    error = refusal(pgbackrest_repositories=[OFFSITE | {"key_secret": "s3cr3tOfS3"}])
    assert "s3cr3tOfS3" not in str(error)


ANY_NAME = pytest.mark.parametrize("name", sorted(KNOWN_NAMES | {"ssh_port", "ssh_hostname"}))


def accept_or_refuse(name: str, value: Any) -> None:
    """Fail unless a value is accepted or refused in form, on all hosts and on a single one."""
    for hosts in (five_hosts(**{name: value}), five_hosts(data={"node2": {name: value}})):
        try:
            build_cluster(hosts)
        except ClusterError as error:
            in_form(error)


@pytest.mark.slow
@ANY_NAME
def test_an_almost_valid_value_is_accepted_or_refused(name: str) -> None:
    for value in ALMOST_VALID:
        accept_or_refuse(name, value)


@pytest.mark.slow
@ANY_NAME
@pytest.mark.filterwarnings("ignore:__int__ returned non-int")  # networks of True
@settings(max_examples=15)
@given(value=ANYTHING)
def test_any_value_is_accepted_or_refused(name: str, value: Any) -> None:
    accept_or_refuse(name, value)
