using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>
/// A batch's CRC does not cover its leader epoch. A corrupted epoch must be detected even when the list of leader
/// epochs was rebuilt from the batches.
/// </summary>
public sealed class LeaderEpochRebuildTests
{
    [Theory]
    [InlineData(new[] { 0, 0, 0, 1 }, 0, 64, false)]
    [InlineData(new[] { 0, 0, 0, 1 }, 0, 64, true)]
    [InlineData(new[] { 0, 1, 1, 1 }, 0, 64, false)]
    [InlineData(new[] { 5, 5, 6, 6 }, 1, 1, false)]
    public void A_corrupted_epoch_at_the_start_of_the_log_marks_only_its_batch_as_damaged(
        int[] epochs, int damaged, int changedTo, bool losesList)
    {
        var fixture = new LogFixture();
        foreach (var epoch in epochs)
        {
            fixture.Append(Batches.Plain(), epoch);
        }

        // Recovery checks the batches of the last segment only.
        fixture.Log.Roll();
        fixture.Append(Batches.Plain(), epochs[^1]);
        var starts = fixture.Log.LeaderEpochs.Starts;
        var endOffset = fixture.Log.Flush();
        fixture.Log.Dispose();
        var path = LogFiles.Path(LogFixture.Folder, 0, LogFiles.LogSuffix);
        var content = fixture.Disk.Content(path);
        RecordBatchHeader.SetLeaderEpoch(content.AsSpan(damaged * Batches.Plain().Length), changedTo);
        fixture.Disk.SetContent(path, content);
        if (losesList)
        {
            fixture.Disk.DeleteFile(Path.Combine(LogFixture.Folder, LogFiles.LeaderEpochs));
        }

        var recovery = new LogRecovery(CleanShutdown: false, RecoveryPoint: endOffset) { IsReplica = true };
        using var log = Log.Open(LogFixture.Folder, fixture.Settings, fixture.Environment, recovery);
        log.DamageDetector.Scrub(new CleanerThrottle(fixture.Time, () => double.MaxValue, CancellationToken.None));

        Assert.True(log.Repair.HasRebuiltEpochs);
        Assert.Equal(starts.ToList(), log.LeaderEpochs.Starts.ToList());
        var range = Assert.Single(log.Repair.Damage);
        Assert.Equal((damaged, damaged + 1L), (range.From, range.To));
    }
}
