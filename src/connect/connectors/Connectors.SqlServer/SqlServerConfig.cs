using Milena.Connect.Common;

namespace Milena.Connectors.SqlServer;

/// <summary>The connector's settings. Names and defaults match Debezium's connector.</summary>
internal static class SqlServerConfig
{
    public const string Databases = "database.names";
    public const string Instance = "database.instance";
    public const string SchemaInclude = "schema.include.list";
    public const string SchemaExclude = "schema.exclude.list";
    public const string Isolation = "snapshot.isolation.mode";
    public const string PollIntervalMs = "poll.interval.ms";
    public const string UnavailablePlaceholder = "unavailable.value.placeholder";

    public const string Encrypt = "encrypt";
    public const string TrustServerCertificate = "trustServerCertificate";
    public const string CertificateHost = "hostNameInCertificate";
    public const string Intent = "applicationIntent";
    public const string MultiSubnetFailover = "multiSubnetFailover";

    /// <summary>Debezium hands settings with either prefix to its driver.</summary>
    private static readonly string[] DriverPrefixes = ["driver.", "database."];

    private static readonly ConfigKey[] DriverKeys =
    [
        new(Encrypt, ConfigType.String, "Whether the connection is encrypted. Left out, it is.")
        {
            AllowedValues = ["true", "false", "strict"],
        },
        new(TrustServerCertificate, ConfigType.Boolean, "Whether any certificate of the server is accepted. Left out, the machine must trust it."),
        new(CertificateHost, ConfigType.String, "The name in the server's certificate, if it is not that of the host."),
        new(Intent, ConfigType.String, "ReadOnly reads a secondary replica of an availability group.")
        {
            AllowedValues = ["ReadWrite", "ReadOnly"],
        },
        new(MultiSubnetFailover, ConfigType.Boolean, "Whether all addresses of the host are tried at once."),
    ];

    /// <summary>
    /// Debezium's settings that would change the records or the login, and are refused unless they are empty or false.
    /// </summary>
    private static readonly string[] UnsupportedKeys =
    [
        "database.dbname", "internal.capture.instance.include.list", "internal.capture.instance.exclude.list",
        .. DriverPrefixes.SelectMany(
            prefix => new[] { $"{prefix}trustStore", $"{prefix}integratedSecurity", $"{prefix}authentication" }),
    ];

    /// <summary>Debezium's settings that are ignored and reported in the status.</summary>
    private static readonly string[] IgnoredKeys =
    [
        "include.schema.changes",
        "schema.history.internal.kafka.topic",
        "signal.data.collection",
        "signal.enabled.channels",
        "notification.enabled.channels",
        "column.propagate.source.type",
        "datatype.propagate.source.type",
        "skip.messages.without.change",
        "snapshot.locking.mode",
        "data.query.mode",
        "max.iteration.transactions",
        "event.processing.failure.handling.mode",
    ];

    private static readonly string[] SnapshotModes =
        ["initial", "initial_only", "always", "no_data", "schema_only", "when_needed"];

    public static IEnumerable<string> OtherKeys => [.. ChangeConfig.OtherKeys, .. UnsupportedKeys, .. IgnoredKeys];

    public static ConfigDefinition Definition() =>
    [
        .. ChangeConfig.ConnectionKeys(
            "1433", "A user who may read the tables and the schema cdc, as the role db_datareader may."),
        new(Databases, ConfigType.List, "The databases whose changes are read. Each needs a task.")
        {
            IsRequired = true, Importance = ConfigImportance.High, Group = ChangeConfig.ConnectionGroup
        },
        new(Instance, ConfigType.String, "The server's named instance. Its port is asked for, unless one is set.")
        {
            Group = ChangeConfig.ConnectionGroup
        },
        .. DriverPrefixes.SelectMany(prefix => DriverKeys.Select(key => AddDriverPrefix(key, prefix))),
        ChangeConfig.DefinePatternList(
            SchemaInclude, "Regular expressions for the schemas to read. Left out, all are."),
        ChangeConfig.DefinePatternList(SchemaExclude, "Regular expressions for the schemas to leave out."),
        .. ChangeConfig.TableKeys("SCHEMA.TABLE").Select(RestrictSnapshotModes),
        new(Isolation, ConfigType.String, "How a snapshot reads a table. With repeatable_read, writers wait until the table has been read.")
        {
            Default = "repeatable_read",
            Group = ChangeConfig.TablesGroup,
            AllowedValues = ["repeatable_read", "read_committed", "snapshot"]
        },
        new(PollIntervalMs, ConfigType.Int, "How often the server is asked for new changes.")
        {
            Default = "500",
            Importance = ConfigImportance.Low,
            Group = ChangeConfig.TablesGroup,
            FindProblem = ConfigChecks.AtLeast(1)
        },
        .. ChangeConfig.RecordKeys("adaptive", "adaptive_time_microseconds", "connect", "isostring"),
        new(UnavailablePlaceholder, ConfigType.String, "Stands for the old value of a text, ntext or image column, which the server does not keep.")
        {
            Default = "__debezium_unavailable_value", Group = ChangeConfig.RecordsGroup
        },
    ];

    public static string? FindForDriver(ConfigValues config, string name) =>
        DriverPrefixes.Select(prefix => config.Find(prefix + name)).FirstOrDefault(value => value is { Length: > 0 });

    public static IEnumerable<string> FindIgnored(ConfigValues config) =>
    [
        .. ChangeConfig.FindEnabledSettings(config, IgnoredKeys),
        .. config.Settings.Keys.Where(IsUnknownDriverKey),
    ];

    public static IEnumerable<ConfigProblem> FindProblems(ConfigValues config)
    {
        var problems = ChangeConfig.FindProblems(config, SchemaInclude, SchemaExclude)
            .Concat(ChangeConfig.Reject(config, UnsupportedKeys));
        var databases = config.GetList(Databases);
        var hasDuplicates = databases.Distinct(StringComparer.OrdinalIgnoreCase).Count() != databases.Count;
        if (databases.Count == 0 || databases.Contains("") || hasDuplicates)
        {
            return problems.Append(
                new ConfigProblem(Databases, $"{Databases} must name at least one database, and each only once."));
        }

        return problems;
    }

    private static ConfigKey AddDriverPrefix(ConfigKey key, string prefix) => key with
    {
        Name = prefix + key.Name,
        Group = ChangeConfig.ConnectionGroup,
        IsVisible = config => prefix == DriverPrefixes[0] || config.Find(prefix + key.Name) is not null,
    };

    private static ConfigKey RestrictSnapshotModes(ConfigKey key) =>
        key.Name == ChangeConfig.Snapshot ? key with { AllowedValues = SnapshotModes } : key;

    private static bool IsUnknownDriverKey(string name)
    {
        var prefix = DriverPrefixes[0];
        return name.StartsWith(prefix, StringComparison.Ordinal) && !DriverKeys.Any(key => prefix + key.Name == name);
    }
}
