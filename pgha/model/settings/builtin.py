"""What PostgreSQL has by itself: predefined roles, and parameters of roles and databases.

PostgreSQL would refuse a wrong one only in the middle of the first deploy.
"""

import re
from collections.abc import Iterable
from difflib import get_close_matches

from pgha.model.errors import ClusterError
from pgha.model.settings.parameters import COMMON


def _names(text: str) -> list[str]:
    return text.split()


PREDEFINED_ROLES = _names("""
    pg_database_owner pg_read_all_data pg_write_all_data pg_monitor pg_read_all_settings
    pg_read_all_stats pg_stat_scan_tables pg_read_server_files pg_write_server_files
    pg_execute_server_program pg_signal_backend pg_checkpoint pg_maintain
    pg_use_reserved_connections pg_create_subscription pg_signal_autovacuum_worker
""")

# The version that added a predefined role or a parameter, of those that settings often name.
SINCE = {
    "pg_use_reserved_connections": 16, "pg_create_subscription": 16, "pg_maintain": 17,
    "transaction_timeout": 17, "event_triggers": 17, "pg_signal_autovacuum_worker": 18,
}  # fmt: skip

# Of PostgreSQL's own packages.
EXTENSIONS = _names("""
    amcheck autoinc bloom btree_gin btree_gist citext cube dblink dict_int dict_xsyn earthdistance
    file_fdw fuzzystrmatch hstore insert_username intagg intarray isn lo ltree moddatetime
    pageinspect pg_buffercache pg_freespacemap pg_logicalinspect pg_prewarm pg_stat_statements
    pg_surgery pg_trgm pg_visibility pg_walinspect pgcrypto pgrowlocks pgstattuple postgres_fdw
    refint seg sslinfo tablefunc tcn tsm_system_rows tsm_system_time unaccent uuid-ossp xml2
""")
# Others whose names are easily mistaken, and mistakes that do not resemble the name.
OTHER_EXTENSIONS = ["pg_cron", "pgaudit", "postgis", "timescaledb", "vector", "vectors"]
PROJECTS = {"pgvector": "vector", "timescale": "timescaledb", "uuid": "uuid-ossp"}
PROJECTS |= {"partman": "pg_partman", "repack": "pg_repack"}

# Of PostgreSQL 18, by the kind of their values.
SWITCHES = _names("""
    allow_in_place_tablespaces allow_system_table_mods array_nulls check_function_bodies
    debug_pretty_print debug_print_parse debug_print_plan debug_print_raw_parse
    debug_print_rewritten default_transaction_deferrable default_transaction_read_only
    enable_async_append enable_bitmapscan enable_distinct_reordering enable_eager_aggregate
    enable_gathermerge enable_group_by_reordering enable_hashagg enable_hashjoin
    enable_incremental_sort enable_indexonlyscan enable_indexscan enable_material enable_memoize
    enable_mergejoin enable_nestloop enable_parallel_append enable_parallel_hash
    enable_partition_pruning enable_partitionwise_aggregate enable_partitionwise_join
    enable_presorted_aggregate enable_self_join_elimination enable_seqscan enable_sort
    enable_tidscan escape_string_warning event_triggers exit_on_error geqo ignore_checksum_failure
    jit jit_dump_bitcode jit_expressions jit_tuple_deforming lo_compat_privileges log_duration
    log_executor_stats log_lock_failures log_lock_waits log_parser_stats log_planner_stats
    log_replication_commands log_statement_stats md5_password_warnings
    parallel_leader_participation quote_all_identifiers row_security standard_conforming_strings
    synchronize_seqscans trace_notify trace_sort track_activities track_cost_delay_timing
    track_counts track_io_timing track_wal_io_timing transaction_deferrable transaction_read_only
    transform_null_equals update_process_title vacuum_truncate wal_init_zero wal_recycle
    zero_damaged_pages
""")
TIMES = _names("""
    client_connection_check_interval deadlock_timeout idle_in_transaction_session_timeout
    idle_session_timeout lock_timeout log_min_duration_sample log_min_duration_statement
    statement_timeout tcp_keepalives_idle tcp_keepalives_interval tcp_user_timeout
    transaction_timeout vacuum_cost_delay wal_sender_timeout
""")
SIZES = _names("""
    backend_flush_after effective_cache_size gin_pending_list_limit io_combine_limit
    log_parameter_max_length log_parameter_max_length_on_error log_temp_files
    logical_decoding_work_mem maintenance_work_mem max_stack_depth min_parallel_index_scan_size
    min_parallel_table_scan_size temp_buffers temp_file_limit vacuum_buffer_usage_limit
    wal_skip_threshold work_mem
""")
NUMBERS = _names("""
    commit_delay commit_siblings cpu_index_tuple_cost cpu_operator_cost cpu_tuple_cost
    cursor_tuple_fraction debug_discard_caches default_statistics_target effective_io_concurrency
    extra_float_digits from_collapse_limit geqo_effort geqo_generations geqo_pool_size geqo_seed
    geqo_selection_bias geqo_threshold gin_fuzzy_search_limit hash_mem_multiplier jit_above_cost
    jit_inline_above_cost jit_optimize_above_cost join_collapse_limit log_statement_sample_rate
    log_transaction_sample_rate maintenance_io_concurrency max_parallel_maintenance_workers
    max_parallel_workers max_parallel_workers_per_gather parallel_setup_cost parallel_tuple_cost
    random_page_cost recursive_worktable_factor scram_iterations seq_page_cost
    tcp_keepalives_count vacuum_cost_limit vacuum_cost_page_dirty vacuum_cost_page_hit
    vacuum_cost_page_miss vacuum_failsafe_age vacuum_freeze_min_age vacuum_freeze_table_age
    vacuum_max_eager_freeze_failure_rate vacuum_multixact_failsafe_age
    vacuum_multixact_freeze_min_age vacuum_multixact_freeze_table_age
""")
OTHERS = _names("""
    application_name backslash_quote backtrace_functions bytea_output client_encoding
    client_min_messages compute_query_id constraint_exclusion createrole_self_grant datestyle
    debug_logical_replication_streaming debug_parallel_query default_table_access_method
    default_tablespace default_text_search_config default_toast_compression
    default_transaction_isolation dynamic_library_path extension_control_path file_copy_method
    icu_validation_level intervalstyle lc_messages lc_monetary lc_numeric lc_time
    local_preload_libraries log_error_verbosity log_min_error_statement log_min_messages
    log_statement output_plugin_libraries password_encryption plan_cache_mode
    restrict_nonsystem_relation_kind search_path session_preload_libraries
    session_replication_role stats_fetch_consistency synchronous_commit temp_tablespaces timezone
    timezone_abbreviations track_functions transaction_isolation wal_compression
    wal_consistency_checking xmlbinary xmloption
""")

_NUMBER = r"[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?"
_SWITCH = "on|off|true|t|false|f|yes|y|no|n|1|0"
# The names, a pattern of their values, and what to write.
_KINDS = (
    (SWITCHES, re.compile(_SWITCH, re.I), "on or off"),
    (TIMES, re.compile(rf"{_NUMBER}\s*(us|ms|s|min|h|d)?"), "a number with us, ms, s, min, h or d"),
    (SIZES, re.compile(rf"{_NUMBER}\s*(B|kB|MB|GB|TB)?"), "a number with B, kB, MB, GB or TB"),
    (NUMBERS, re.compile(_NUMBER, re.I), "a number"),
)
_NAMES = [*SWITCHES, *TIMES, *SIZES, *NUMBERS, *OTHERS]


def check_parameter(setting: str, parameter: str, value: object) -> None:
    """Raise ClusterError for a misspelt parameter of a role or database, or a wrong value.

    Unknown names pass if they resemble none: another version or an extension may have them.
    """
    name, text = parameter.lower(), str(value).strip()
    if not re.fullmatch(r"[a-z_][a-z0-9_.]*", name):
        raise ClusterError(f"{setting} cannot contain {parameter!r}", "Use a name of a parameter.")
    if name in COMMON and name not in _NAMES:
        raise ClusterError(
            f"{setting} cannot contain {parameter}, which is the same for the whole cluster",
            "Set it in postgresql_parameters.",
        )
    _refuse_misspelt(f"{setting} contains {parameter}, but PostgreSQL has no such", name, _NAMES)
    for names, pattern, values in _KINDS:
        if name in names and not pattern.fullmatch(text):
            raise ClusterError(f"{setting}: {parameter} cannot be {text!r}", f"Use {values}.")


def check_predefined(setting: str, roles: Iterable[str]) -> None:
    """Raise ClusterError for a misspelt predefined role."""
    for role in roles:
        problem = f"{setting} needs the role {role}, but PostgreSQL has no such"
        _refuse_misspelt(problem, role, PREDEFINED_ROLES, 0.7)


def check_extension(setting: str, extension: str) -> None:
    """Raise ClusterError for the name of a project, or a misspelt one, in place of an extension."""
    problem = f"{setting} contains the extension {extension}, but there is none with this"
    if extension in PROJECTS:
        raise ClusterError(f"{problem} name", f"Use {PROJECTS[extension]}.")
    _refuse_misspelt(problem, extension, EXTENSIONS + OTHER_EXTENSIONS)


def _refuse_misspelt(problem: str, name: str, names: list[str], similarity: float = 0.87) -> None:
    similar = [] if name in names else get_close_matches(name, names, 1, similarity)
    if similar:
        raise ClusterError(f"{problem} name", f"Did you mean {similar[0]}?")
