using System.Collections.Immutable;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres;

/// <summary>The PostgreSQL settings that a session recognizes, with their defaults.</summary>
internal static class KnownParameters
{
    /// <summary>Read-only settings that describe the server.</summary>
    public static ImmutableDictionary<string, string> Facts { get; } = ParseDefaults(
        "server_version=16.4",
        "server_version_num=160004",
        "server_encoding=UTF8",
        "integer_datetimes=on",
        "is_superuser=off",
        "in_hot_standby=off",
        "max_identifier_length=63",
        "max_index_keys=32",
        "max_function_args=100",
        "block_size=8192",
        "lc_collate=C",
        "lc_ctype=C.UTF-8",
        $"max_connections={PostgresListener.Limits.MaxConnections}",
        "max_prepared_transactions=0",
        "shared_preload_libraries=");

    /// <summary>
    /// Settings that may only be set to their default, because any other value would change the meaning of statements.
    /// </summary>
    public static ImmutableDictionary<string, string> Fixed { get; } = ParseDefaults(
        "client_encoding=UTF8",
        "standard_conforming_strings=on",
        "array_nulls=on",
        "transform_null_equals=off",
        "exit_on_error=off",
        "default_with_oids=off",
        "timezone_abbreviations=Default",
        "session_replication_role=origin");

    /// <summary>Settings that take effect.</summary>
    public static ImmutableDictionary<string, string> Effective { get; } = ParseDefaults(
        $"{SessionSettings.TimeZone}=UTC",
        $"{SessionSettings.StatementTimeout}=0",
        $"{SessionSettings.ReadOnly}=off",
        $"{SessionSettings.DefaultPrefix}{SessionSettings.ReadOnly}=off",
        "application_name=",
        "search_path=\"$user\", public",
        "role=none",
        $"{DialectSetting.Name}={DialectSetting.Auto}",
        $"{PgStyles.DateStyle}=ISO, MDY",
        $"{PgStyles.IntervalStyle}=postgres",
        $"{PgStyles.ByteaOutput}=hex",
        $"{PgStyles.ExtraFloatDigits}=1");

    /// <summary>
    /// Settings that are accepted because tools set them, but have no effect. Most tune PostgreSQL features that Milena
    /// does not have.
    /// </summary>
    public static ImmutableDictionary<string, string> Ignored { get; } = ParseDefaults(
        $"{SessionSettings.Isolation}=read committed",
        $"{SessionSettings.DefaultPrefix}{SessionSettings.Isolation}=read committed",
        "backend_flush_after=0",
        "backslash_quote=safe_encoding",
        "check_function_bodies=on",
        "client_connection_check_interval=0",
        "client_min_messages=notice",
        "commit_siblings=5",
        "constraint_exclusion=partition",
        "cpu_index_tuple_cost=0.005",
        "cpu_operator_cost=0.0025",
        "cpu_tuple_cost=0.01",
        "createrole_self_grant=",
        "cursor_tuple_fraction=0.1",
        "debug_logical_replication_streaming=buffered",
        "debug_parallel_query=off",
        "debug_pretty_print=on",
        "debug_print_parse=off",
        "debug_print_plan=off",
        "debug_print_rewritten=off",
        "default_statistics_target=100",
        "default_table_access_method=heap",
        "default_tablespace=",
        "default_text_search_config=pg_catalog.english",
        "default_toast_compression=pglz",
        "default_transaction_deferrable=off",
        "effective_cache_size=4GB",
        "effective_io_concurrency=1",
        "enable_async_append=on",
        "enable_bitmapscan=on",
        "enable_gathermerge=on",
        "enable_hashagg=on",
        "enable_hashjoin=on",
        "enable_incremental_sort=on",
        "enable_indexonlyscan=on",
        "enable_indexscan=on",
        "enable_material=on",
        "enable_memoize=on",
        "enable_mergejoin=on",
        "enable_nestloop=on",
        "enable_parallel_append=on",
        "enable_parallel_hash=on",
        "enable_partition_pruning=on",
        "enable_partitionwise_aggregate=off",
        "enable_partitionwise_join=off",
        "enable_presorted_aggregate=on",
        "enable_seqscan=on",
        "enable_sort=on",
        "enable_tidscan=on",
        "escape_string_warning=on",
        "from_collapse_limit=8",
        "geqo=on",
        "geqo_effort=5",
        "geqo_generations=0",
        "geqo_pool_size=0",
        "geqo_seed=0",
        "geqo_selection_bias=2",
        "geqo_threshold=12",
        "gin_fuzzy_search_limit=0",
        "gin_pending_list_limit=4MB",
        "hash_mem_multiplier=2",
        "icu_validation_level=warning",
        "idle_in_transaction_session_timeout=0",
        "idle_session_timeout=0",
        "jit=off",
        "jit_above_cost=100000",
        "jit_expressions=on",
        "jit_inline_above_cost=500000",
        "jit_optimize_above_cost=500000",
        "jit_tuple_deforming=on",
        "join_collapse_limit=8",
        "lc_messages=C",
        "lc_monetary=C",
        "lc_numeric=C",
        "lc_time=C",
        "local_preload_libraries=",
        "lock_timeout=0",
        "log_parameter_max_length_on_error=0",
        "logical_decoding_work_mem=64MB",
        "maintenance_io_concurrency=10",
        "maintenance_work_mem=64MB",
        "max_parallel_maintenance_workers=2",
        "max_parallel_workers=8",
        "max_parallel_workers_per_gather=2",
        "min_parallel_index_scan_size=512kB",
        "min_parallel_table_scan_size=8MB",
        "parallel_leader_participation=on",
        "parallel_setup_cost=1000",
        "parallel_tuple_cost=0.1",
        "password_encryption=scram-sha-256",
        "plan_cache_mode=auto",
        "quote_all_identifiers=off",
        "random_page_cost=4",
        "recursive_worktable_factor=10",
        "row_security=on",
        "scram_iterations=4096",
        "seq_page_cost=1",
        "stats_fetch_consistency=cache",
        "synchronize_seqscans=on",
        "synchronous_commit=on",
        "tcp_keepalives_count=0",
        "tcp_keepalives_idle=0",
        "tcp_keepalives_interval=0",
        "tcp_user_timeout=0",
        "temp_buffers=8MB",
        "temp_tablespaces=",
        "trace_notify=off",
        "trace_sort=off",
        "transaction_deferrable=off",
        "transaction_timeout=0",
        "vacuum_buffer_usage_limit=256kB",
        "vacuum_cost_delay=0",
        "vacuum_cost_limit=200",
        "vacuum_cost_page_dirty=20",
        "vacuum_cost_page_hit=1",
        "vacuum_cost_page_miss=2",
        "vacuum_failsafe_age=1600000000",
        "vacuum_freeze_min_age=50000000",
        "vacuum_freeze_table_age=150000000",
        "vacuum_multixact_failsafe_age=1600000000",
        "vacuum_multixact_freeze_min_age=5000000",
        "vacuum_multixact_freeze_table_age=150000000",
        "wal_sender_timeout=1min",
        "wal_skip_threshold=2MB",
        "work_mem=4MB",
        "xmlbinary=base64",
        "xmloption=content");

    public static ImmutableDictionary<string, string> All { get; } = Facts.AddRange(Fixed)
        .AddRange(Effective)
        .AddRange(Ignored);

    /// <summary>
    /// Whether a setting is Boolean. The two exceptions default to on or off, but also accept other values.
    /// </summary>
    public static bool IsFlag(string name) =>
        All.GetValueOrDefault(name) is "on" or "off" && name is not ("synchronous_commit" or "debug_parallel_query");

    private static ImmutableDictionary<string, string> ParseDefaults(params string[] settings) =>
        settings.Select(setting => setting.Split('=', 2))
            .ToImmutableDictionary(items => items[0], items => items[1], StringComparer.OrdinalIgnoreCase);
}
