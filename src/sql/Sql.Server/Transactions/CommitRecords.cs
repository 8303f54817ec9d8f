using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Transactions;

/// <summary>Gives the records of a commit their partitions and timestamps, and sends them.</summary>
internal sealed class CommitRecords(SessionTransaction transaction)
{
    private const int MaxRecordsInFlight = 10_000;
    private const int MaxBytesInFlight = 4 << 20;
    private const int MaxRowsPerLookup = 1000;

    /// <summary>Gives rows a later timestamp than the tombstones of their rivals, if the broker sets them.</summary>
    private static readonly TimeSpan ClockTick = TimeSpan.FromMilliseconds(2);

    private readonly TransactionHost _host = transaction.Host;
    private readonly Dictionary<string, KeyPlacement> _placements = [];
    private readonly List<PlacedRecord> _rivalTombstones = [];

    public WrittenOffsets Written { get; } = new();

    public bool IsSingleRecord => _rivalTombstones.Count == 0 && !Records.Skip(1).Any();

    private IEnumerable<PendingRecord> Records => transaction.Writes.Read(transaction.Writes.Length);

    /// <summary>Finds in which other partitions the deleted and inserted keys may have rows. Call it first.</summary>
    public async Task LocateKeysAsync(CancellationToken cancellation)
    {
        if (transaction.TableReads.Count > 0)
        {
            foreach (var topic in Records.Where(IsDeletion).Select(record => record.Topic).Distinct())
            {
                _placements[topic] = await _host.Placements.FindAsync(topic, cancellation);
            }
        }

        if (_host.FindRivals is { } findRivals)
        {
            await AddRivalTombstonesAsync(findRivals, cancellation);
        }
    }

    /// <summary>Sends all records, and waits until they are acknowledged.</summary>
    /// <exception cref="ClientException">A record is rejected, or the cluster does not respond.</exception>
    public async Task SendAsync(Producer producer, CancellationToken cancellation)
    {
        if (_rivalTombstones.Count > 0)
        {
            await SendAllAsync(producer, _rivalTombstones, cancellation);
            await Task.Delay(ClockTick, cancellation);
        }

        var nowMs = _host.Logs.Client.Options.Time.GetUtcNow().ToUnixTimeMilliseconds();
        await SendAllAsync(producer, Records.SelectMany(record => Place(record, nowMs)), cancellation);
    }

    private static bool IsDeletion(PendingRecord record) => record is { Claim: not null, Value: null };

    private static async Task<(TopicPartition, long)> SendOneAsync(
        Producer producer, PlacedRecord placed, CancellationToken cancellation)
    {
        var record = placed.Record;
        var timestamp = DateTimeOffset.FromUnixTimeMilliseconds(placed.TimestampMs);
        var position = await producer.SendAsync(
            record.Topic, record.Key, record.Value, record.Headers, placed.Partition, timestamp, cancellation);
        return (new TopicPartition(record.Topic, position.Partition), position.Offset);
    }

    private async Task AddRivalTombstonesAsync(RivalLookup findRivals, CancellationToken cancellation)
    {
        // A rival depends on whether there is a value, and not on its bytes.
        var rows = Records.Where(record => record.IsInsertedRow).Select(
            record => new InsertedRecord(record.Topic, record.Key, record.Value?[..0], record.TimestampMs));
        foreach (var ofTopic in rows.Chunk(MaxRowsPerLookup).SelectMany(batch => batch.GroupBy(row => row.Topic)))
        {
            var found = await findRivals(ofTopic.Key, [.. ofTopic]).WaitAsync(cancellation);
            foreach (var (row, rivals) in ofTopic.Zip(found))
            {
                foreach (var rival in rivals)
                {
                    StatementBudget.Step((3 * Sizes.Entry) + row.Key!.Length);
                    var tombstone = new PendingRecord(row.Topic, row.Key, Value: null);
                    _rivalTombstones.Add(new PlacedRecord(tombstone, rival.Partition, rival.TimestampMs));
                }
            }
        }
    }

    /// <remarks>
    /// Between partitions, the higher timestamp wins. A deletion reaches all partitions of its key, so it need not win.
    /// It is dated back, so that it loses against a new row of the same millisecond.
    /// </remarks>
    private IEnumerable<PlacedRecord> Place(PendingRecord record, long nowMs)
    {
        if (!IsDeletion(record))
        {
            var timestampMs = record.TimestampMs ?? Math.Max(nowMs, record.Claim?.MinTimestampMs ?? 0);
            return [new PlacedRecord(record, record.Claim?.Partition, timestampMs)];
        }

        return _placements[record.Topic].FindPartitions(record.Key!)
            .Append(record.Claim!.Partition)
            .Distinct()
            .Select(partition => new PlacedRecord(record, partition, nowMs - 1));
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

    /// <param name="Partition">Null where the producer chooses.</param>
    private readonly record struct PlacedRecord(PendingRecord Record, int? Partition, long TimestampMs);
}
