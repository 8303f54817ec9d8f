using Milena.Connectors.S3.Iceberg;

namespace Milena.Connectors.S3;

/// <summary>The objects that all partition writers of a task share.</summary>
internal sealed class SinkDependencies(ISinkTaskContext context, ConfigValues config, StoreKind kind) : IDisposable
{
    /// <summary>The memory for incomplete objects, per task.</summary>
    private const long MemoryLimit = 64 * 1024 * 1024;

    private readonly IReadOnlyList<ObjectPart> _parts = ObjectPart.From(config, kind, context);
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

    /// <summary>Whether folders or rotation depend on the time that <see cref="Clock"/> finds for a record.</summary>
    public bool UsesRecordTime => _isByTime || Rules.Interval != TimeSpan.MaxValue;

    /// <summary>
    /// Whether the same records always produce the same objects. This holds if neither folders nor rotation depend on
    /// the wall clock.
    /// </summary>
    public bool IsRepeatable
    {
        get
        {
            var isScheduled = Rules.Schedule != TimeSpan.MaxValue;
            var usesWallclock = UsesRecordTime && Clock.IsWallclock;
            return !isScheduled && !usesWallclock;
        }
    }

    /// <summary>Null unless the sink keeps Iceberg tables.</summary>
    public IcebergTables? Tables => field ??= IcebergTables.From(context, config, Store.Bucket);

    /// <summary>
    /// The name of an object that starts with this record. An Iceberg data file must never be overwritten, so its name
    /// gets a unique suffix.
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

    /// <summary>
    /// Chooses the offset for an object's name. At a fork, this cluster took over from a lost cluster that may have had
    /// further records; an object stored before the fork may hold the only copy of those records. With wall-clock
    /// rotation, a rewritten object of the same name could be shorter. To avoid overwriting, such objects always use
    /// the last fork's offset shift.
    /// </summary>
    public long GetOffsetForName(SinkRecord record)
    {
        if (!IsRepeatable && record.History.Forks is [.., var lastFork])
        {
            return record.LogOffset + lastFork.Shift;
        }

        return record.Origin.Offset;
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
    /// Escapes a folder name, because an Iceberg table refers to its objects by URI. Readers cut a URI off at # or ?,
    /// and a single object that cannot be found fails every query.
    /// </summary>
    private static string EscapeForAddress(string folder) => folder.Replace("#", "%23", StringComparison.Ordinal)
        .Replace("?", "%3F", StringComparison.Ordinal).Replace("\\", "%5C", StringComparison.Ordinal);
}
