using Microsoft.Extensions.Logging.Abstractions;
using Milena.Model;
using Milena.Storage;
using Milena.Support;
using Milena.Tier;

namespace Milena.Broker.Tests.Storage.Tiering;

public sealed class DamagedSegmentTests
{
    /// <summary>
    /// Followers delete a segment once it counts as copied, and they may have the only intact copies.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_segment_that_is_damaged_on_the_leaders_disk_does_not_count_as_copied(int batch)
    {
        var fixture = new LogFixture(
            new LogSettings { RemoteStorageEnable = true, SegmentBytes = 600, IndexIntervalBytes = 100 });
        for (var i = 0; i < 10; i++)
        {
            fixture.Append(Batches.Plain(5, 10, fixture.Time.NowMs));
        }

        var position = (batch * Batches.Plain(5).Length) + RecordBatchHeader.Size + 5;
        fixture.Disk.CorruptByte(LogFiles.Path(LogFixture.Folder, 0, LogFiles.LogSuffix), position);
        var store = new FaultyStore(fixture.Random);
        var cache = new TierCache(1 << 20, TimeProvider.System, NullLogger.Instance);
        var tier = await TieredPartition.OpenAsync(
            new TierContext(store, cache, fixture.Time, NullLogger.Instance), Guid.NewGuid(), 0, 0, fixture.Log,
            () => { }, CancellationToken.None);
        Assert.False(await tier.CopyNextAsync(fixture.Log, fixture.Log.LogEndOffset, CancellationToken.None));
        Assert.True(fixture.Log.Repair.IsNeeded);
        Assert.Equal(0, tier.CopiedTo);
        Assert.Empty(store.Objects);
    }
}
