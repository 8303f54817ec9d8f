using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>
/// Seeded runs of transactions with crashes in between: the log's transaction state must agree with its records.
/// </summary>
public sealed class TransactionCrashTests
{
    private const int Steps = 120;

    public static TheoryData<int> Seeds() => new(TestProfile.Seeds(usual: 40, nightly: 4_000));

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Aborted_transactions_and_the_first_unstable_offset_follow_from_the_records(int seed)
    {
        var random = new Random(seed);
        var settings = new LogSettings { SegmentBytes = random.Next(400, 1500), IndexIntervalBytes = random.Next(300) };
        var fixture = new LogFixture(settings, seed);
        var epoch = 0;
        var checkpoint = 0L;
        for (var step = 0; step < Steps; step++)
        {
            switch (random.Next(12))
            {
                case < 8:
                    Append(fixture, random, epoch);
                    break;
                case 8:
                    checkpoint = fixture.Log.Flush();
                    break;
                case 9:
                    fixture.Reopen();
                    checkpoint = fixture.Log.RecoveryPoint;
                    break;
                case 10:
                    Truncate(fixture, random);
                    checkpoint = Math.Min(checkpoint, fixture.Log.LogEndOffset);
                    epoch++;
                    break;
                default:
                    fixture.CrashAndReopen(checkpoint);
                    epoch++;
                    break;
            }
            AssertTransactionStateMatchesRecords(fixture.Log);
        }
    }

    [Fact]
    public void A_transaction_index_with_entries_for_truncated_records_is_rebuilt()
    {
        var fixture = new LogFixture();
        fixture.Append(Batches.Idempotent(1, 0, sequence: 0, transactional: true));
        fixture.Append(Batches.Marker(1, 0, commit: false), origin: AppendOrigin.Coordinator);
        fixture.Log.Flush();
        var index = LogFiles.Path(LogFixture.Folder, 0, LogFiles.TransactionIndexSuffix);
        var staleIndex = fixture.Disk.Content(index);
        Assert.True(fixture.Log.TruncateTo(1));
        fixture.Log.Roll();
        fixture.Append(Batches.Plain(), leaderEpoch: 1);
        fixture.Log.Dispose();
        // Simulate a crash in which the segment's truncation reached the disk but the index's truncation did not. All
        // remaining records below the recovery point were synced.
        fixture.Disk.SetContent(index, staleIndex);
        fixture.Replace(fixture.Open(cleanShutdown: false, recoveryPoint: 1));
        Assert.Empty(fixture.Log.AbortedTransactions(0, long.MaxValue));
        Assert.Equal((0L, 2L), (fixture.Log.FirstUnstableOffset, fixture.Log.LogEndOffset));
        Assert.Empty(fixture.Disk.Content(index));
    }

    [Theory]
    // An index entry has 34 bytes: test a partial entry and a complete but invalid one.
    [InlineData(33)]
    [InlineData(34)]
    public void A_damaged_transaction_index_is_rebuilt_even_after_a_clean_shutdown(int bytes)
    {
        var fixture = new LogFixture();
        fixture.Append(Batches.Idempotent(1, 0, sequence: 0, transactional: true));
        fixture.Append(Batches.Plain());
        fixture.Log.Roll();
        fixture.Append(Batches.Marker(1, 0, commit: false), origin: AppendOrigin.Coordinator);
        fixture.Log.Roll();
        fixture.Append(Batches.Plain());
        fixture.Log.Close();
        var damaged = new byte[bytes];
        Array.Fill(damaged, (byte)0xFF);
        fixture.Disk.SetContent(LogFiles.Path(LogFixture.Folder, 2, LogFiles.TransactionIndexSuffix), damaged);
        using var log = fixture.Open(cleanShutdown: true);
        Assert.Equal([new AbortedTransaction(1, 0, 2, 3)], log.AbortedTransactions(0, 4).ToList());
        Assert.Equal(4, log.LogEndOffset);
    }

    private static void Append(LogFixture fixture, Random random, int leaderEpoch)
    {
        var producer = random.Next(1, 4);
        var open = FindOpenTransactions(LogFixture.ReadAll(fixture.Log, maxBytes: 1 << 20));
        var batch = random.Next(4) switch
        {
            0 => Batches.Plain(random.Next(1, 4)),
            1 when open.ContainsKey(producer) => Batches.Marker(producer, 0, commit: random.Next(2) == 0),
            _ => Batches.Idempotent(producer, 0, sequence: 0, records: random.Next(1, 3), transactional: true),
        };
        // Append as a coordinator to skip the sequence checks, which this test does not cover.
        Assert.Equal(ErrorCode.None, fixture.Append(batch, leaderEpoch, AppendOrigin.Coordinator).Error);
    }

    private static void Truncate(LogFixture fixture, Random random)
    {
        var headers = LogFixture.Headers(LogFixture.ReadAll(fixture.Log, maxBytes: 1 << 20));
        if (headers.Count == 0)
        {
            return;
        }

        var from = headers[random.Next(headers.Count / 2, headers.Count)];
        Assert.True(fixture.Log.TruncateTo(from.BaseOffset));
    }

    private static void AssertTransactionStateMatchesRecords(Log log)
    {
        var bytes = LogFixture.ReadAll(log, maxBytes: 1 << 20);
        log.OnHighWatermark(log.LogEndOffset);
        var open = FindOpenTransactions(bytes);
        Assert.Equal(open.Count == 0 ? null : open.Values.Min(), log.FirstUnstableOffset);
        var aborted = FindAbortedTransactions(bytes);
        Assert.Equal(aborted, log.AbortedTransactions(0, long.MaxValue).ToList());
        foreach (var offset in (long[])[0, log.LogEndOffset / 3, log.LogEndOffset / 2])
        {
            var expected = aborted.Where(each => each.LastOffset >= offset && each.FirstOffset < offset + 10)
                .ToHashSet();
            // Extra transactions are harmless, but a missing one would expose aborted records to consumers.
            Assert.Superset(expected, log.AbortedTransactions(offset, offset + 10).ToHashSet());
        }
    }

    private static Dictionary<long, long> FindOpenTransactions(byte[] bytes)
    {
        Replay(bytes, out var open);
        return open;
    }

    private static List<AbortedTransaction> FindAbortedTransactions(byte[] bytes) => Replay(bytes, out _);

    private static List<AbortedTransaction> Replay(byte[] bytes, out Dictionary<long, long> open)
    {
        open = [];
        var aborted = new List<AbortedTransaction>();
        for (var at = 0; at < bytes.Length;)
        {
            RecordBatchHeader.TryRead(bytes.AsSpan(at), out var header);
            var batch = bytes.AsSpan(at, header.SizeInBytes);
            at += header.SizeInBytes;
            if (!header.IsTransactional)
            {
                continue;
            }

            if (!header.IsControl)
            {
                open.TryAdd(header.ProducerId, header.BaseOffset);
            }
            else if (EndTransactionMarker.TryRead(batch, out var marker)
                && open.Remove(header.ProducerId, out var first)
                && marker.Type == ControlRecordType.Abort)
            {
                var stable = Math.Min(header.BaseOffset + 1, open.Count == 0 ? long.MaxValue : open.Values.Min());
                aborted.Add(new AbortedTransaction(header.ProducerId, first, header.BaseOffset, stable));
            }
        }
        return aborted;
    }
}
