using System.Text;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>A compacted log and, for comparison, the history of all records written to it.</summary>
internal sealed class CompactedLog
{
    /// <param name="Value">Null for a tombstone.</param>
    /// <param name="IsAborted">Whether the record belongs to an aborted transaction.</param>
    public sealed record Written(long Offset, string Key, string? Value, bool IsAborted);

    private readonly Dictionary<long, (short Epoch, int Sequence)> _producers = [];
    private int _values;

    public CompactedLog(LogSettings? settings = null, int seed = 1)
    {
        Fixture = new LogFixture(
            (settings ?? new LogSettings()) with { CleanupPolicy = CleanupPolicies.Compact }, seed);
        Fixture.Disk.ForgetsNames = true;
    }

    public LogFixture Fixture { get; }
    public Log Log => Fixture.Log;
    public List<Written> History { get; private init; } = [];
    public CleanerSettings Settings { get; set; } = new();

    public void Put(string key, string? value, CompressionCodec codec = CompressionCodec.None) =>
        Put([(key, value)], codec);

    public void Put(
        IReadOnlyList<(string Key, string? Value)> records, CompressionCodec codec = CompressionCodec.None) =>
        Append(new RecordBatchBuilder { Codec = codec }, records, isAborted: false);

    /// <summary>Appends one transactional batch and its commit or abort marker.</summary>
    public void Transact(long producerId, bool commit, params (string Key, string? Value)[] records)
    {
        var (epoch, sequence) = _producers.GetValueOrDefault(producerId);
        var builder = new RecordBatchBuilder
        {
            ProducerId = producerId,
            ProducerEpoch = epoch,
            BaseSequence = sequence,
            IsTransactional = true,
        };
        Append(builder, records, isAborted: !commit);
        _producers[producerId] = (epoch, sequence + records.Length);
        var marker = Fixture.Append(
            Batches.Marker(producerId, epoch, commit, timestampMs: Fixture.Environment.NowMs),
            origin: AppendOrigin.Coordinator);
        Assert.True(marker.Error == ErrorCode.None, marker.Message);
    }

    public string NextValue() => $"value {_values++}";

    /// <summary>Compacts what may be compacted, whatever the dirty ratio is.</summary>
    /// <returns>Null when there was nothing to do.</returns>
    public CleaningReport? Clean()
    {
        Log.OnHighWatermark(Log.LogEndOffset);
        return Log.Compaction.FindCleanable() is { } cleanable ? Clean(cleanable) : null;
    }

    /// <returns>Null if the log has changed since the cleanable range was computed.</returns>
    public CleaningReport? Clean(in Cleanable cleanable)
    {
        var throttle = new CleanerThrottle(Fixture.Time, () => double.MaxValue, CancellationToken.None);
        using var cleaning = new CompactionPass(Log, cleanable, Settings, throttle);
        return cleaning.Run();
    }

    public List<Written> Read(bool committedOnly = false)
    {
        var aborted = committedOnly
            ? new CleanerTransactions(Log.AbortedTransactions(0, long.MaxValue))
            : new CleanerTransactions([]);
        var bytes = LogFixture.ReadAll(Log, maxBytes: 1 << 20);
        var records = new List<Written>();
        for (var at = 0; at < bytes.Length;)
        {
            Assert.Equal(ErrorCode.None, RecordBatchHeader.TryRead(bytes.AsSpan(at), out var header));
            var batch = bytes.AsSpan(at, header.SizeInBytes);
            Assert.Equal(RecordBatchHeader.ComputeCrc(batch), header.Crc);
            at += header.SizeInBytes;
            if (header.IsControl || aborted.IsAborted(header))
            {
                continue;
            }

            Assert.True(
                Compression.TryDecompress(
                    header.Codec, batch[RecordBatchHeader.Size..], 1 << 20, out var unpacked, out var reason),
                reason);
            var reader = new RecordReader(unpacked!.Span);
            var count = 0;
            while (reader.TryRead(out var record))
            {
                var value = record.HasValue ? Encoding.UTF8.GetString(record.Value) : null;
                records.Add(
                    new Written(
                        header.BaseOffset + record.OffsetDelta,
                        Encoding.UTF8.GetString(record.Key),
                        value,
                        IsAborted: false));
                count++;
            }
            Assert.False(reader.Failed);
            Assert.Equal(header.RecordCount, count);
            unpacked.Dispose();
        }
        return records;
    }

    /// <summary>Returns the latest value of each key that is not deleted.</summary>
    public static SortedDictionary<string, string> StateOf(IEnumerable<Written> records)
    {
        var state = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var record in records)
        {
            if (record.Value is null)
            {
                state.Remove(record.Key);
            }
            else if (!record.IsAborted)
            {
                state[record.Key] = record.Value;
            }
        }
        return state;
    }

    /// <summary>
    /// Asserts that each record matches the one written at its offset, that none is duplicated, and that replaying
    /// the log produces the same state as replaying the full history.
    /// </summary>
    public void AssertMatchesHistory()
    {
        var records = Read(committedOnly: true);
        var written = History.ToDictionary(record => record.Offset);
        foreach (var record in records)
        {
            Assert.Equal(written[record.Offset], record);
        }

        Assert.Equal(
            records.Select(record => record.Offset).Distinct().Order(), records.Select(record => record.Offset));
        Assert.Equal(StateOf(History.Where(record => !record.IsAborted)), StateOf(records));
        if (History.Count > 0)
        {
            Assert.True(Log.LogEndOffset > History[^1].Offset);
        }
    }

    private void Append(RecordBatchBuilder builder, IReadOnlyList<(string Key, string? Value)> records, bool isAborted)
    {
        using (builder)
        {
            foreach (var (key, value) in records)
            {
                builder.Add(
                    Fixture.Environment.NowMs,
                    Encoding.UTF8.GetBytes(key),
                    value is null ? null : Encoding.UTF8.GetBytes(value));
            }

            var result = Fixture.Append(builder.Build());
            Assert.True(result.Error == ErrorCode.None, result.Message);
            for (var i = 0; i < records.Count; i++)
            {
                History.Add(new Written(result.BaseOffset + i, records[i].Key, records[i].Value, isAborted));
            }
        }
    }
}
