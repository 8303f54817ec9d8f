using Microsoft.Extensions.Logging.Abstractions;
using Milena.Broker.Tests.Storage.Tiering;
using Milena.Model;
using Milena.Storage;
using Milena.Support;
using Milena.Tier;

namespace Milena.Broker.Tests.Storage;

/// <summary>Retention counts from the later of a record's timestamp and its arrival.</summary>
public sealed class ArrivalRetentionTests
{
    private const long HourMs = TimeSpan.MillisecondsPerHour;
    private const long DayMs = TimeSpan.MillisecondsPerDay;
    private const long RetentionMs = 7 * DayMs;
    private const long YearMs = 365 * DayMs;

    private static readonly LogSettings Small = new() { SegmentBytes = 400, FileDeleteDelayMs = 0 };

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, TestProfile.IsNightly ? 2000 : 20)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Records_stay_for_the_retention_after_their_arrival_and_no_copy_begins_it_again(int seed)
    {
        var random = new Random(seed);
        var settings = Small with { CleanupPolicy = CleanupPolicies.Compact | CleanupPolicies.Delete };
        var compacted = new CompactedLog(settings, seed);
        var fixture = compacted.Fixture;
        fixture.Disk.ForgetsNames = false;
        fixture.Settings = settings;
        fixture.Log.UpdateSettings(settings);
        var arrivalsMs = new List<long>();
        for (var step = 0; step < 100; step++)
        {
            fixture.Time.AdvanceMs(random.NextInt64(12 * HourMs));
            switch (random.Next(9))
            {
                case < 5:
                    var ageMs = random.Next(3) == 0 ? 0 : random.NextInt64(YearMs);
                    var batch = CreateKeyedBatch(key: random.Next(4), fixture.Time.NowMs - ageMs);
                    Assert.Equal(ErrorCode.None, fixture.Append(batch).Error);
                    arrivalsMs.Add(fixture.Time.NowMs);
                    break;
                case 5:
                    fixture.Log.Flush();
                    fixture.CrashAndReopen();
                    break;
                default:
                    RewriteFiles(compacted, random);
                    break;
            }

            // A copy may start later than its source, after records that compaction has removed.
            var formerStart = (int)fixture.Log.LogStartOffset;
            fixture.Log.DeleteExpiredSegments(fixture.Log.LogEndOffset);
            var deleted = arrivalsMs[formerStart..(int)fixture.Log.LogStartOffset];
            Assert.All(deleted, arrivalMs => Assert.True(fixture.Time.NowMs - arrivalMs > RetentionMs));
        }

        for (var day = 0; day < 7; day++)
        {
            fixture.Time.AdvanceMs(DayMs + 1);
            RewriteFiles(compacted, random);
        }

        fixture.Log.DeleteExpiredSegments(fixture.Log.LogEndOffset);
        Assert.Equal(arrivalsMs.Count, fixture.Log.LogStartOffset);
    }

    [Fact]
    public void A_topic_can_count_only_from_timestamps()
    {
        var fixture = new LogFixture(new LogSettings { RetentionByTimestamp = true });
        fixture.Append(Batches.Plain(timestampMs: fixture.Time.NowMs - YearMs));

        Assert.Equal(1, fixture.Log.DeleteExpiredSegments(highWatermark: 1));
    }

    [Fact]
    public void A_trickle_of_records_with_one_old_timestamp_does_not_keep_a_segment_for_ever()
    {
        var fixture = new LogFixture();
        for (var day = 0; day < 100; day++)
        {
            fixture.Append(Batches.Plain(timestampMs: 0));
            fixture.Log.DeleteExpiredSegments(fixture.Log.LogEndOffset);
            fixture.Time.AdvanceMs(DayMs);
        }

        // Records stay for retention.ms, and for at most segment.ms more.
        Assert.InRange(fixture.Log.LogEndOffset - fixture.Log.LogStartOffset, 8, 16);
    }

    [Fact]
    public async Task A_later_leader_expires_tiered_records_by_their_arrival()
    {
        var fixture = new LogFixture(Small with { RemoteStorageEnable = true, LocalRetentionMs = HourMs });
        var store = new FaultyStore(fixture.Random);
        using var cache = new TierCache(1 << 20, TimeProvider.System, NullLogger.Instance);
        var context = new TierContext(store, cache, fixture.Time, NullLogger.Instance);
        var timestampMs = fixture.Time.NowMs - YearMs;
        fixture.Append(Batches.Plain(timestampMs: timestampMs));
        fixture.Time.AdvanceMs(DayMs);
        var first = await OpenTierAsync(leaderEpoch: 0);
        fixture.Log.DeleteExpiredSegments(first.CopiedTo);
        Assert.True(await first.CopyNextAsync(fixture.Log, stableOffset: 1, CancellationToken.None));
        Assert.Equal(1, fixture.Log.DeleteExpiredSegments(first.CopiedTo));
        await first.ExpireAsync(fixture.Log, CancellationToken.None);

        fixture.Time.AdvanceMs(RetentionMs - DayMs);
        var second = await OpenTierAsync(leaderEpoch: 1);
        await second.ExpireAsync(fixture.Log, CancellationToken.None);
        Assert.Equal(0, second.StartOffset(localStart: 1));
        Assert.Equal(timestampMs, second.LatestTimestamp(localStart: 1));

        fixture.Time.AdvanceMs(1);
        await second.ExpireAsync(fixture.Log, CancellationToken.None);
        Assert.EndsWith(".start", Assert.Single(store.Objects.Keys), StringComparison.Ordinal);

        Task<TieredPartition> OpenTierAsync(int leaderEpoch) => TieredPartition.OpenAsync(
            context, Guid.Empty, partition: 0, leaderEpoch, fixture.Log, () => { }, CancellationToken.None);
    }

    private static byte[] CreateKeyedBatch(int key, long timestampMs)
    {
        using var builder = new RecordBatchBuilder();
        builder.Add(timestampMs, [(byte)key], [1, 2, 3]);
        return builder.Build();
    }

    private static void RewriteFiles(CompactedLog compacted, Random random)
    {
        switch (random.Next(3))
        {
            case 0:
                compacted.Clean();
                break;
            case 1:
                compacted.Fixture.Reopen();
                break;
            default:
                ReplaceWithCopy(compacted.Fixture);
                break;
        }
    }

    /// <summary>As a move to another directory does.</summary>
    private static void ReplaceWithCopy(LogFixture fixture)
    {
        var folder = Path.GetFullPath("/other/orders-0");
        var source = fixture.Log;
        var copy = Log.Open(folder, fixture.Settings, fixture.Environment, new LogRecovery(CleanShutdown: true));
        new LogCopy(source, copy).Finish(maxBytes: 200);
        copy.Close();
        source.Close();
        fixture.Disk.DeleteFolder(LogFixture.Folder);
        fixture.Disk.MoveFolder(folder, LogFixture.Folder);
        fixture.Replace(fixture.Open(cleanShutdown: true, logStartOffset: source.LogStartOffset));
    }
}
