using Milena.Connect.Common;

namespace Milena.Connectors.Postgres;

/// <summary>The connector's settings. Names and defaults match Debezium's connector.</summary>
internal static class CaptureConfig
{
    public const string Database = "database.dbname";
    public const string SslMode = "database.sslmode";
    public const string SslRoot = "database.sslrootcert";
    public const string SslCertificate = "database.sslcert";
    public const string SslKey = "database.sslkey";
    public const string SslSecret = "database.sslpassword";
    public const string Plugin = "plugin.name";
    public const string Slot = "slot.name";
    public const string DropSlot = "slot.drop.on.stop";
    public const string Publication = "publication.name";
    public const string CreatePublication = "publication.autocreate.mode";
    public const string PublishViaPartitionRoot = "publish.via.partition.root";
    public const string SchemaInclude = "schema.include.list";
    public const string SchemaExclude = "schema.exclude.list";
    public const string Intervals = "interval.handling.mode";
    public const string UnavailablePlaceholder = "unavailable.value.placeholder";
    public const string DefaultPlaceholder = "__debezium_unavailable_value";
    public const string StatusIntervalMs = "status.update.interval.ms";

    private const string Replication = "Replication";
    private const int MaxSlotNameLength = 63;

    /// <summary>
    /// Debezium's settings that are ignored and reported in the status. Its other settings concern only its own queues
    /// and threads.
    /// </summary>
    public static IReadOnlyList<string> IgnoredSettings { get; } =
    [
        "signal.data.collection",
        "signal.enabled.channels",
        "notification.enabled.channels",
        "message.prefix.include.list",
        "message.prefix.exclude.list",
        "column.propagate.source.type",
        "datatype.propagate.source.type",
        "hstore.handling.mode",
        "skip.messages.without.change",
        "slot.stream.params",
        "database.initial.statements",
        "replica.identity.autoset.values",
        "money.fraction.digits",
        "flush.lsn.source",
        "lsn.flush.mode",
    ];

    public static ConfigDefinition Definition() =>
    [
        .. ChangeConfig.ConnectionKeys("5432", "A user with the privilege REPLICATION, who may read the tables."),
        new(Database, ConfigType.String, "The database whose changes are read.")
        {
            IsRequired = true, Importance = ConfigImportance.High, Group = ChangeConfig.ConnectionGroup
        },
        new(SslMode, ConfigType.String, "Whether the connection is encrypted, and whether the server's certificate is checked.")
        {
            Default = "prefer", Group = ChangeConfig.ConnectionGroup,
            AllowedValues = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"],
        },
        new(SslRoot, ConfigType.String, "A PEM file with the certificates that the server's may be signed with.")
        {
            IsPath = true, Group = ChangeConfig.ConnectionGroup
        },
        new(SslCertificate, ConfigType.String, "A PEM file with the client's certificate.")
        {
            IsPath = true,
            Group = ChangeConfig.ConnectionGroup,
        },
        new(SslKey, ConfigType.String, "A PEM file with its private key.")
        {
            IsPath = true,
            Group = ChangeConfig.ConnectionGroup,
        },
        new(SslSecret, ConfigType.Password, "The password of the private key.")
        {
            Group = ChangeConfig.ConnectionGroup,
        },
        new(Plugin, ConfigType.String, "How the server decodes its log.")
        {
            Default = "pgoutput", Group = Replication,
            FindProblem = FindPluginProblem,
        },
        new(
            Slot, ConfigType.String,
            "The replication slot. It is created where there is none, and keeps the log of the server until the connector has read it.")
        {
            Default = "debezium", Importance = ConfigImportance.High, Group = Replication,
            FindProblem = FindSlotNameProblem,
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
            Default = "all_tables",
            Group = Replication,
            AllowedValues = ["all_tables", "filtered", "no_tables", "disabled"],
        },
        new(PublishViaPartitionRoot, ConfigType.Boolean, "Whether a publication that is created names the partitioned table in place of its partitions.")
        {
            Default = "false", Group = Replication
        },
        new(StatusIntervalMs, ConfigType.Int, "How often the server is told what it may forget.")
        {
            Default = "10000",
            Group = Replication,
            Importance = ConfigImportance.Low,
            FindProblem = ConfigChecks.AtLeast(1)
        },
        ChangeConfig.DefinePatternList(
            SchemaInclude, "Regular expressions for the schemas to read. Left out, all are."),
        ChangeConfig.DefinePatternList(SchemaExclude, "Regular expressions for the schemas to leave out."),
        .. ChangeConfig.TableKeys("SCHEMA.TABLE"),
        .. ChangeConfig.RecordKeys("adaptive", "adaptive_time_microseconds", "connect", "isostring"),
        TableSync.Key,
        new(Intervals, ConfigType.String, "What becomes of INTERVAL: microseconds, with months of 30.4375 days, or texts such as P1Y2M3DT4H5M6.7S.")
        {
            Default = "numeric", Group = ChangeConfig.RecordsGroup, AllowedValues = ["numeric", "string"]
        },
        new(UnavailablePlaceholder, ConfigType.String, "Stands for a large value that an update has not changed, because the server does not send it.")
        {
            Default = DefaultPlaceholder, Group = ChangeConfig.RecordsGroup
        },
    ];

    public static IEnumerable<ConfigProblem> FindProblems(ConfigValues config) =>
        ChangeConfig.FindProblems(config, SchemaInclude, SchemaExclude).Concat(TableSync.FindProblems(config));

    private static string? FindPluginProblem(object value) =>
        (string)value == "pgoutput" ? null : "Only pgoutput is supported: every server since PostgreSQL 10 has it";

    private static string? FindSlotNameProblem(object value)
    {
        var name = (string)value;
        var isValid = name.Length is > 0 and <= MaxSlotNameLength
            && name.All(letter => char.IsAsciiLetterLower(letter) || char.IsAsciiDigit(letter) || letter == '_');
        return isValid ? null : "Only lower-case letters, digits and underscores are allowed";
    }
}
