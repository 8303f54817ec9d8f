namespace Milena.Connectors.S3.Iceberg;

/// <summary>Ensures that each record of one partition is added to its Iceberg table exactly once.</summary>
/// <remarks>
/// Consumer group offsets are committed after the tables, so records may be delivered again. Records below the offset
/// stored in a table (its <see cref="Mark"/>) are skipped. This is tracked per table, because a transform may route one
/// partition to several tables, and the task may crash between their commits.
/// </remarks>
internal sealed class PartitionFeed(IcebergTables tables)
{
    private readonly Dictionary<string, Progress> _progressByTopic = [];
    private SinkPartition _partition;

    /// <summary>Whether the record is already in its table. Call this for each record before writing it.</summary>
    public async ValueTask<bool> IsAlreadyInTableAsync(SinkRecord record, CancellationToken cancellation)
    {
        if (!_progressByTopic.TryGetValue(record.Topic, out var progress))
        {
            _partition = new SinkPartition(record.Origin.Topic, record.Origin.Partition);
            var table = await tables.OpenAsync(record.Topic, cancellation);
            var version = await table.LoadAsync(cancellation);
            progress = new Progress(version.FindMark(_partition));
            if (record.History.LacksForkOf(progress.SkipsBelow))
            {
                throw new ConnectException(
                    $"The table {table.Location} has reached the offset {progress.SkipsBelow}. It is from after a "
                    + $"forced cutover, a restore or a recreation of the topic {_partition.Topic}, which this "
                    + "connector does not know. Use the name of the connector that wrote it, copy the topic's setting "
                    + $"milena.forks from the cluster where that ran, or set another {IcebergConfig.Folder}.");
            }

            _progressByTopic[record.Topic] = progress;
            if (table.CommittedSchema.FindProblem() is { } problem)
            {
                tables.Context.ReportStatus(
                    $"table {record.Topic}",
                    $"Trino and Spark may be unable to read the table {table.Location}. {problem} Another {IcebergConfig.Folder} begins new tables.");
            }
        }

        var timestampMs = record.Timestamp?.ToUnixTimeMilliseconds() ?? -1;
        var isDuplicate = record.Origin.Offset < progress.SkipsBelow && timestampMs <= progress.LatestMs;
        if (isDuplicate != progress.IsSkipping)
        {
            progress.IsSkipping = isDuplicate;
            ReportSkipping(record.Topic, progress);
        }

        if (!isDuplicate)
        {
            // If a new record's offset is below the mark, the topic was recreated, so lower the threshold.
            progress.SkipsBelow = Math.Min(progress.SkipsBelow, record.Origin.Offset);
            progress.LatestMs = Math.Max(progress.LatestMs, timestampMs);
        }

        return isDuplicate;
    }

    /// <summary>Commits the columns of complete objects. Call it before they are stored.</summary>
    public async Task AddColumnsAsync(IEnumerable<OpenObject> objects, CancellationToken cancellation)
    {
        foreach (var topicObjects in objects.GroupBy(open => open.Topic))
        {
            var schemas = topicObjects.Select(open => open.SealSchema()).OfType<Schema>().Distinct().ToList();
            await tables[topicObjects.Key].AddColumnsAsync(schemas, cancellation);
        }
    }

    /// <summary>Commits objects that are in the store. After a failure, call it again with the same objects.</summary>
    public async Task CommitAsync(IEnumerable<OpenObject> objects, CancellationToken cancellation)
    {
        foreach (var topicObjects in objects.Where(openObject => openObject.File is not null)
            .GroupBy(openObject => openObject.Topic))
        {
            var progress = _progressByTopic[topicObjects.Key];
            var files = topicObjects.Select(openObject => openObject.File!).ToList();
            var nextOffset = topicObjects.Max(openObject => openObject.LastOffset) + 1;
            var firstPath = files[0].Name;
            var firstFileName = firstPath[(firstPath.LastIndexOf('/') + 1)..];
            var mark = new Mark(nextOffset, progress.LatestMs, firstFileName);
            await tables[topicObjects.Key].CommitAsync(files, _partition, progress.Stored, mark, cancellation);
            progress.Stored = mark;
            progress.SkipsBelow = mark.Next;
        }
    }

    private void ReportSkipping(string topic, Progress progress)
    {
        var partition = $"{_partition.Topic}-{_partition.Partition}";
        string? status = null;
        if (progress.IsSkipping)
        {
            status = $"Records of {partition} before the offset {progress.SkipsBelow} are skipped, because the table "
                + $"{tables[topic].Location} has reached it.";
        }

        tables.Context.ReportStatus($"table {topic} {partition}", status);
    }

    private sealed class Progress(Mark? stored)
    {
        /// <summary>The partition's mark in the table, as this task last saw it.</summary>
        public Mark? Stored { get; set; } = stored;

        public long SkipsBelow { get; set; } = stored?.Next ?? 0;

        public long LatestMs { get; set; } = stored?.LatestMs ?? -1;

        public bool IsSkipping { get; set; }
    }
}
