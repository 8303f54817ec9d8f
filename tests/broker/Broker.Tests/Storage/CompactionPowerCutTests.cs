using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>
/// Tests power losses on a compacted log, with flushes, checkpoints and cleaner passes at random times.
/// </summary>
public sealed class CompactionPowerCutTests : IDiskErrorSink
{
    private const int Cuts = 12;

    private static readonly TopicPartition Users = new("users", 0);
    private static readonly string Root = Path.GetFullPath("/data");
    private static readonly LogSettings Settings = new()
    {
        CleanupPolicy = CleanupPolicies.Compact,
        SegmentBytes = 600,
        MinCleanableDirtyRatio = 0,
        DeleteRetentionMs = 100,
        FileDeleteDelayMs = 0,
    };

    private readonly FaultyDisk _disk = new() { ForgetsNames = true };
    private readonly FakeTimeProvider _time = TestClock.Create();

    /// <param name="Value">Null for a tombstone.</param>
    /// <param name="CommittedAt">The offset of the record, or of the marker that commits it.</param>
    private sealed record Written(long Offset, string Key, string? Value, long CommittedAt);

    /// <summary>
    /// In seed 1649 recovery drops an entry from the transaction index of a compacted segment, and in seed 1475 it adds
    /// one.
    /// </summary>
    public static TheoryData<int> Seeds() => new(TestProfile.Seeds(usual: 40, nightly: 2_000).Union([1475, 1649]));

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error) => Assert.Fail($"{error}");

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Set", "Full")]
    public void The_state_after_a_power_cut_matches_the_history_up_to_the_log_end(int seed)
    {
        var random = new Random(seed);
        var history = new List<Written>();
        for (var cut = 0; cut < Cuts; cut++)
        {
            using var directory = Load();
            using var cleaner =
                new LogCleaner(() => [directory], () => new CleanerSettings(), _time, NullLogger.Instance);
            var log = directory.OpenLog(Users, Settings);
            history.RemoveAll(record => record.CommittedAt >= log.LogEndOffset);
            // Abort transactions whose marker was lost, as the coordinator would.
            foreach (var open in log.DescribeProducers().Where(producer => producer.TransactionFirstOffset >= 0))
            {
                Append(log, Batches.Marker(open.ProducerId, 0, commit: false));
            }
            Assert.Equal(StateOf(history), StateOf(Read(log)));
            for (var step = random.Next(60); step > 0; step--)
            {
                log.OnHighWatermark(log.LogEndOffset);
                _time.AdvanceMs(random.Next(20));
                switch (random.Next(30))
                {
                    case 0:
                        log.Flush();
                        break;
                    case 1:
                        directory.WriteCheckpoints();
                        break;
                    case 2 or 3:
                        cleaner.CleanNext();
                        break;
                    default:
                        history.Add(Write(log, random));
                        break;
                }
            }
            directory.Dispose();
            _disk.Crash(random);
        }
    }

    [Fact]
    public void Segments_after_a_truncated_one_are_discarded_even_in_a_new_directory()
    {
        var ends = WriteSegmentsAndCutTheFirst();
        using var directory = Load();
        Assert.Equal(ends.OfCut, directory.Logs[Users].LogEndOffset);
        Assert.Contains("a gap", directory.Logs[Users].Recovery.CutReason, StringComparison.Ordinal);
    }

    /// <summary>Kafka's cleaner removes the last batches of segments, too.</summary>
    [Theory]
    [InlineData(OffsetCheckpoint.RecoveryPoints)]
    [InlineData(OffsetCheckpoint.CleanedOffsets)]
    public void A_gap_between_segments_stays_where_Kafka_may_have_compacted(string checkpoint)
    {
        var ends = WriteSegmentsAndCutTheFirst();
        var content = checkpoint == OffsetCheckpoint.CleanedOffsets ? $"0\n1\nusers 0 {ends.OfLog - 1}\n" : "damaged";
        // Kafka's checkpoints have no checksum.
        _disk.SetContent(Path.Combine(Root, OffsetCheckpoint.RecoveryPoints), "0\n0\n"u8.ToArray());
        _disk.SetContent(Path.Combine(Root, checkpoint), Encoding.ASCII.GetBytes(content));
        for (var start = 0; start < 2; start++)
        {
            using var directory = Load();
            Assert.Equal(ends.OfLog, directory.Logs[Users].LogEndOffset);
            Assert.Equal(2, LogFixture.Headers(LogFixture.ReadAll(directory.Logs[Users])).Count);
        }
    }

    private (long OfCut, long OfLog) WriteSegmentsAndCutTheFirst()
    {
        using var directory = Load();
        var log = directory.OpenLog(Users, Settings);
        var first = LogFiles.Path(log.Folder, 0, LogFiles.LogSuffix);
        Append(log, Batches.Plain());
        var kept = _disk.Content(first);
        Append(log, Batches.Plain());
        log.Roll();
        Append(log, Batches.Plain());
        _disk.SetContent(first, kept);
        return (1, log.LogEndOffset);
    }

    private LogDirectory Load()
    {
        var environment = new LogEnvironment(_disk, _time, new Random(1), this);
        Assert.True(
            LogDirectory.TryOpen(Root, "AAAAAAAAAAAAAAAAAAAAAQ", 1, environment, out var directory, out var problem),
            problem);
        directory!.LoadLogs(_ => Settings, threads: 1);
        return directory;
    }

    private Written Write(Log log, Random random)
    {
        var key = $"key {random.Next(25)}";
        var value = random.Next(5) == 0 ? null : $"value {random.Next()}";
        var isTransactional = random.Next(4) == 0;
        using var builder = isTransactional
            ? new RecordBatchBuilder { ProducerId = 7, ProducerEpoch = 0, BaseSequence = 0, IsTransactional = true }
            : new RecordBatchBuilder();
        builder.Add(
            _time.GetUtcNow().ToUnixTimeMilliseconds(),
            Encoding.ASCII.GetBytes(key),
            value is null ? null : Encoding.ASCII.GetBytes(value));
        var offset = Append(log, builder.Build());
        return new Written(
            offset, key, value, isTransactional ? Append(log, Batches.Marker(7, 0, commit: true)) : offset);
    }

    // The coordinator origin skips sequence checks, which these tests do not cover.
    private static long Append(Log log, byte[] batch)
    {
        var result = log.Append(batch, leaderEpoch: 0, AppendOrigin.Coordinator);
        Assert.True(result.Error == ErrorCode.None, result.Message);
        return result.BaseOffset;
    }

    private static List<Written> Read(Log log)
    {
        var aborted = new CleanerTransactions(log.AbortedTransactions(0, log.LogEndOffset));
        var records = new List<Written>();
        LogReplay.Run(log, log.LogStartOffset, log.LogEndOffset, (in RecordBatchHeader header, in RecordView record) =>
        {
            if (aborted.IsAborted(header))
            {
                return;
            }

            var value = record.HasValue ? Encoding.ASCII.GetString(record.Value) : null;
            records.Add(
                new Written(
                    header.BaseOffset + record.OffsetDelta,
                    Encoding.ASCII.GetString(record.Key),
                    value,
                    CommittedAt: -1));
        });
        return records;
    }

    private static SortedDictionary<string, string> StateOf(IEnumerable<Written> records) =>
        CompactedLog.StateOf(
            records.Select(
                record => new CompactedLog.Written(record.Offset, record.Key, record.Value, IsAborted: false)));
}
