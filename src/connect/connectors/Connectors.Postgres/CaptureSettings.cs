using Milena.Connect.Api;

namespace Milena.Connectors.Postgres;

/// <summary>What is read, and what becomes of it.</summary>
internal sealed class CaptureSettings(ConfigValues config)
{
    private readonly Patterns _schemas = new(config.Find(CaptureConfig.SchemaInclude), config.Find(CaptureConfig.SchemaExclude));
    private readonly Patterns _tables = new(config.Find(CaptureConfig.TableInclude), config.Find(CaptureConfig.TableExclude));
    private readonly Patterns _columns = new(config.Find(CaptureConfig.ColumnInclude), config.Find(CaptureConfig.ColumnExclude));
    private readonly Patterns _snapshotTables = new(config.Find(CaptureConfig.SnapshotTables), null);
    private readonly HashSet<string> _skipped = [.. config.GetList(CaptureConfig.Skipped).Select(one => one.ToLowerInvariant())];
    private readonly bool _isAvro = config.GetString(CaptureConfig.Names).Equals("avro", StringComparison.OrdinalIgnoreCase);

    public ColumnMasks Masks { get; } = new(config.Settings);

    public string Prefix { get; } = config.Find(CaptureConfig.Prefix) is { Length: > 0 } prefix ? prefix : config.GetString(CaptureConfig.OldPrefix);

    public string Database { get; } = config.GetString(CaptureConfig.Database);

    public string Slot { get; } = config.GetString(CaptureConfig.Slot);

    public bool DropsSlot { get; } = config.GetBoolean(CaptureConfig.DropSlot);

    public string Publication { get; } = config.GetString(CaptureConfig.Publication);

    public string CreatePublication { get; } = Lower(config, CaptureConfig.CreatePublication);

    public bool PublishesThroughRoot { get; } = config.GetBoolean(CaptureConfig.ThroughRoot);

    public string Snapshot { get; } = Lower(config, CaptureConfig.Snapshot);

    public bool HasTombstones { get; } = config.GetBoolean(CaptureConfig.Tombstones);

    public string Decimals { get; } = Lower(config, CaptureConfig.Decimals);

    public string Times { get; } = Lower(config, CaptureConfig.Times);

    public bool HasNumericIntervals { get; } = Lower(config, CaptureConfig.Intervals) == "numeric";

    public string Binaries { get; } = Lower(config, CaptureConfig.Binaries);

    public string Unavailable { get; } = config.GetString(CaptureConfig.Unavailable);

    public bool HasTransactions { get; } = config.GetBoolean(CaptureConfig.Transactions);

    public TimeSpan HeartbeatEvery { get; } = config.GetMs(CaptureConfig.HeartbeatEvery);

    public string HeartbeatTopic => $"{config.GetString(CaptureConfig.HeartbeatPrefix)}.{Prefix}";

    public string? HeartbeatQuery { get; } = config.Find(CaptureConfig.HeartbeatQuery) is { Length: > 0 } query ? query : null;

    public int BatchRows { get; } = config.GetInt(CaptureConfig.BatchRows);

    public TimeSpan StatusEvery { get; } = config.GetMs(CaptureConfig.StatusEvery);

    public bool HasTable(string schema, string table) => _schemas.Has(schema) && _tables.Has($"{schema}.{table}");

    /// <summary>The include patterns that match none of these tables, because of a typing error or a table that is not published.</summary>
    public IReadOnlyList<string> FindUnused(IReadOnlyCollection<PublishedTable> tables) =>
    [
        .. _schemas.FindUnused([.. tables.Select(table => table.Schema)]).Select(pattern => $"{CaptureConfig.SchemaInclude}={pattern}"),
        .. _tables.FindUnused([.. tables.Select(table => $"{table.Schema}.{table.Name}")])
            .Select(pattern => $"{CaptureConfig.TableInclude}={pattern}"),
    ];

    /// <summary>Whether the snapshot reads the table's existing rows.</summary>
    public bool HasRows(PublishedTable table) => _snapshotTables.Has($"{table.Schema}.{table.Name}");

    public bool HasColumn(string schema, string table, string column) => _columns.Has($"{schema}.{table}.{column}");

    public bool Skips(string operation) => _skipped.Contains(operation);

    /// <summary>The topic of a table. Letters that topics do not allow become underscores.</summary>
    public string TopicOf(string schema, string table) =>
        string.Concat($"{Prefix}.{schema}.{table}".Select(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' or '-' ? letter : '_'));

    /// <summary>The name of a schema.</summary>
    public string NameOf(string name) =>
        _isAvro ? string.Concat(name.Select(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' ? letter : '_')) : name;

    private static string Lower(ConfigValues config, string name) => config.GetString(name).ToLowerInvariant();
}
