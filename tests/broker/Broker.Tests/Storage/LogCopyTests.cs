using Microsoft.Extensions.Time.Testing;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>Moving a log between log directories: a copy, the future log, catches up and replaces the source.</summary>
public sealed class LogCopyTests : IDiskErrorSink
{
    private const string Cluster = "AAAAAAAAAAAAAAAAAAAAAQ";
    private const int BytesPerStep = 600;
    private const int MaxSteps = 400;

    private static readonly TopicPartition Orders = new("orders", 0);
    private static readonly Guid TopicId = new("11111111-0000-0000-0000-000000000001");
    private static readonly LogSettings Settings = new() { SegmentBytes = 700, FileDeleteDelayMs = 0 };

    private readonly FaultyDisk _disk = new();
    private readonly FakeTimeProvider _time = TestClock.Create();

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error)
    {
    }

    [Fact]
    public void A_finished_copy_has_the_same_batches_epochs_start_offset_and_producers()
    {
        using var directory = Open("/data");
        using var other = Open("/data2");
        var source = directory.OpenLog(Orders, Settings);
        for (var epoch = 0; epoch < 4; epoch++)
        {
            Append(source, epoch, 5);
        }

        source.Append(Batches.Idempotent(7, 0, 0), 4);
        source.AssignLeaderEpoch(6);
        source.AdvanceLogStartOffset(7);
        var copy = other.OpenFuture(Orders, TopicId, Settings);
        var steps = 0;
        while (new LogCopy(source, copy).CopyNextBatches(BytesPerStep))
        {
            Assert.True(++steps < MaxSteps);
        }

        Assert.InRange(steps, 2, MaxSteps);
        Assert.EndsWith("-future", copy.Folder);
        new LogCopy(source, copy).Finish(BytesPerStep);
        AssertEqual(source, copy);
        var moved = other.PromoteFuture(source, Settings);
        Assert.Equal(Path.Combine(other.FullPath, "orders-0"), moved.Folder);
        Assert.Equal(TopicId, moved.TopicId);
        AssertEqual(source, moved);
        Assert.Equal(source.ProducerCount, moved.ProducerCount);
        Assert.Empty(other.Futures);
        Assert.True(moved.Append(Batches.Idempotent(7, 0, 0), 6).IsDuplicate);
        Assert.Equal(ErrorCode.None, moved.Append(Batches.Plain(), 6).Error);
    }

    [Fact]
    public void The_copy_follows_truncations_and_deletions_of_the_source()
    {
        using var directory = Open("/data");
        using var other = Open("/data2");
        var source = directory.OpenLog(Orders, Settings);
        Append(source, 1, 10);
        var copy = other.OpenFuture(Orders, TopicId, Settings);
        FinishCopyAndAssertEqual(source, copy);
        source.TruncateTo(6);
        Append(source, 2, 2);
        FinishCopyAndAssertEqual(source, copy);
        source.TruncateTo(3);
        Append(source, 5, 1);
        FinishCopyAndAssertEqual(source, copy);
        source.StartOverInEpoch(5, 40);
        source.SetUncheckedEnd(new EpochEnd(4, 3));
        FinishCopyAndAssertEqual(source, copy);
        Assert.Equal(new EpochEnd(5, 40), copy.LastStartOver);
        Assert.Equal(new EpochEnd(4, 3), copy.UncheckedEnd);
        Append(source, 6, 30);
        source.AdvanceLogStartOffset(65);
        FinishCopyAndAssertEqual(source, copy);
        source.TruncateTo(2);
        Append(source, 7, 1);
        FinishCopyAndAssertEqual(source, copy);
    }

    [Fact]
    public void Records_truncated_from_a_copy_do_not_reappear_after_a_crash()
    {
        for (var seed = 0; seed < 40; seed++)
        {
            using var directory = Open($"/data{seed}");
            var other = Open($"/other{seed}");
            var source = directory.OpenLog(Orders, new LogSettings());
            Append(source, 1, 8);
            source.Flush();
            FinishCopyAndAssertEqual(source, other.OpenFuture(Orders, TopicId, new LogSettings()));
            other.Futures[Orders].Flush();
            source.TruncateTo(6);
            for (var batch = 0; batch < 6; batch++)
            {
                // Copy each batch in a separate write, so that the crash can lose some batches and keep others.
                Append(source, 2, 1);
                FinishCopyAndAssertEqual(source, other.Futures[Orders]);
            }

            source.Flush();
            other.Dispose();
            _disk.Crash(new Random(seed));
            using var reopened = Open($"/other{seed}");
            Assert.True(
                LogCopy.IsPartOf(reopened.Futures[Orders], source),
                $"seed {seed}: {reopened.Futures[Orders].LogEndOffset}");
            FinishCopyAndAssertEqual(source, reopened.Futures[Orders]);
        }
    }

    [Fact]
    public void A_damaged_batch_is_not_copied()
    {
        using var directory = Open("/data");
        using var other = Open("/data2");
        var source = directory.OpenLog(Orders, new LogSettings());
        Append(source, 1, 3);
        _disk.CorruptByte(LogFiles.Path(source.Folder, 0, LogFiles.LogSuffix), 75);
        var copy = other.OpenFuture(Orders, TopicId, Settings);
        Assert.Throws<InvalidDataException>(() => new LogCopy(source, copy).CopyNextBatches(int.MaxValue));
        Assert.Equal(0, copy.LogEndOffset);
        other.DeleteFuture(Orders);
        Assert.DoesNotContain(
            _disk.AllFiles, file => file.StartsWith(Path.GetFullPath("/data2/orders"), StringComparison.Ordinal));
    }

    [Fact]
    public void A_clean_stop_keeps_the_copy_for_the_next_start()
    {
        var directory = Open("/data");
        var other = Open("/data2");
        var source = directory.OpenLog(Orders, Settings);
        Append(source, 1, 20);
        new LogCopy(source, other.OpenFuture(Orders, TopicId, Settings)).CopyNextBatches(BytesPerStep);
        var copied = other.Futures[Orders].LogEndOffset;
        Assert.InRange(copied, 1, 19);
        directory.Close();
        other.Close();
        directory = Open("/data");
        other = Open("/data2");
        Assert.Equal((20, copied), (directory.Logs[Orders].LogEndOffset, other.Futures[Orders].LogEndOffset));
        Assert.Equal(0, other.Futures[Orders].Recovery.SegmentsChecked);
        Assert.Empty(other.Logs);
        FinishCopyAndAssertEqual(directory.Logs[Orders], other.Futures[Orders]);
    }

    /// <summary>
    /// The machine crashes at a random disk operation, during a move or during the appends, truncations and deletions
    /// that are interleaved with the move.
    /// </summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Set", "Full")]
    public void A_crash_leaves_one_complete_log_and_the_move_resumes(int seed)
    {
        var random = new Random(seed);
        var flushed = Array.Empty<byte>();
        var start = 0L;
        var epoch = 0;
        for (var life = 0; life < 6; life++)
        {
            _disk.Fault = null;
            using var directory = Open("/data");
            using var other = Open("/data2");
            var (source, target) = ResolveDuplicateLogs(directory, other, random);
            var log = source.Logs.TryGetValue(Orders, out var existingLog)
                ? existingLog
                : source.OpenLog(Orders, Settings);
            var bytes = LogFixture.ReadAll(log);
            Assert.True(
                log.LogStartOffset >= start, $"the log starts at {log.LogStartOffset}, and was moved to {start}");
            Assert.True(
                bytes.AsSpan().IndexOf(GetBatchesFrom(flushed, log.LogStartOffset)) == 0,
                $"life {life}: what was flushed is not all there: {Describe(flushed)} of {log.LogStartOffset} to {log.LogEndOffset}, {Describe(bytes)}");
            var operationsUntilCrash = random.Next(1, 160);
            _disk.Fault = (_, _) =>
            {
                operationsUntilCrash--;
                if (operationsUntilCrash < 0)
                {
                    throw new IOException("The machine has stopped.");
                }
            };
            try
            {
                // After a crash the leader uses a new epoch, so that new records cannot be confused with lost ones.
                epoch++;
                RunRandomSteps(log, source, target, random, ref flushed, ref start, ref epoch);
            }
            catch (IOException)
            {
                // The injected fault has stopped the machine.
            }

            _disk.Fault = null;
            _disk.Crash(random);
        }
    }

    /// <summary>With seeds 168 and 877, the crash undoes an advance of the log start offset.</summary>
    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(usual: 150, nightly: 15_000).Union([168, 877])];

    private static void RunRandomSteps(
        Log log,
        LogDirectory source,
        LogDirectory target,
        Random random,
        ref byte[] flushed,
        ref long start,
        ref int epoch)
    {
        for (var step = 0; step < MaxSteps; step++)
        {
            switch (random.Next(8))
            {
                case 0 when log.LogEndOffset > 0 && random.Next(4) == 0:
                    log.AdvanceLogStartOffset(random.NextInt64(log.LogStartOffset, log.LogEndOffset + 1));
                    source.WriteCheckpoints();
                    start = log.LogStartOffset;
                    break;
                case 1:
                    log.Flush();
                    source.WriteCheckpoints();
                    flushed = LogFixture.ReadAll(log);
                    break;
                case 2 when new LogCopy(log, target.OpenFuture(Orders, TopicId, Settings)).Lag < 3:
                    new LogCopy(log, target.Futures[Orders]).Finish(BytesPerStep);
                    var allBatches = LogFixture.ReadAll(log);
                    var moved = target.PromoteFuture(log, Settings);
                    // The promoted log must already be complete and durable.
                    flushed = allBatches;
                    target.WriteCheckpoints();
                    target.WriteCheckpoints();
                    source.DeleteLog(Orders);
                    log = moved;
                    (source, target) = (target, source);
                    break;
                case 3 or 4:
                    new LogCopy(log, target.OpenFuture(Orders, TopicId, Settings)).CopyNextBatches(BytesPerStep);
                    break;
                default:
                    epoch += random.Next(6) == 0 ? 1 : 0;
                    Append(log, epoch, 1);
                    break;
            }
        }
    }

    /// <summary>
    /// Imitates broker startup: keeps the log with the later epoch, or else the longer log. That log inherits the start
    /// offset of the deleted one.
    /// </summary>
    private static (LogDirectory Home, LogDirectory Away) ResolveDuplicateLogs(
        LogDirectory directory, LogDirectory other, Random random)
    {
        if (!directory.Logs.TryGetValue(Orders, out var first) || !other.Logs.TryGetValue(Orders, out var second))
        {
            return other.Logs.ContainsKey(Orders) ? (other, directory) : (directory, other);
        }

        // Both logs exist, so the crash hit the swap. Neither log was appended to since, but the old log may have lost
        // its unflushed records.
        var order = (first.LeaderEpochs.Latest ?? -1, first.LogEndOffset).CompareTo(
            (second.LeaderEpochs.Latest ?? -1, second.LogEndOffset));
        var isFirst = order > 0 || (order == 0 && random.Next(2) == 0);
        var (winner, loser) = isFirst ? (directory, other) : (other, directory);
        Assert.True(
            LogCopy.IsPartOf(loser.Logs[Orders], winner.Logs[Orders]),
            $"{first.LogEndOffset} and {second.LogEndOffset}");
        winner.Logs[Orders].AdvanceLogStartOffset(loser.Logs[Orders].LogStartOffset);
        winner.WriteCheckpoints();
        loser.DeleteLog(Orders);
        return (winner, loser);
    }

    /// <summary>Skips the batches that end before <paramref name="offset"/>.</summary>
    private static byte[] GetBatchesFrom(byte[] batches, long offset)
    {
        var at = 0;
        while (at < batches.Length
            && RecordBatchHeader.TryRead(batches.AsSpan(at), out var header) == ErrorCode.None
            && header.NextOffset <= offset)
        {
            at += header.SizeInBytes;
        }

        return batches[at..];
    }

    private static string Describe(byte[] batches) =>
        string.Join(' ', LogFixture.Headers(batches).Select(header => $"{header.BaseOffset}@{header.LeaderEpoch}"));

    private static void Append(Log log, int epoch, int batches)
    {
        for (var batch = 0; batch < batches; batch++)
        {
            Assert.Equal(ErrorCode.None, log.Append(Batches.Plain(), epoch).Error);
        }
    }

    private static void FinishCopyAndAssertEqual(Log source, Log copy)
    {
        new LogCopy(source, copy).Finish(BytesPerStep);
        AssertEqual(source, copy);
    }

    private static void AssertEqual(Log expected, Log actual)
    {
        Assert.Equal((expected.LogStartOffset, expected.LogEndOffset), (actual.LogStartOffset, actual.LogEndOffset));
        Assert.Equal(LogFixture.ReadAll(expected), LogFixture.ReadAll(actual));
        Assert.Equal(expected.LeaderEpochs.Starts.AsEnumerable(), actual.LeaderEpochs.Starts);
    }

    private LogDirectory Open(string path)
    {
        var environment = new LogEnvironment(_disk, _time, new Random(1), this);
        Assert.True(
            LogDirectory.TryOpen(Path.GetFullPath(path), Cluster, 1, environment, out var directory, out var problem),
            problem);
        directory!.LoadLogs(_ => Settings, 1);
        return directory;
    }
}
