using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>Recovery tells torn, unacknowledged writes from synced batches that have changed.</summary>
public sealed class SuspectCutTests
{
    private static readonly string Segment = LogFiles.Path(LogFixture.Folder, 0, LogFiles.LogSuffix);

    private static int SeedCount => TestProfile.IsNightly ? 5000 : 200;

    [Fact]
    public void A_power_cut_during_unacknowledged_writes_is_no_loss()
    {
        var cutCount = 0;
        for (var seed = 0; seed < SeedCount; seed++)
        {
            var fixture = CreateSyncedLog(seed);
            var acknowledgedEnd = fixture.Log.LogEndOffset;
            AppendSome(fixture);
            CutPower(fixture);

            using var log = Recover(fixture);

            Assert.True(log.LogEndOffset >= acknowledgedEnd, $"seed {seed} ends at {log.LogEndOffset}");
            Assert.True(log.Recovery.SuspectCut is null, $"seed {seed} reports {log.Recovery.SuspectCut}");
            cutCount += log.Recovery.BytesCut > 0 ? 1 : 0;
        }

        Assert.InRange(cutCount, SeedCount / 10, SeedCount);
    }

    /// <remarks>A few changed batches look torn, such as one whose last sector holds only its final zero.</remarks>
    [Fact]
    public void A_changed_last_batch_is_reported_and_saved()
    {
        var reportCount = 0;
        for (var seed = 0; seed < SeedCount; seed++)
        {
            var fixture = CreateSyncedLog(seed);
            var lastOffset = fixture.Log.LogEndOffset;
            var batch = CreateBatch(fixture.Random);
            var position = (int)fixture.Log.SizeInBytes;
            fixture.Append(batch);
            fixture.Log.Flush();
            CutPower(fixture);
            fixture.Disk.CorruptByte(Segment, position + fixture.Random.Next(RecordBatchHeader.Size, batch.Length));

            using var log = Recover(fixture);

            var isSaved = fixture.Disk.FileExists(
                LogFiles.Path(LogFixture.Folder, lastOffset, LogFiles.LogSuffix + LogFiles.DamagedSuffix));
            reportCount += isSaved && log.Recovery.SuspectCut?.Offset == lastOffset ? 1 : 0;
        }

        Assert.InRange(reportCount, SeedCount * 95 / 100, SeedCount);
    }

    private static LogFixture CreateSyncedLog(int seed)
    {
        var fixture = new LogFixture(new LogSettings { FlushMessages = 1 }, seed);
        for (var syncs = fixture.Random.Next(1, 12); syncs > 0; syncs--)
        {
            AppendSome(fixture);
            fixture.Log.Flush();
        }

        return fixture;
    }

    private static void AppendSome(LogFixture fixture)
    {
        for (var count = fixture.Random.Next(1, 6); count > 0; count--)
        {
            fixture.Append(CreateBatch(fixture.Random));
        }
    }

    private static byte[] CreateBatch(Random random) => Batches.Plain(records: random.Next(1, 60));

    private static void CutPower(LogFixture fixture)
    {
        fixture.Log.Dispose();
        fixture.Disk.Crash(fixture.Random);
    }

    /// <summary>Recovers without checkpoints, as within seconds of the first record.</summary>
    private static Log Recover(LogFixture fixture)
    {
        var recovery = new LogRecovery(CleanShutdown: false, RecoveryPoint: 0, LogStartOffset: 0) { IsReplica = true };
        return Log.Open(LogFixture.Folder, fixture.Settings, fixture.Environment, recovery);
    }
}
