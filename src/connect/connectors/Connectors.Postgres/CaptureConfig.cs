using Milena.Connect.Api;

namespace Milena.Connectors.Postgres;

/// <summary>The settings, by the names of Debezium's connector and with its defaults.</summary>
internal static class CaptureConfig
{
    public const string Host = "database.hostname";
    public const string Port = "database.port";
    public const string User = "database.user";
    public const string Secret = "database.password";
    public const string Database = "database.dbname";
    public const string SslMode = "database.sslmode";
    public const string SslRoot = "database.sslrootcert";
    public const string SslCertificate = "database.sslcert";
    public const string SslKey = "database.sslkey";
    public const string SslSecret = "database.sslpassword";
    public const string Prefix = "topic.prefix";
    public const string OldPrefix = "database.server.name";
    public const string Plugin = "plugin.name";
    public const string Slot = "slot.name";
    public const string DropSlot = "slot.drop.on.stop";
    public const string Publication = "publication.name";
    public const string CreatePublication = "publication.autocreate.mode";
    public const string ThroughRoot = "publish.via.partition.root";
    public const string SchemaInclude = "schema.include.list";
    public const string SchemaExclude = "schema.exclude.list";
    public const string TableInclude = "table.include.list";
    public const string TableExclude = "table.exclude.list";
    public const string ColumnInclude = "column.include.list";
    public const string ColumnExclude = "column.exclude.list";
    public const string Snapshot = "snapshot.mode";
    public const string SnapshotTables = "snapshot.include.collection.list";
    public const string Tombstones = "tombstones.on.delete";
    public const string Skipped = "skipped.operations";
    public const string Decimals = "decimal.handling.mode";
    public const string Times = "time.precision.mode";
    public const string Intervals = "interval.handling.mode";
    public const string Binaries = "binary.handling.mode";
    public const string Unavailable = "unavailable.value.placeholder";
    public const string Names = "schema.name.adjustment.mode";
    public const string HeartbeatEvery = "heartbeat.interval.ms";
    public const string HeartbeatPrefix = "topic.heartbeat.prefix";
    public const string HeartbeatQuery = "heartbeat.action.query";
    public const string Transactions = "provide.transaction.metadata";
    public const string BatchRows = "max.batch.size";
    public const string StatusEvery = "status.update.interval.ms";

    private const string Connection = "Connection";
    private const string Replication = "Replication";
    private const string Tables = "Tables";
    private const string Records = "Records";

    /// <summary>
    /// Debezium's settings that change records or hide data, and are not supported. They are refused, because ignoring them would write what
    /// the user does not want.
    /// </summary>
    private static readonly string[] Missing =
    [
        "table.whitelist", "table.blacklist", "schema.whitelist", "schema.blacklist", "column.whitelist", "column.blacklist", "column.mask.",
        "column.truncate.", "converters",
        "message.key.columns", "snapshot.select.statement.overrides", "topic.naming.strategy", "field.name.adjustment.mode", "post.processors",
        "topic.delimiter", "topic.transaction",
    ];

    /// <summary>
    /// Debezium's settings that are ignored and reported in the status. Its other settings concern only its own queues and threads.
    /// </summary>
    public static IReadOnlyList<string> WithoutEffect { get; } =
    [
        "signal.data.collection", "signal.enabled.channels", "notification.enabled.channels", "message.prefix.include.list",
        "message.prefix.exclude.list",
        "column.propagate.source.type", "datatype.propagate.source.type", "hstore.handling.mode", "skip.messages.without.change",
        "slot.stream.params", "database.initial.statements",
        "replica.identity.autoset.values", "money.fraction.digits", "flush.lsn.source", "lsn.flush.mode",
    ];

    public static ConfigDefinition Definition() =>
    [
        new(Host, ConfigType.String, "The server's name or address.") { IsRequired = true, Importance = ConfigImportance.High, Group = Connection },
        new(Port, ConfigType.Int, "The server's port.")
        {
            Default = "5432", Importance = ConfigImportance.High, Group = Connection,
            FindProblem = value => (int)value is < 1 or > 65535 ? "Value must be between 1 and 65535" : null
        },
        new(User, ConfigType.String, "A user with the right REPLICATION, who may read the tables.")
        {
            IsRequired = true, Importance = ConfigImportance.High, Group = Connection
        },
        new(Secret, ConfigType.Password, "The user's password.") { Importance = ConfigImportance.High, Group = Connection },
        new(Database, ConfigType.String, "The database whose changes are read.")
        {
            IsRequired = true, Importance = ConfigImportance.High, Group = Connection
        },
        new(SslMode, ConfigType.String, "Whether the connection is encrypted, and whether the server's certificate is checked.")
        {
            Default = "prefer", Group = Connection, AllowedValues = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"],
        },
        new(SslRoot, ConfigType.String, "A PEM file with the certificates that the server's may be signed with.") { Group = Connection },
        new(SslCertificate, ConfigType.String, "A PEM file with the client's certificate.") { Group = Connection },
        new(SslKey, ConfigType.String, "A PEM file with its private key.") { Group = Connection },
        new(SslSecret, ConfigType.Password, "The password of the private key.") { Group = Connection },
        new(Plugin, ConfigType.String, "How the server decodes its log.")
        {
            Default = "pgoutput", Group = Replication,
            FindProblem = value => (string)value == "pgoutput" ? null : "Only pgoutput is supported: every server since PostgreSQL 10 has it",
        },
        new(
            Slot, ConfigType.String,
            "The replication slot. It is created where there is none, and keeps the log of the server until the connector has read it.")
        {
            Default = "debezium", Importance = ConfigImportance.High, Group = Replication,
            FindProblem = value => ((string)value).All(letter => char.IsAsciiLetterLower(letter) || char.IsAsciiDigit(letter) || letter == '_')
                    && ((string)value).Length is > 0 and < 64
                ? null
                : "Only lower-case letters, digits and underscores are allowed",
        },
        new(
            DropSlot, ConfigType.Boolean,
            "Drop the slot when the connector stops, for tests: changes until it starts again are lost, and a new snapshot is taken.")
        {
            Default = "false", Group = Replication
        },
        new(Publication, ConfigType.String, "The publication that says which tables the server sends.")
        {
            Default = "dbz_publication", Group = Replication
        },
        new(
            CreatePublication, ConfigType.String,
            "Which publication to create where there is none: for all tables, for those of the lists, for none; or an error.")
        {
            Default = "all_tables", Group = Replication, AllowedValues = ["all_tables", "filtered", "no_tables", "disabled"],
        },
        new(ThroughRoot, ConfigType.Boolean, "Whether a publication that is created names the partitioned table in place of its partitions.")
        {
            Default = "false", Group = Replication
        },
        new(StatusEvery, ConfigType.Int, "How often the server is told what it may forget.")
        {
            Default = "10000", Group = Replication, Importance = ConfigImportance.Low, FindProblem = AtLeast(1)
        },
        List(SchemaInclude, "Regular expressions for the schemas to read. Left out, all are."),
        List(SchemaExclude, "Regular expressions for the schemas to leave out."),
        List(TableInclude, "Regular expressions for the tables to read, as SCHEMA.TABLE. Left out, all are."),
        List(TableExclude, "Regular expressions for the tables to leave out, as SCHEMA.TABLE."),
        List(ColumnInclude, "Regular expressions for the columns to read, as SCHEMA.TABLE.COLUMN. Columns of the primary key are always in the key."),
        List(ColumnExclude, "Regular expressions for the columns to leave out, as SCHEMA.TABLE.COLUMN."),
        new(
            Snapshot,
            ConfigType.String,
            "When the rows that are there already are read: the first time (initial), each time (always), never (no_data), "
            + "or also when changes were missed (when_needed). With initial_only, changes are not read.")
        {
            Default = "initial", Importance = ConfigImportance.High, Group = Tables,
            AllowedValues = ["initial", "initial_only", "always", "no_data", "never", "when_needed"],
        },
        List(SnapshotTables, "Regular expressions for the tables whose rows are read then, as SCHEMA.TABLE. Left out, all are."),
        new(
            Prefix, ConfigType.String,
            "The first part of the names of topics and schemas. It also names the stored offset: a connector with another prefix begins anew.")
        {
            Importance = ConfigImportance.High,
            Group = Records,
            FindProblem = value => ((string)value).All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' or '-')
                ? null
                : "Only letters, digits, dots, underscores and hyphens are allowed",
        },
        new(OldPrefix, ConfigType.String, "The old name of topic.prefix.")
        {
            Importance = ConfigImportance.Low, Group = Records, IsVisible = config => config.Find(OldPrefix) is not null
        },
        new(
            Tombstones, ConfigType.Boolean,
            "Whether a record without a value follows that of a deleted row, so that compaction removes the row's records.")
        {
            Default = "true", Group = Records
        },
        new(Skipped, ConfigType.List, "Which changes are left out: c for inserted, u for updated, d for deleted rows, t for emptied tables; or none.")
        {
            Default = "t", Group = Records, AllowedValues = ["c", "u", "d", "t", "none"]
        },
        new(Decimals, ConfigType.String, "What becomes of NUMERIC and MONEY: all digits, floating-point numbers or texts.")
        {
            Default = "precise", Group = Records, AllowedValues = ["precise", "double", "string"]
        },
        new(
            Times, ConfigType.String,
            "The unit of dates and times: that of the column, microseconds for all times of day, Connect's own types in milliseconds, "
            + "or texts of ISO 8601.")
        {
            Default = "adaptive", Group = Records, AllowedValues = ["adaptive", "adaptive_time_microseconds", "connect", "isostring"],
        },
        new(Intervals, ConfigType.String, "What becomes of INTERVAL: microseconds, with months of 30.4375 days, or texts such as P1Y2M3DT4H5M6.7S.")
        {
            Default = "numeric", Group = Records, AllowedValues = ["numeric", "string"]
        },
        new(Binaries, ConfigType.String, "What becomes of BYTEA.")
        {
            Default = "bytes", Group = Records, AllowedValues = ["bytes", "base64", "base64-url-safe", "hex"]
        },
        new(Unavailable, ConfigType.String, "Stands for a large value that an update has not changed, because the server does not send it.")
        {
            Default = "__debezium_unavailable_value", Group = Records
        },
        new(Names, ConfigType.String, "Whether letters that Avro does not allow become underscores in the names of schemas.")
        {
            Default = "none", Group = Records, AllowedValues = ["none", "avro"]
        },
        new(
            Transactions, ConfigType.Boolean,
            "Whether records name their transaction, and the topic PREFIX.transaction tells where each begins and ends.")
        {
            Default = "false", Group = Records
        },
        new(HeartbeatEvery, ConfigType.Int, "How often a heartbeat is written; 0 for never.")
        {
            Default = "0", Group = Records, FindProblem = AtLeast(0)
        },
        new(HeartbeatPrefix, ConfigType.String, "The topic of heartbeats, before a dot and the prefix of the others.")
        {
            Default = "__debezium-heartbeat", Group = Records, Importance = ConfigImportance.Low
        },
        new(HeartbeatQuery, ConfigType.String, "A statement that the database runs with each heartbeat.")
        {
            Group = Records, Importance = ConfigImportance.Low
        },
        new(BatchRows, ConfigType.Int, "The most records that are handed on at once.")
        {
            Default = "2048", Group = Records, Importance = ConfigImportance.Low, FindProblem = AtLeast(1)
        },
    ];

    public static IEnumerable<ConfigProblem> FindProblems(ConfigValues config)
    {
        if (config.Find(Prefix) is not { Length: > 0 } && config.Find(OldPrefix) is not { Length: > 0 })
        {
            yield return new ConfigProblem(Prefix, $"Missing required configuration \"{Prefix}\" which has no default value.");
        }

        foreach (var (include, exclude) in new[] { (SchemaInclude, SchemaExclude), (TableInclude, TableExclude), (ColumnInclude, ColumnExclude) })
        {
            if (config.Find(include) is { Length: > 0 } && config.Find(exclude) is { Length: > 0 })
            {
                yield return new ConfigProblem(exclude, $"{include} and {exclude} exclude each other.");
            }
        }

        foreach (var name in config.Settings.Where(
            one => one.Value is { Length: > 0 } and not ("none" or "." or "transaction" or "io.debezium.schema.SchemaTopicNamingStrategy"))
            .Select(one => one.Key)
            .Where(name => !ColumnMasks.Has(name) && Missing.Any(missing => name.StartsWith(missing, StringComparison.Ordinal))))
        {
            yield return new ConfigProblem(
                name, $"{name} is not supported: without it, the records would not be what you expect. Transforms may do the same.");
        }
    }

    /// <summary>A list of patterns. Its type is string, because a pattern may contain a comma.</summary>
    private static ConfigKey List(string name, string documentation) =>
        new(name, ConfigType.String, documentation)
        {
            Group = Tables,
            Importance = name == TableInclude ? ConfigImportance.High : ConfigImportance.Medium,
            FindProblem = value => Patterns.FindProblem((string)value)
        };

    private static Func<object, string?> AtLeast(int least) => value => (int)value < least ? $"Value must be at least {least}" : null;
}
