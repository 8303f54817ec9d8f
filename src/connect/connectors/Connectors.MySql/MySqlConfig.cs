using Milena.Connect.Common;

namespace Milena.Connectors.MySql;

/// <summary>The connector's settings. Names and defaults match Debezium's connectors.</summary>
internal static class MySqlConfig
{
    public const string ServerId = "database.server.id";
    public const string ConnectTimeout = "connect.timeout.ms";
    public const string SslMode = "database.ssl.mode";
    public const string TrustStore = "database.ssl.truststore";
    public const string TrustSecret = "database.ssl.truststore.password";
    public const string KeyStore = "database.ssl.keystore";
    public const string KeySecret = "database.ssl.keystore.password";
    public const string DatabaseInclude = "database.include.list";
    public const string DatabaseExclude = "database.exclude.list";
    public const string Locking = "snapshot.locking.mode";
    public const string LockTimeout = "snapshot.lock.timeout.ms";
    public const string Unsigned = "bigint.unsigned.handling.mode";

    /// <summary>
    /// Unsupported Debezium settings that would change the records. They are rejected unless they are empty or false.
    /// </summary>
    public static readonly string[] UnsupportedSettings =
        ["database.whitelist", "database.blacklist", "gtid.source.includes", "gtid.source.excludes", "include.query"];

    /// <summary>Debezium's settings that are ignored and reported in the status.</summary>
    public static readonly string[] IgnoredSettings =
    [
        "include.schema.changes",
        "schema.history.internal.kafka.topic",
        "signal.data.collection",
        "signal.enabled.channels",
        "notification.enabled.channels",
        "column.propagate.source.type",
        "datatype.propagate.source.type",
        "skip.messages.without.change",
        "database.initial.statements",
        "database.connectionTimeZone",
        "enable.time.adjuster",
        "event.deserialization.failure.handling.mode",
        "event.processing.failure.handling.mode",
        "inconsistent.schema.handling.mode",
        "binlog.buffer.size",
        "table.ignore.builtin",
    ];

    /// <summary>
    /// The mode "never" is not supported. Unlike for PostgreSQL, it would mean reading the whole log from its start.
    /// </summary>
    private static readonly string[] SnapshotModes =
        ["initial", "initial_only", "always", "no_data", "schema_only", "when_needed"];

    public static ConfigDefinition Definition() =>
    [
        .. ChangeConfig.ConnectionKeys(
            "3306",
            "A user with the privileges SELECT, REPLICATION SLAVE and REPLICATION CLIENT; on MySQL also RELOAD."),
        new(ServerId, ConfigType.Long, "The connector's id among the server's replicas, which no other may have. Left out, it is a random one.")
        {
            Importance = ConfigImportance.High, Group = ChangeConfig.ConnectionGroup,
            FindProblem = FindServerIdProblem,
        },
        new(ConnectTimeout, ConfigType.Int, "How long connecting and logging in may take.")
        {
            Default = "30000",
            Importance = ConfigImportance.Low,
            Group = ChangeConfig.ConnectionGroup,
            FindProblem = ConfigChecks.AtLeast(1)
        },
        new(SslMode, ConfigType.String, "Whether the connection is encrypted, and whether the server's certificate is checked.")
        {
            Default = "preferred", Group = ChangeConfig.ConnectionGroup,
            AllowedValues =
            [
                "disabled", "preferred", "required", "verify_ca", "verify_identity", "disable", "trust", "verify-ca",
                "verify-full",
            ],
        },
        new(TrustStore, ConfigType.String, "A PEM or PKCS #12 file with the certificates that the server's may be signed with.")
        {
            IsPath = true, Group = ChangeConfig.ConnectionGroup
        },
        new(TrustSecret, ConfigType.Password, "The password of that file.") { Group = ChangeConfig.ConnectionGroup },
        new(KeyStore, ConfigType.String, "A PKCS #12 file with the client's certificate and private key.")
        {
            IsPath = true, Group = ChangeConfig.ConnectionGroup
        },
        new(KeySecret, ConfigType.Password, "The password of that file.") { Group = ChangeConfig.ConnectionGroup },
        ChangeConfig.DefinePatternList(
            DatabaseInclude,
            "Regular expressions for the databases to read. Left out, all are, but for the server's own."),
        ChangeConfig.DefinePatternList(DatabaseExclude, "Regular expressions for the databases to leave out."),
        .. ChangeConfig.TableKeys("DATABASE.TABLE").Select(RestrictSnapshotModes),
        new(Locking, ConfigType.String, "Whether writers of MySQL wait for a moment when a snapshot begins. With none, some changes may come twice.")
        {
            Default = "minimal", Group = ChangeConfig.TablesGroup, AllowedValues = ["minimal", "none"]
        },
        new(LockTimeout, ConfigType.Int, "How long that lock is waited for, before another try.")
        {
            Default = "10000",
            Importance = ConfigImportance.Low,
            Group = ChangeConfig.TablesGroup,
            FindProblem = ConfigChecks.AtLeast(1)
        },
        .. ChangeConfig.RecordKeys("adaptive_time_microseconds", "connect", "isostring"),
        TableSync.Key,
        new(Unsigned, ConfigType.String, "What becomes of BIGINT UNSIGNED: an int64, which holds only half of its values, or a decimal.")
        {
            Default = "long", Group = ChangeConfig.RecordsGroup, AllowedValues = ["long", "precise"]
        },
    ];

    public static IEnumerable<ConfigProblem> FindProblems(ConfigValues config) =>
        [
            .. ChangeConfig.FindProblems(config, DatabaseInclude, DatabaseExclude),
            .. ChangeConfig.Reject(config, UnsupportedSettings),
            .. TableSync.FindProblems(config),
        ];

    private static string? FindServerIdProblem(object value) =>
        (long)value is < 1 or > uint.MaxValue ? $"Value must be between 1 and {uint.MaxValue}" : null;

    private static ConfigKey RestrictSnapshotModes(ConfigKey key) =>
        key.Name == ChangeConfig.Snapshot ? key with { AllowedValues = SnapshotModes } : key;
}
