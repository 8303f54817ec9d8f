namespace Milena.Connectors.Changes;

/// <summary>The settings that select tables and columns, and that shape their records.</summary>
/// <param name="groupInclude">
/// The setting that lists the schemas to read. Where a server has no schemas, its databases take their place.
/// </param>
internal class ChangeSettings(ConfigValues config, string groupInclude, string groupExclude)
{
    private readonly Patterns _schemas = new(config.Find(groupInclude), config.Find(groupExclude));
    private readonly Patterns _tables =
        new(config.Find(ChangeConfig.TableInclude), config.Find(ChangeConfig.TableExclude));
    private readonly Patterns _columns =
        new(config.Find(ChangeConfig.ColumnInclude), config.Find(ChangeConfig.ColumnExclude));
    private readonly Patterns _snapshotTables = new(config.Find(ChangeConfig.SnapshotTables), exclude: null);
    private readonly HashSet<string> _skippedOperations =
        [.. config.GetList(ChangeConfig.SkippedOperations).Select(text => text.ToLowerInvariant())];
    private readonly bool _hasAvroSchemaNames = config.GetString(ChangeConfig.SchemaNameMode)
        .Equals("avro", StringComparison.OrdinalIgnoreCase);
    private readonly bool _hasAvroFields = ReadLowerCase(config, ChangeConfig.FieldNames) == "avro";

    public ColumnMasks Masks { get; } = new(config.Settings);

    public TableWarnings Warnings { get; } = new();

    public string Prefix { get; } = config.Find(ChangeConfig.Prefix) is { Length: > 0 } prefix
        ? prefix
        : config.GetString(ChangeConfig.OldPrefix);

    /// <summary>
    /// The database name, for connectors that include it in topic names and the source partition; otherwise null.
    /// </summary>
    public string? NamedDatabase { get; protected init; }

    public string Snapshot { get; } = ReadLowerCase(config, ChangeConfig.Snapshot);

    /// <summary>Whether a table that is added after the initial snapshot gets a snapshot of its own.</summary>
    public bool HasIncrementalSnapshots { get; } = ReadsAddedTables(config);

    /// <summary>Whether <see cref="TableSync"/> is enabled.</summary>
    public virtual bool SyncsTables => false;

    public int ChunkRows { get; } = config.GetInt(ChangeConfig.ChunkRows);

    /// <summary>The values of all settings that decide which tables have their rows read.</summary>
    public virtual string Scope => string.Join(
        '\n',
        new[]
        {
            groupInclude,
            groupExclude,
            ChangeConfig.TableInclude,
            ChangeConfig.TableExclude,
            ChangeConfig.SnapshotTables,
        }.Select(config.Find));

    public bool HasTombstones { get; } = config.GetBoolean(ChangeConfig.Tombstones);

    public string DecimalMode { get; } = ReadLowerCase(config, ChangeConfig.DecimalMode);

    public string TimePrecisionMode { get; } = ReadLowerCase(config, ChangeConfig.TimePrecisionMode);

    public string BinaryMode { get; } = ReadLowerCase(config, ChangeConfig.BinaryMode);

    public bool HasTransactions { get; } = config.GetBoolean(ChangeConfig.Transactions);

    public TimeSpan HeartbeatInterval { get; } = config.GetMs(ChangeConfig.HeartbeatInterval);

    public string HeartbeatTopic => $"{config.GetString(ChangeConfig.HeartbeatPrefix)}.{Prefix}";

    public string? HeartbeatQuery { get; } = config.Find(ChangeConfig.HeartbeatQuery) is { Length: > 0 } query
        ? query
        : null;

    public int BatchRows { get; } = config.GetInt(ChangeConfig.BatchRows);

    /// <inheritdoc cref="HasIncrementalSnapshots"/>
    public static bool ReadsAddedTables(ConfigValues config) =>
        ReadLowerCase(config, ChangeConfig.Snapshot) is "initial" or "when_needed" or "always";

    public bool IsTableIncluded(string schema, string table) =>
        _schemas.Matches(schema) && _tables.Matches($"{schema}.{table}");

    /// <summary>
    /// The include patterns that match none of these tables, because of a typing error or a table that the server does
    /// not send.
    /// </summary>
    public IReadOnlyList<string> FindUnused(IReadOnlyCollection<(string Schema, string Name)> tables)
    {
        var schemaPatterns = _schemas.FindUnused([.. tables.Select(table => table.Schema)]);
        var tablePatterns = _tables.FindUnused([.. tables.Select(table => $"{table.Schema}.{table.Name}")]);
        return
        [
            .. schemaPatterns.Select(pattern => $"{groupInclude}={pattern}"),
            .. tablePatterns.Select(pattern => $"{ChangeConfig.TableInclude}={pattern}"),
        ];
    }

    /// <summary>Whether the snapshot reads the table's existing rows.</summary>
    public bool IsInSnapshot(string schema, string table) => _snapshotTables.Matches($"{schema}.{table}");

    public bool IsColumnIncluded(string schema, string table, string column) =>
        _columns.Matches($"{schema}.{table}.{column}");

    public bool Skips(string operation) => !SyncsTables && _skippedOperations.Contains(operation);

    public string FullNameOf(string schema, string table) =>
        NamedDatabase is null ? $"{schema}.{table}" : $"{NamedDatabase}.{schema}.{table}";

    /// <summary>The topic of a table. Letters that topics do not allow become underscores.</summary>
    public string TopicOf(string schema, string table)
    {
        var name = $"{Prefix}.{FullNameOf(schema, table)}";
        return string.Concat(name.Select(letter => IsAllowedInTopic(letter) ? letter : '_'));
    }

    /// <summary>The name of a schema.</summary>
    public string AdjustSchemaName(string name) =>
        _hasAvroSchemaNames ? string.Join('.', name.Split('.').Select(ToAvroName)) : name;

    /// <summary>The name of a column's field.</summary>
    public string GetFieldName(string column) => _hasAvroFields ? ToAvroName(column) : column;

    protected static string ReadLowerCase(ConfigValues config, string name) =>
        config.GetString(name).ToLowerInvariant();

    private static bool IsAllowedInTopic(char letter) =>
        char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' or '-';

    private static string ToAvroName(string name)
    {
        var sanitized = string.Concat(name.Select(letter => char.IsAsciiLetterOrDigit(letter) ? letter : '_'));
        var startsWithDigit = name.Length > 0 && char.IsAsciiDigit(name[0]);
        return startsWithDigit ? $"_{sanitized}" : sanitized;
    }
}
