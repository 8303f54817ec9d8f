using Milena.Connectors.S3.Iceberg;

namespace Milena.Connectors.S3;

/// <summary>The objects that all partition writers of a task share.</summary>
internal sealed class SinkDependencies(ISinkTaskContext context, ConfigValues config, StoreKind kind) : IDisposable
{
    /// <summary>The memory for incomplete objects, per task.</summary>
    private const long MemoryLimit = 64 * 1024 * 1024;

    private readonly IReadOnlyList<ObjectPart> _parts = ObjectPart.From(config, kind);
    private readonly bool _isByTime = PartitionConfig.IsByTime(config);

    public ISinkTaskContext Context => context;

    public CompletionRules Rules { get; } = CompletionRules.From(config);

    public SchemaChangePolicy Schemas { get; } = new(config.GetString(SinkConfig.Compatibility));

    public NullRules Nulls { get; } = new(config);

    public RecordClock Clock { get; } = RecordClock.From(config);

    public FolderPartitioner Partitioner { get; } = FolderPartitioner.From(config);

    public ObjectNames Names { get; } = new(config);

    public ObjectTags? Tags { get; } = kind is S3Kind ? ObjectTags.From(config, context.Logger) : null;

    public StagingArea Area { get; } = new(MemoryLimit);

    public ObjectStore Store { get; } = new(config, kind, context.Logger);

    /// <summary>
    /// Whether the same records always make the same objects, because the time of writing has no part in it.
    /// </summary>
    public bool IsRepeatable
    {
        get
        {
            var isScheduled = Rules.Schedule != TimeSpan.MaxValue;
            var usesRecordTime = _isByTime || Rules.Interval != TimeSpan.MaxValue;
            var usesWallclock = usesRecordTime && Clock.IsWallclock;
            return !isScheduled && !usesWallclock;
        }
    }

    /// <summary>Null unless the sink keeps Iceberg tables.</summary>
    public IcebergTables? Tables => field ??= IcebergTables.From(context, config, Store.Bucket);

    /// <summary>
    /// The name of an object that starts with this record. An object of a table must never be replaced, so no other
    /// gets its name.
    /// </summary>
    public string GetObjectName(SinkRecord record, string folder)
    {
        if (Tables is null)
        {
            return Names.GetObjectName(record, folder, GetOffsetForName(record));
        }

        var name = Names.GetObjectName(record, EscapeForAddress(folder), record.Origin.Offset);
        return $"{name}.{Guid.NewGuid():N}";
    }

    public IReadOnlyList<ObjectPart> GetParts(SinkRecord record)
    {
        if (record.Value is null)
        {
            return [.. _parts.Where(part => !part.IsValue)];
        }

        if (Tables is null)
        {
            return _parts;
        }

        var tableFormat = Tables.CreateFormat(record.Topic);
        return [.. _parts.Select(part => part.IsValue ? part with { Format = tableFormat } : part)];
    }

    public void Dispose()
    {
        Store.Dispose();
        Area.Dispose();
    }

    /// <summary>
    /// An object that the clock ends may be shorter than the one of its name from before a fork, which may have the
    /// only copy of lost records. So such objects are all numbered as after the last fork.
    /// </summary>
    private long GetOffsetForName(SinkRecord record)
    {
        if (!IsRepeatable && record.History.Forks is [.., var lastFork])
        {
            return record.LogOffset + lastFork.Shift;
        }

        return record.Origin.Offset;
    }

    /// <summary>
    /// A table lists its objects by addresses. Readers end these at # and ?, and one object that they miss fails every
    /// query.
    /// </summary>
    private static string EscapeForAddress(string folder) => folder.Replace("#", "%23", StringComparison.Ordinal)
        .Replace("?", "%3F", StringComparison.Ordinal).Replace("\\", "%5C", StringComparison.Ordinal);
}
