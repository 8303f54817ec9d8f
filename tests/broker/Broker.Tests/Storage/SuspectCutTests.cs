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

    [Theory]
    [InlineData(5, null, false)]
    [InlineData(6, null, true)]
    [InlineData(1, false, false)]
    [InlineData(1, true, true)]
    public void A_zeroed_sector_is_a_loss_if_later_batches_prove_an_acknowledgement(
        int laterBatches, bool? commits, bool isLoss)
    {
        var fixture = new LogFixture(new LogSettings { FlushMessages = 1 }, seed: 1);
        fixture.Append(LogFixture.CreateBatchWithoutZeros(valueBytes: 2000));
        for (var sequence = 0; sequence < laterBatches; sequence++)
        {
            fixture.Append(Batches.Idempotent(7, 0, sequence, transactional: commits is not null));
        }

        if (commits is { } commit)
        {
            fixture.Log.Append(Batches.Marker(7, 0, commit), 0, AppendOrigin.Coordinator);
        }

        fixture.Log.Flush();
        CutPower(fixture);
        using (var file = fixture.Disk.Open(Segment, FileOpenMode.Existing))
        {
            file.Write(512, new byte[512]);
        }

        using var log = Recover(fixture);

        Assert.True(log.Recovery.HasCutLaterBatches);
        Assert.Equal(isLoss, log.Recovery.SuspectCut is { Offset: 0 });
    }

    [Theory]
    [InlineData(0, 3)]
    [InlineData(2, 2)]
    public void A_changed_batch_on_a_full_disk_stops_no_start_and_costs_no_intact_batch(int badBatch, int endOffset)
    {
        var fixture = new LogFixture(new LogSettings { FlushMessages = 1 }, seed: 1);
        for (var i = 0; i < 3; i++)
        {
            fixture.Append(LogFixture.CreateBatchWithoutZeros(valueBytes: 50_000));
        }

        var batchBytes = fixture.Log.SizeInBytes / 3;
        fixture.Log.Flush();
        CutPower(fixture);
        fixture.Disk.CorruptByte(Segment, (badBatch * batchBytes) + 100);
        fixture.Disk.CapacityBytes = fixture.Disk.UsedBytes + 10_000;

        using var log = Recover(fixture);

        Assert.Equal(endOffset, log.LogEndOffset);
        Assert.Equal(badBatch, log.Recovery.SuspectCut?.Offset ?? Assert.Single(log.Repair.Damage).From);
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
