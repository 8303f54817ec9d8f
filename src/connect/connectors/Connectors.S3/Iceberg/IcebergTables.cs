using Milena.ObjectStorage;

namespace Milena.Connectors.S3.Iceberg;

/// <summary>The tables of one task: one for each topic, by its name after the transforms.</summary>
internal sealed class IcebergTables(ISinkTaskContext context, ConfigValues config, Bucket bucket)
{
    private readonly Dictionary<string, IcebergTable> _tables = [];
    private readonly string _folder = config.GetString(IcebergConfig.Folder).Trim('/');
    private bool _hasProbedStore;

    public ISinkTaskContext Context => context;

    public IcebergTable this[string topic] => _tables[topic];

    /// <returns>Null if the sink keeps no tables.</returns>
    public static IcebergTables? From(ISinkTaskContext context, ConfigValues config, Bucket bucket) =>
        config.GetBoolean(IcebergConfig.Enabled) ? new IcebergTables(context, config, bucket) : null;

    /// <exception cref="ConnectException">
    /// There are several tasks, and the store cannot keep them from overwriting each other's commits.
    /// </exception>
    public async Task<IcebergTable> OpenAsync(string topic, CancellationToken cancellation)
    {
        if (!_hasProbedStore && !await bucket.HasConditionsAsync($"{_folder}/.probe-{Guid.NewGuid():N}", cancellation))
        {
            var problem = $"{ObjectStore.Capitalize(bucket.Where)} has no conditional writes, so two tasks could overwrite each other's commits.";
            if (config.Settings.GetValueOrDefault("tasks.max")?.Trim() is not (null or "1"))
            {
                throw new ConnectException($"{problem} Iceberg tables need tasks.max=1 there.");
            }

            context.ReportDataLoss(
                "iceberg",
                $"{problem} That includes a task that is cut off from the cluster, but still reaches the store.");
        }

        _hasProbedStore = true;
        if (!_tables.TryGetValue(topic, out var table))
        {
            var folder = new TableFolder(bucket, $"{_folder}/{topic}", config.GetInt(IcebergConfig.KeptVersions));
            table = new IcebergTable(folder);
            _tables[topic] = table;
        }

        return table;
    }

    /// <summary>The format of the values in a table's objects.</summary>
    public RecordFormat CreateFormat(string topic) =>
        new ParquetFormat(config.GetString(FormatConfig.ParquetCodec).ToLowerInvariant(), this[topic]);
}
