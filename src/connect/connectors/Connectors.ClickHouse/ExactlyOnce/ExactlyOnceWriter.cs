namespace Milena.Connectors.ClickHouse;

/// <summary>Skips the rows that are written, repeats an interrupted insert whole, and journals new inserts.</summary>
internal sealed class ExactlyOnceWriter(
    InsertJournal journal, RowInserter inserter, Func<SinkRecord, DataException, CancellationToken, ValueTask> reject)
{
    private readonly Dictionary<SinkPartition, long> _readEndOffsets = [];

    /// <summary>The first records of interrupted inserts. They wait for the others, which later polls bring.</summary>
    private List<SinkRecord> _heldRecords = [];

    /// <returns>The held records, followed by the given ones.</returns>
    public IEnumerable<SinkRecord> BeginBatch(IReadOnlyList<SinkRecord> records)
    {
        foreach (var record in records)
        {
            var partition = Route.PartitionOf(record);
            var readEndOffset = _readEndOffsets.GetValueOrDefault(partition);
            _readEndOffsets[partition] = Math.Max(readEndOffset, record.Origin.Offset + 1);
        }

        return _heldRecords.Concat(records).DistinctBy(record => record.Origin);
    }

    /// <param name="rows">The rows of the records that <see cref="BeginBatch"/> has returned.</param>
    public async Task WriteRowsAsync(IReadOnlyList<Row> rows, CancellationToken cancellation)
    {
        var heldRecords = new List<SinkRecord>();
        foreach (var routeRows in rows.GroupBy(Route.Of))
        {
            var progress = await journal.LoadProgressAsync([.. routeRows], cancellation);
            var pendingRows = routeRows.Where(progress.IsPending).ToList();
            if (_readEndOffsets[routeRows.Key.Partition] < progress.PendingEndOffset)
            {
                heldRecords.AddRange(pendingRows.Select(row => row.Record));
                continue;
            }

            await InsertRowsAsync(pendingRows, cancellation);
            var newRows = routeRows.Where(progress.IsNew).ToList();
            foreach (var block in await inserter.SplitIntoBlocksAsync(newRows, keepsOrder: true, cancellation))
            {
                await InsertRowsAsync(block, cancellation);
            }
        }

        _heldRecords = heldRecords;
    }

    /// <summary>Keeps a commit from passing the held records.</summary>
    public Dictionary<SinkPartition, long> LimitOffsets(IReadOnlyDictionary<SinkPartition, long> next)
    {
        var heldOffsets = _heldRecords.ToLookup(Route.PartitionOf, record => record.Origin.Offset);
        return next.ToDictionary(entry => entry.Key, entry => heldOffsets[entry.Key].Append(entry.Value).Min());
    }

    public void ClosePartitions(IReadOnlyCollection<SinkPartition> partitions)
    {
        journal.ForgetPartitions(partitions);
        _heldRecords.RemoveAll(record => partitions.Contains(Route.PartitionOf(record)));
        foreach (var partition in partitions)
        {
            _readEndOffsets.Remove(partition);
        }
    }

    private Task InsertRowsAsync(IReadOnlyList<Row> rows, CancellationToken cancellation)
    {
        return BatchSplitter.WriteAsync(rows, InsertPartAsync, (row, error) => reject(row.Record, error, cancellation));

        Task InsertPartAsync(IReadOnlyList<Row> part) => journal.RunInsertAsync(
            part, settings => inserter.InsertRowsAsync(part, settings, cancellation), cancellation);
    }
}
