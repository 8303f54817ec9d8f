using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

[Trait("Set", "Full")]
public sealed class PageCacheEvictionTests
{
    private const int MiB = 1 << 20;

    // The evicted byte ranges, as positions from the start of the log.
    private readonly List<(long From, long To)> _evicted = [];
    private long _minCachedBytes = long.MaxValue;

    [Fact]
    public void A_follower_keeps_only_its_newest_records_in_the_page_cache()
    {
        var log = OpenFollowerLog(cachedBytes: 10 * MiB, new LogSettings { SegmentBytes = 15 * MiB });
        var appended = Append(log, batches: 60);
        Assert.True(log.SegmentCount > 3);
        Assert.True(_minCachedBytes >= 10 * MiB, $"Only {_minCachedBytes} bytes stayed.");
        // Eviction runs in steps, so the cache can exceed its target by the size of one step.
        Assert.InRange(appended - GetEvictedPrefixLength(), 10 * MiB, 19 * MiB);
    }

    [Fact]
    public void Nothing_is_evicted_while_the_follower_is_being_read()
    {
        var log = OpenFollowerLog(cachedBytes: 0, new LogSettings());
        for (var i = 0; i < 50; i++)
        {
            log.Read(0, long.MaxValue, 1000, atLeastOneBatch: false, out _)?.Dispose();
            Append(log, batches: 1);
        }
        Assert.Empty(_evicted);
        Append(log, batches: 20);
        Assert.NotEmpty(_evicted);
    }

    [Theory]
    [InlineData(LogSettings.Unlimited, CleanupPolicies.Delete)]
    [InlineData(0, CleanupPolicies.Compact)]
    [InlineData(0, CleanupPolicies.Compact | CleanupPolicies.Delete)]
    public void Nothing_is_evicted_for_a_compacted_topic_or_without_a_cache_limit(
        long cachedBytes, CleanupPolicies policy)
    {
        Append(OpenFollowerLog(cachedBytes, new LogSettings { CleanupPolicy = policy }), batches: 50);
        Assert.Empty(_evicted);
    }

    [Fact]
    public void Eviction_does_not_change_the_content_of_a_real_file()
    {
        var path = Path.GetTempFileName();
        var bytes = new byte[3 * MiB];
        new Random(1).NextBytes(bytes);
        using (var file = PhysicalDisk.Instance.Open(path, FileOpenMode.ReadWrite))
        {
            file.Write(0, bytes);
            file.Evict(MiB, MiB);
            file.Sync();
            file.Evict(0, bytes.Length);
        }
        Assert.Equal(bytes, File.ReadAllBytes(path));
        File.Delete(path);
    }

    private Log OpenFollowerLog(long cachedBytes, LogSettings settings)
    {
        var fixture = new LogFixture();
        var log = Log.Open(
            Path.GetFullPath("/data/followed-0"),
            settings,
            fixture.Environment with { CachedBytes = cachedBytes },
            new LogRecovery(true, 0, 0));
        fixture.Disk.Evicted = (path, position, length) =>
        {
            // All batches are of one size, with one record each.
            var start = long.Parse(Path.GetFileNameWithoutExtension(path)) * (log.SizeInBytes / log.LogEndOffset);
            _evicted.Add((start + position, start + position + length));
            _minCachedBytes = Math.Min(_minCachedBytes, log.SizeInBytes - _evicted[^1].To);
        };
        return log;
    }

    /// <summary>Returns the position of the first byte that was never evicted.</summary>
    private long GetEvictedPrefixLength() =>
        _evicted.Order().Aggregate(0L, (end, entry) => entry.From <= end ? Math.Max(end, entry.To) : end);

    private static long Append(Log log, int batches)
    {
        for (var i = 0; i < batches; i++)
        {
            var batch = Batches.Plain(valueBytes: MiB);
            RecordBatchHeader.SetBaseOffset(batch, log.LogEndOffset);
            Assert.Equal(ErrorCode.None, log.AppendAsFollower(batch).Error);
            log.EvictReplicatedBytes(batch.Length);
        }
        return log.SizeInBytes;
    }
}
