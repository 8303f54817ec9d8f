using Milena.Connect.Common;

namespace Milena.Connectors.Changes;

/// <summary>The settings common to all change data capture connectors, with Debezium's names and defaults.</summary>
internal static class ChangeConfig
{
    public const string Host = "database.hostname";
    public const string Port = "database.port";
    public const string User = "database.user";
    public const string Secret = "database.password";
    public const string Prefix = "topic.prefix";
    public const string OldPrefix = "database.server.name";
    public const string TableInclude = "table.include.list";
    public const string TableExclude = "table.exclude.list";
    public const string ColumnInclude = "column.include.list";
    public const string ColumnExclude = "column.exclude.list";
    public const string Snapshot = "snapshot.mode";
    public const string SnapshotTables = "snapshot.include.collection.list";
    public const string ChunkRows = "incremental.snapshot.chunk.size";
    public const string Tombstones = "tombstones.on.delete";
    public const string SkippedOperations = "skipped.operations";
    public const string DecimalMode = "decimal.handling.mode";
    public const string TimePrecisionMode = "time.precision.mode";
    public const string BinaryMode = "binary.handling.mode";
    public const string SchemaNameMode = "schema.name.adjustment.mode";
    public const string FieldNames = "field.name.adjustment.mode";
    public const string HeartbeatInterval = "heartbeat.interval.ms";
    public const string HeartbeatPrefix = "topic.heartbeat.prefix";
    public const string HeartbeatQuery = "heartbeat.action.query";
    public const string Transactions = "provide.transaction.metadata";
    public const string BatchRows = "max.batch.size";

    public const string ConnectionGroup = "Connection";
    public const string TablesGroup = "Tables";
    public const string RecordsGroup = "Records";

    /// <summary>
    /// Debezium's settings that change records or hide data, and are not supported. They are refused, because ignoring
    /// them would write what the user does not want.
    /// </summary>
    private static readonly string[] UnsupportedPrefixes =
    [
        "table.whitelist", "table.blacklist", "schema.whitelist", "schema.blacklist", "column.whitelist",
        "column.blacklist", "column.mask.",
        "column.truncate.", "converters",
        "message.key.columns", "snapshot.select.statement.overrides", "topic.naming.strategy", "post.processors",
        "topic.delimiter", "topic.transaction",
    ];

    /// <summary>
    /// The prefixes of Debezium's settings for its schema history, its queue and its driver, which these connectors do
    /// not have.
    /// </summary>
    private static readonly string[] IgnoredPrefixes =
        [
            "schema.history.internal",
            "database.history",
            "database.allowPublicKeyRetrieval",
            "max.queue.size",
            "poll.interval.ms",
        ];

    /// <param name="defaultPort">The default.</param>
    /// <param name="userDescription">Describes the rights that the user needs.</param>
    public static IEnumerable<ConfigKey> ConnectionKeys(string defaultPort, string userDescription) =>
    [
        new(Host, ConfigType.String, "The server's name or address.")
        {
            IsRequired = true,
            Importance = ConfigImportance.High,
            Group = ConnectionGroup,
        },
        new(Port, ConfigType.Int, "The server's port.")
        {
            Default = defaultPort, Importance = ConfigImportance.High, Group = ConnectionGroup,
            FindProblem = ConfigChecks.Between(1, 65535)
        },
        new(User, ConfigType.String, userDescription)
        {
            IsRequired = true, Importance = ConfigImportance.High, Group = ConnectionGroup
        },
        new(Secret, ConfigType.Password, "The user's password.")
        {
            Importance = ConfigImportance.High,
            Group = ConnectionGroup,
        },
    ];

    /// <param name="table">The form of a table's full name, such as SCHEMA.TABLE.</param>
    public static IEnumerable<ConfigKey> TableKeys(string table) =>
    [
        DefinePatternList(TableInclude, $"Regular expressions for the tables to read, as {table}. Left out, all are."),
        DefinePatternList(TableExclude, $"Regular expressions for the tables to leave out, as {table}."),
        DefinePatternList(
            ColumnInclude,
            $"Regular expressions for the columns to read, as {table}.COLUMN. Columns of the primary key are always in the key."),
        DefinePatternList(ColumnExclude, $"Regular expressions for the columns to leave out, as {table}.COLUMN."),
        new(
            Snapshot,
            ConfigType.String,
            "When the rows that are there already are read: the first time (initial), each time (always), never (no_data), "
            + "or also when changes were missed (when_needed). With initial_only, changes are not read.")
        {
            Default = "initial", Importance = ConfigImportance.High, Group = TablesGroup,
            AllowedValues = ["initial", "initial_only", "always", "no_data", "never", "when_needed"],
        },
        DefinePatternList(
            SnapshotTables,
            $"Regular expressions for the tables whose rows are read then, as {table}. Left out, all are."),
        new(ChunkRows, ConfigType.Int, "The most rows that one query reads of a table that is captured later than the others.")
        {
            Default = "1024",
            Group = TablesGroup,
            Importance = ConfigImportance.Low,
            FindProblem = ConfigChecks.AtLeast(1)
        },
    ];

    /// <param name="timeModes">The values of <see cref="TimePrecisionMode"/>, the default first.</param>
    public static IEnumerable<ConfigKey> RecordKeys(params string[] timeModes) =>
    [
        new(
            Prefix, ConfigType.String,
            "The first part of the names of topics and schemas. It also names the stored offset: a connector with another prefix starts over.")
        {
            Importance = ConfigImportance.High,
            Group = RecordsGroup,
            FindProblem = value => FindPrefixProblem((string)value),
        },
        new(OldPrefix, ConfigType.String, "The old name of topic.prefix.")
        {
            Importance = ConfigImportance.Low,
            Group = RecordsGroup,
            IsVisible = config => config.Find(OldPrefix) is not null
        },
        new(
            Tombstones, ConfigType.Boolean,
            "Whether a record without a value follows that of a deleted row, so that compaction removes the row's records.")
        {
            Default = "true", Group = RecordsGroup
        },
        new(SkippedOperations, ConfigType.List, "Which changes are left out: c for inserted, u for updated, d for deleted rows, t for emptied tables; or none.")
        {
            Default = "t", Group = RecordsGroup, AllowedValues = ["c", "u", "d", "t", "none"]
        },
        new(DecimalMode, ConfigType.String, "What becomes of decimal numbers: all digits, floating-point numbers or texts.")
        {
            Default = "precise", Group = RecordsGroup, AllowedValues = ["precise", "double", "string"]
        },
        new(
            TimePrecisionMode, ConfigType.String,
            "The unit of dates and times: that of the column, microseconds for all times of day, Connect's own types in milliseconds, "
            + "or texts of ISO 8601.")
        {
            Default = timeModes[0], Group = RecordsGroup, AllowedValues = timeModes,
        },
        new(BinaryMode, ConfigType.String, "What becomes of binary columns.")
        {
            Default = "bytes", Group = RecordsGroup, AllowedValues = ["bytes", "base64", "base64-url-safe", "hex"]
        },
        new(SchemaNameMode, ConfigType.String, "Whether letters that Avro does not allow become underscores in the names of schemas.")
        {
            Default = "none", Group = RecordsGroup, AllowedValues = ["none", "avro"]
        },
        new(FieldNames, ConfigType.String, "Whether letters that Avro does not allow become underscores in the names of fields.")
        {
            Default = "none", Group = RecordsGroup, AllowedValues = ["none", "avro"]
        },
        new(
            Transactions, ConfigType.Boolean,
            "Whether records name their transaction, and the topic PREFIX.transaction tells where each begins and ends.")
        {
            Default = "false", Group = RecordsGroup
        },
        new(HeartbeatInterval, ConfigType.Int, "How often a heartbeat is written; 0 for never.")
        {
            Default = "0", Group = RecordsGroup, FindProblem = ConfigChecks.AtLeast(0)
        },
        new(HeartbeatPrefix, ConfigType.String, "The topic of heartbeats, before a dot and the prefix of the others.")
        {
            Default = "__debezium-heartbeat", Group = RecordsGroup, Importance = ConfigImportance.Low
        },
        new(HeartbeatQuery, ConfigType.String, "A statement that the database runs with each heartbeat.")
        {
            Group = RecordsGroup, Importance = ConfigImportance.Low
        },
        new(BatchRows, ConfigType.Int, "The most records that are handed on at once.")
        {
            Default = "2048",
            Group = RecordsGroup,
            Importance = ConfigImportance.Low,
            FindProblem = ConfigChecks.AtLeast(1)
        },
    ];

    /// <summary>
    /// Patterns for Debezium's keys that are rejected or ignored here: see <see cref="Connector.OtherKeys"/>.
    /// </summary>
    public static IEnumerable<string> OtherKeys =>
        UnsupportedPrefixes.Concat(IgnoredPrefixes).Select(start => $"{start}*");

    /// <summary>The keys of a configuration that only Debezium needs.</summary>
    public static IEnumerable<string> FindUnneeded(ConfigValues config, ConfigDefinition definition) =>
        config.Settings.Keys
            .Where(
                name => definition.Find(name) is null
                    && IgnoredPrefixes.Any(start => name.StartsWith(start, StringComparison.Ordinal)));

    /// <summary>
    /// Says in the status which settings are ignored, and whether the converter makes values unreadable.
    /// </summary>
    public static void ReportNotes(
        IConnectorContext context, IReadOnlyDictionary<string, string?> settings, IEnumerable<string> withoutEffect)
    {
        var ignored = withoutEffect.Where(name => settings.GetValueOrDefault(name) is not null).ToList();
        var ignoredNote = ignored.Count == 0 ? null : $"These settings have no effect: {string.Join(", ", ignored)}.";
        context.ReportStatus("settings", ignoredNote);

        string? typesNote = null;
        var hasChosenModes = settings.ContainsKey(DecimalMode) && settings.ContainsKey(TimePrecisionMode);
        if (LogicalTypes.MayLoseSchemas(settings) && !hasChosenModes)
        {
            typesNote = $"JSON without a schema has decimals as Base64, and dates and times as numbers. {DecimalMode}=string and "
                + $"{TimePrecisionMode}=isostring make them readable, which changes the form of the records.";
        }

        context.ReportStatus("types", typesNote);
    }

    /// <param name="groupInclude">The setting that lists the schemas or databases to read.</param>
    public static IEnumerable<ConfigProblem> FindProblems(ConfigValues config, string groupInclude, string groupExclude)
    {
        if (config.Find(Prefix) is not { Length: > 0 } && config.Find(OldPrefix) is not { Length: > 0 })
        {
            yield return new ConfigProblem(Prefix, $"The required setting \"{Prefix}\" is missing.");
        }

        foreach (var (include, exclude) in new[]
        {
            (groupInclude, groupExclude),
            (TableInclude, TableExclude),
            (ColumnInclude, ColumnExclude),
        })
        {
            if (config.Find(include) is { Length: > 0 } && config.Find(exclude) is { Length: > 0 })
            {
                yield return new ConfigProblem(exclude, $"{include} and {exclude} exclude each other.");
            }
        }

        foreach (var (name, value) in config.Settings)
        {
            // An unsupported setting is accepted if it is empty or has one of Debezium's default values.
            var isDefault =
                value is null or "" or "none" or "." or "transaction" or "io.debezium.schema.SchemaTopicNamingStrategy";
            if (!isDefault && IsUnsupported(name))
            {
                yield return CreateUnsupportedProblem(name, " Transforms may do the same.");
            }
        }
    }

    /// <summary>The names of the given settings whose values are neither empty nor false.</summary>
    public static IEnumerable<string> FindEnabledSettings(ConfigValues config, IEnumerable<string> names) =>
        names.Where(name => config.Settings.GetValueOrDefault(name) is { Length: > 0 } and not "false");

    /// <summary>A problem for each of these unsupported settings that is set.</summary>
    public static IEnumerable<ConfigProblem> Reject(ConfigValues config, IEnumerable<string> names) =>
        FindEnabledSettings(config, names)
            .Select(name => CreateUnsupportedProblem(name, ""));

    /// <summary>A list of patterns. Its type is string, because a pattern may contain a comma.</summary>
    public static ConfigKey DefinePatternList(string name, string documentation) =>
        new(name, ConfigType.String, documentation)
        {
            Group = TablesGroup,
            Importance = name == TableInclude ? ConfigImportance.High : ConfigImportance.Medium,
            FindProblem = value => Patterns.FindProblem((string)value)
        };

    private static bool IsUnsupported(string name) =>
        !ColumnMasks.IsMaskSetting(name)
        && UnsupportedPrefixes.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal));

    private static string? FindPrefixProblem(string prefix)
    {
        var isValid = prefix.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' or '-');
        return isValid ? null : "Only letters, digits, dots, underscores and hyphens are allowed";
    }

    private static ConfigProblem CreateUnsupportedProblem(string name, string advice) =>
        new(name, name.Split('.') switch
        {
            [var kind, "whitelist"] => $"{name} is not supported. Write {kind}.include.list.",
            [var kind, "blacklist"] => $"{name} is not supported. Write {kind}.exclude.list.",
            _ => $"{name} is not supported: without it, the records would not be what you expect.{advice}",
        });
}
