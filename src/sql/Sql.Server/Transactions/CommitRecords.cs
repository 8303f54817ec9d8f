using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Transactions;

/// <summary>Gives the records of a commit their partitions and timestamps, and sends them.</summary>
internal sealed class CommitRecords(SessionTransaction transaction)
{
    private const int MaxRecordsInFlight = 10_000;
    private const int MaxBytesInFlight = 4 << 20;
    private const int MaxRowsPerLookup = 1000;

    /// <summary>Gives rows a later timestamp than their tombstones, if the broker sets them.</summary>
    private static readonly TimeSpan ClockTick = TimeSpan.FromMilliseconds(2);

    private readonly TransactionHost _host = transaction.Host;
    private readonly List<Tombstone> _tombstones = [];

    public WrittenOffsets Written { get; } = new();

    /// <summary>Whether a topic that limits the age of records may have rejected a tombstone.</summary>
    /// <remarks>No row has been sent then. The next <see cref="SendAsync"/> uses later timestamps.</remarks>
    public bool AreTombstonesTooOld { get; private set; }

    public bool IsSingleRecord => _tombstones.Count == 0 && !Records.Skip(1).Any();

    private IEnumerable<PendingRecord> Records => transaction.Writes.Read(transaction.Writes.Length);

    private long NowMs => _host.Logs.Client.Options.Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Finds in which other partitions the deleted and inserted keys may have rows. Call it first.</summary>
    public async Task LocateKeysAsync(CancellationToken cancellation)
    {
        foreach (var deletions in BatchByTopic(Records.Where(IsDeletion)))
        {
            await AddTombstonesForDeletionsAsync(deletions.Key, [.. deletions], cancellation);
        }

        foreach (var rows in BatchByTopic(Records.Where(record => record.IsInsertedRow)))
        {
            await AddTombstonesForRowsAsync(rows.Key, rows, cancellation);
        }
    }

    /// <summary>Sends all records, and waits until they are acknowledged.</summary>
    /// <exception cref="ClientException">A record is rejected, or the cluster does not respond.</exception>
    public async Task SendAsync(Producer producer, CancellationToken cancellation)
    {
        if (_tombstones.Count > 0)
        {
            await SendTombstonesAsync(producer, cancellation);
            await Task.Delay(ClockTick, cancellation);
        }

        var nowMs = NowMs;
        await SendAllAsync(producer, Records.Select(record => Place(record, nowMs)), cancellation);
    }

    private static bool IsDeletion(PendingRecord record) => record is { Claim: not null, Value: null };

    /// <remarks>
    /// Between partitions, the higher timestamp wins. A deletion reaches all partitions of its key, so it need not win.
    /// It is dated back, so that it loses against a new row of the same millisecond.
    /// </remarks>
    private static PlacedRecord Place(PendingRecord record, long nowMs)
    {
        var timestampMs = IsDeletion(record)
            ? nowMs - 1
            : record.TimestampMs ?? Math.Max(nowMs, record.Claim?.MinTimestampMs ?? 0);
        return new PlacedRecord(record, record.Claim?.Partition, timestampMs);
    }

    private static async Task<(TopicPartition, long)> SendOneAsync(
        Producer producer, PlacedRecord placed, CancellationToken cancellation)
    {
        var record = placed.Record;
        var timestamp = DateTimeOffset.FromUnixTimeMilliseconds(placed.TimestampMs);
        var position = await producer.SendAsync(
            record.Topic, record.Key, record.Value, record.Headers, placed.Partition, timestamp, cancellation);
        return (new TopicPartition(record.Topic, position.Partition), position.Offset);
    }

    /// <summary>Leaves out the bytes of the values, on which no tombstone depends.</summary>
    private static IEnumerable<IGrouping<string, PendingRecord>> BatchByTopic(IEnumerable<PendingRecord> records) =>
        records.Select(record => record with { Value = record.Value?[..0], Headers = [] })
            .Chunk(MaxRowsPerLookup)
            .SelectMany(batch => batch.GroupBy(record => record.Topic));

    private async Task AddTombstonesForRowsAsync(
        string topic, IEnumerable<PendingRecord> records, CancellationToken cancellation)
    {
        var rows = records.Select(record => new InsertedRecord(topic, record.Key, record.Value, record.TimestampMs));
        foreach (var planned in await _host.MisplacedKeys.FindTombstonesAsync(topic, [.. rows]).WaitAsync(cancellation))
        {
            foreach (var target in planned.Tombstones)
            {
                AddTombstone(topic, planned.Row.Key!, target, planned.TimestampMs - 1);
            }
        }
    }

    /// <remarks>
    /// An older row in another partition would return when compaction removes the tombstone. The statement has read
    /// the table, so the node already has the copy that knows these rows.
    /// </remarks>
    private async Task AddTombstonesForDeletionsAsync(
        string topic, List<PendingRecord> deletions, CancellationToken cancellation)
    {
        var view = await _host.Logs.Client.Cluster.GetExistingTopicAsync(topic, cancellation);
        var hasOnePlaceForEachKey = view.Partitions.Length == 1 || view.KeyPartitioning != KeyPartitioning.None;
        if (hasOnePlaceForEachKey)
        {
            return;
        }

        var found = await _host.Reader.FindLatestAsync(
            transaction.ChangedTables[topic], deletions.ConvertAll(deletion => deletion.Key!), cancellation);
        foreach (var (deletion, latest) in deletions.Zip(found))
        {
            var rows = latest?.All.Where(record => record.Value is not null) ?? [];
            foreach (var row in rows.Where(row => row.Partition != deletion.Claim!.Partition))
            {
                // Compaction compares bytes, and the row's producer may have encoded the key in another way.
                var timestampMs = NowMs - 1;
                AddTombstone(topic, row.Key!, new TombstoneTarget(row.Partition, timestampMs), timestampMs);
            }
        }
    }

    private void AddTombstone(string topic, byte[] key, TombstoneTarget target, long maxTimestampMs)
    {
        StatementBudget.Step((3 * Sizes.Entry) + key.Length);
        _tombstones.Add(new Tombstone(new PendingRecord(topic, key, Value: null), target, maxTimestampMs));
    }

    private async Task SendTombstonesAsync(Producer producer, CancellationToken cancellation)
    {
        var placed = _tombstones.Select(tombstone => new PlacedRecord(
            tombstone.Record,
            tombstone.Target.Partition,
            AreTombstonesTooOld ? tombstone.MaxTimestampMs : tombstone.Target.TimestampMs));
        try
        {
            await SendAllAsync(producer, placed, cancellation);
        }
        catch (ClientException e) when (e.Code is ErrorCode.InvalidTimestamp or ErrorCode.TransactionAbortable)
        {
            // A rejected record also fails the others of its transaction, and their error may come first.
            AreTombstonesTooOld = true;
            throw;
        }
    }

    private async Task SendAllAsync(
        Producer producer, IEnumerable<PlacedRecord> records, CancellationToken cancellation)
    {
        var inFlight = new List<Task<(TopicPartition, long)>>();
        var bytesInFlight = 0L;
        foreach (var placed in records)
        {
            inFlight.Add(SendOneAsync(producer, placed, cancellation));
            bytesInFlight += placed.Record.Bytes;
            if (inFlight.Count >= MaxRecordsInFlight || bytesInFlight >= MaxBytesInFlight)
            {
                await WaitForRecordsAsync();
            }
        }

        await WaitForRecordsAsync();

        async Task WaitForRecordsAsync()
        {
            foreach (var (partition, offset) in await Task.WhenAll(inFlight))
            {
                Written.Add(partition, offset);
            }

            inFlight.Clear();
            bytesInFlight = 0;
        }
    }

    /// <param name="MaxTimestampMs">The latest timestamp with which it still loses against the new row.</param>
    private readonly record struct Tombstone(PendingRecord Record, TombstoneTarget Target, long MaxTimestampMs);

    /// <param name="Partition">Null where the producer chooses.</param>
    private readonly record struct PlacedRecord(PendingRecord Record, int? Partition, long TimestampMs);
}
