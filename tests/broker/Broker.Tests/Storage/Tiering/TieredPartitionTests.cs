using Microsoft.Extensions.Logging.Abstractions;
using Milena.Model;
using Milena.Storage;
using Milena.Support;
using Milena.Tier;

namespace Milena.Broker.Tests.Storage.Tiering;

/// <summary>
/// A tiered log, which keeps only its newest segments on disk, must return the same records as a fully local log.
/// </summary>
[Trait("Set", "Full")]
public sealed class TieredPartitionTests
{
    private static readonly Guid Topic = Guid.NewGuid();

    private static readonly LogSettings Settings = new()
    {
        RemoteStorageEnable = true,
        SegmentBytes = 600,
        IndexIntervalBytes = 100,
        LocalRetentionMs = 50,
        RetentionMs = LogSettings.Unlimited,
        FileDeleteDelayMs = 0,
    };

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, TestProfile.IsNightly ? 2000 : 30)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Every_record_is_read_back_after_leader_changes_and_store_faults(int seed)
    {
        var random = new Random(seed);
        var fixture = new LogFixture(Settings, seed);
        var store = new FaultyStore(random);
        // The batches that a log without tiered storage would hold, by base offset.
        var expectedBatches = new SortedDictionary<long, byte[]>();
        var epoch = 0;
        fixture.Log.AssignLeaderEpoch(epoch);
        TieredPartition? tier = null;
        for (var step = 0; step < 150; step++)
        {
            // Alternate between 30 steps with faults and 30 steps without.
            store.Faults = step / 30 % 2 == 0 ? 3 : 0;
            switch (random.Next(12))
            {
                case < 5:
                    var batch = Batches.Plain(random.Next(1, 5), random.Next(1, 100), fixture.Time.NowMs);
                    var appended = fixture.Append(batch, epoch);
                    Assert.Equal(ErrorCode.None, appended.Error);
                    expectedBatches[appended.BaseOffset] = LogFixture.ReadAll(fixture.Log, appended.BaseOffset);
                    fixture.Time.AdvanceMs(10);
                    break;
                case < 9:
                    await CopyAsync();
                    break;
                case 9:
                    // A leader deletes local segments only after opening the store, and only those already copied.
                    fixture.Log.DeleteExpiredSegments(Math.Min(fixture.Log.RecoveryPoint, tier?.CopiedTo ?? 0));
                    break;
                case 10:
                    fixture.CrashAndReopen();
                    ChangeLeader();
                    break;
                default:
                    // An unclean election: the next leader lacks some of what was committed and copied.
                    if (random.Next(3) == 0)
                    {
                        fixture.Log.TruncateTo(
                            random.NextInt64(fixture.Log.LogStartOffset, fixture.Log.LogEndOffset + 1));
                    }

                    fixture.Log.Flush();
                    ChangeLeader();
                    break;
            }
        }

        store.Faults = 0;
        Assert.Equal(
            expectedBatches.Values.SelectMany(bytes => bytes),
            await ReadAllAsync(fixture.Log, await OpenAsync(store, fixture, epoch)));

        void ChangeLeader()
        {
            foreach (var lost in expectedBatches.Keys.Where(offset => offset >= fixture.Log.LogEndOffset).ToList())
            {
                expectedBatches.Remove(lost);
            }

            tier = null;
            fixture.Log.AssignLeaderEpoch(++epoch);
        }

        async Task CopyAsync()
        {
            fixture.Log.Flush();
            try
            {
                tier ??= await OpenAsync(store, fixture, epoch);
                Assert.Null(tier.ConflictOffset);
                while (await tier.CopyNextAsync(fixture.Log, fixture.Log.RecoveryPoint, CancellationToken.None))
                {
                    ;
                }

                await tier.ExpireAsync(fixture.Log, CancellationToken.None);
            }
            catch (Exception e) when (store.Faults > 0 && e is IOException or TimeoutException or InvalidDataException)
            {
                // An injected fault. A later step resumes copying, possibly under another leader.
            }
        }
    }

    [Fact]
    public async Task Aborted_transactions_and_timestamps_are_found_in_the_store()
    {
        var fixture = new LogFixture(Settings);
        fixture.Append(Batches.Plain(3, timestampMs: fixture.Time.NowMs));
        fixture.Append(
            Batches.Idempotent(7, 0, 0, records: 2, transactional: true, timestampMs: fixture.Time.NowMs + 100));
        fixture.Append(
            Batches.Marker(7, 0, commit: false, timestampMs: fixture.Time.NowMs + 100),
            origin: AppendOrigin.Coordinator);
        fixture.Append(Batches.Plain(1, timestampMs: fixture.Time.NowMs + 200));
        var tier = await MoveAllAsync(fixture, new FaultyStore(fixture.Random));
        var found = await ReadAsync(tier, 0, fixture.Log.LogStartOffset);
        Assert.Equal((7, 3), (Assert.Single(found.Aborted).ProducerId, found.Aborted[0].FirstOffset));
        Assert.Empty((await ReadAsync(tier, 6, fixture.Log.LogStartOffset)).Aborted);
        var late = await tier.FindByTimestampAsync(
            fixture.Time.NowMs - Day + 101, fixture.Log.LogStartOffset, CancellationToken.None);
        Assert.Equal(4, late.Offset);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task The_largest_timestamp_is_that_of_a_record_which_is_not_deleted(int seed)
    {
        var random = new Random(seed);
        var fixture = new LogFixture(Settings, seed);
        var timestamps = new List<long>();
        while (timestamps.Count < 40)
        {
            using var batch = new RecordBatchBuilder();
            for (var left = random.Next(1, 6); left > 0; left--)
            {
                timestamps.Add(fixture.Time.NowMs - random.Next(30) - timestamps.Count);
                batch.Add(timestamps[^1], [1], new byte[30]);
            }

            fixture.Append(batch.Build());
        }

        var store = new FaultyStore(random);
        await MoveAllAsync(fixture, store);
        var start = random.Next(timestamps.Count);
        store.Objects[new TierStart(start, LeaderEpoch: 0).Name(TierObject.FolderOf(Topic, 0))] = [0];
        var tier = await OpenAsync(store, fixture, epoch: 1);

        var found = await tier.FindLatestAsync(minTimestampMs: 0, timestamps.Count, CancellationToken.None);

        var largest = timestamps.Skip(start).Max();
        Assert.Equal((largest, timestamps.IndexOf(largest, start)), (found.TimestampMs, (int)found.Offset));
        Assert.False((await tier.FindLatestAsync(largest + 1, timestamps.Count, CancellationToken.None)).IsFound);
    }

    [Fact]
    public async Task A_copy_brings_back_no_record_below_a_start_mark()
    {
        var fixture = new LogFixture(Settings);
        var store = new FaultyStore(fixture.Random);
        fixture.Append(Batches.Plain(5, 10, fixture.Time.NowMs));
        store.Objects[new TierStart(3, LeaderEpoch: 0).Name(TierObject.FolderOf(Topic, 0))] = [0];

        var tier = await MoveAllAsync(fixture, store);

        Assert.Equal(3, tier.StartOffset(localStart: 5));
    }

    [Fact]
    public async Task An_object_without_an_arrival_mark_expires_by_the_time_at_which_it_was_written()
    {
        var fixture = new LogFixture(Settings with { RetentionMs = 3 * Day });
        var store = new FaultyStore(fixture.Random);
        fixture.Append(Batches.Plain(5, 10, fixture.Time.NowMs - (100 * Day)));
        await MoveAllAsync(fixture, store);
        store.Objects.TryRemove(store.Objects.Single(pair => pair.Key.EndsWith(".arrival", StringComparison.Ordinal)));
        store.Written = fixture.Time.GetUtcNow();
        var tier = await OpenAsync(store, fixture, epoch: 1);

        fixture.Time.AdvanceMs(3 * Day);
        await tier.ExpireAsync(fixture.Log, CancellationToken.None);
        Assert.Equal(0, tier.StartOffset(localStart: 5));

        fixture.Time.AdvanceMs(1);
        await tier.ExpireAsync(fixture.Log, CancellationToken.None);
        Assert.Equal(5, tier.StartOffset(localStart: 5));
    }

    [Fact]
    public async Task Expired_objects_are_deleted_from_the_store()
    {
        var fixture = new LogFixture(Settings with { RetentionMs = 3 * Day });
        var store = new FaultyStore(fixture.Random);
        for (var i = 0; i < 10; i++)
        {
            fixture.Append(Batches.Plain(5, 10, fixture.Time.NowMs));
        }

        var tier = await MoveAllAsync(fixture, store);
        Assert.Equal(0, tier.StartOffset(fixture.Log.LogStartOffset));
        await tier.ExpireAsync(fixture.Log, CancellationToken.None);
        Assert.NotEmpty(store.Objects);
        fixture.Time.AdvanceMs((2 * Day) + 10);
        await tier.ExpireAsync(fixture.Log, CancellationToken.None);

        // A partition that loses its disks continues at this mark.
        var endMark = new TierStart(50, tier.LeaderEpoch);
        Assert.Equal(endMark.Name(TierObject.FolderOf(Topic, 0)), Assert.Single(store.Objects.Keys));
        Assert.Equal(50, tier.StartOffset(fixture.Log.LogStartOffset));
        Assert.Null(tier.Read(49, 50, 1000, atLeastOneBatch: true));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(17)]
    [InlineData(50)]
    public async Task A_start_marker_deletes_exactly_the_records_below_it_for_all_later_leaders(int offset)
    {
        var fixture = new LogFixture(Settings);
        var store = new FaultyStore(fixture.Random);
        for (var i = 0; i < 10; i++)
        {
            fixture.Append(Batches.Plain(5, 40, fixture.Time.NowMs));
        }

        var firstLeader = await MoveAllAsync(fixture, store);
        TierStart[] marks = [new(2, firstLeader.LeaderEpoch), new(offset, firstLeader.LeaderEpoch)];
        foreach (var mark in marks)
        {
            store.Objects[mark.Name(TierObject.FolderOf(Topic, 0))] = [0];
        }

        await (await OpenAsync(store, fixture, firstLeader.LeaderEpoch + 1))
            .ExpireAsync(fixture.Log, CancellationToken.None);
        // One marker remains, plus the records, the index and the arrival mark of each remaining part.
        Assert.Equal(1 + (3 * firstLeader.Map.Parts.Count(part => part.To > offset)), store.Objects.Count);
        var tier = await OpenAsync(store, fixture, firstLeader.LeaderEpoch + 2);
        Assert.Equal(offset, tier.StartOffset(50));
        Assert.Null(tier.Read(offset - 1, 50, 1000, atLeastOneBatch: true));
        for (var at = offset; at < 50; at++)
        {
            Assert.False((await ReadAsync(tier, at, 50)).Records.IsEmpty);
        }
    }

    [Fact]
    public async Task An_unfinished_object_is_kept_until_the_log_start_offset_passes_all_its_records()
    {
        var fixture = new LogFixture(Settings);
        var store = new FaultyStore(fixture.Random);
        fixture.Append(Batches.Plain(5, 10, fixture.Time.NowMs));
        store.Objects[new TierObject(0, 5, 0, 0, fixture.Time.NowMs, 1).RecordsName(TierObject.FolderOf(Topic, 0))] =
        [
            0,
        ];
        var tier = await OpenAsync(store, fixture, 0);
        fixture.Log.AdvanceLogStartOffset(3);
        await tier.ExpireAsync(fixture.Log, CancellationToken.None);
        Assert.Single(store.Objects);
        fixture.Log.AdvanceLogStartOffset(5);
        await tier.ExpireAsync(fixture.Log, CancellationToken.None);
        Assert.Empty(store.Objects);
    }

    [Fact]
    public void A_start_marker_does_not_delete_records_that_reuse_offsets_after_an_unclean_election()
    {
        var map = TierMap.Of([new(0, 100, 1, 1, 0, 1), new(40, 90, 2, 2, 0, 1)], new TierStart(80, LeaderEpoch: 1));
        Assert.Equal((40, 2), (map.FindContiguousStartOffset(90), map.Find(60)!.Value.Object.LeaderEpoch));
    }

    [Fact]
    public async Task With_copying_disabled_local_records_stay_for_the_full_retention_and_expire_after_remote_ones()
    {
        var fixture = new LogFixture(Settings with { RetentionMs = 3 * Day });
        var log = fixture.Log;
        var store = new FaultyStore(fixture.Random);
        fixture.Append(Batches.Plain(5, 10, fixture.Time.NowMs));
        var tier = await MoveAllAsync(fixture, store);
        log.UpdateSettings(log.Settings with { RemoteLogCopyDisable = true });
        for (var i = 0; i < 5; i++)
        {
            fixture.Append(Batches.Plain(1, 400, fixture.Time.NowMs));
        }

        Assert.False(await tier.CopyNextAsync(log, log.LogEndOffset, CancellationToken.None));
        Assert.Equal(5, tier.GetDeletableEndOffset(log));

        fixture.Time.AdvanceMs((2 * Day) + 10);
        await tier.ExpireAsync(log, CancellationToken.None);
        Assert.EndsWith(".start", Assert.Single(store.Objects.Keys), StringComparison.Ordinal);
        Assert.Equal(0, log.DeleteExpiredSegments(tier.GetDeletableEndOffset(log)));
        fixture.Time.AdvanceMs(Day);
        log.DeleteExpiredSegments(tier.GetDeletableEndOffset(log));
        Assert.Equal(10, log.LogStartOffset);
    }

    [Fact]
    public async Task Size_retention_also_applies_to_the_store()
    {
        var fixture = new LogFixture(Settings with { RetentionBytes = 3000 });
        var store = new FaultyStore(fixture.Random);
        for (var i = 0; i < 20; i++)
        {
            fixture.Append(Batches.Plain(1, 400, fixture.Time.NowMs));
        }

        var tier = await MoveAllAsync(fixture, store);
        await tier.ExpireAsync(fixture.Log, CancellationToken.None);
        Assert.InRange(
            store.Objects.Where(pair => pair.Key.EndsWith(".log", StringComparison.Ordinal))
                .Sum(pair => pair.Value.Length),
            3000,
            3600);
    }

    /// <summary>Without time-based retention, nothing else would ever delete the orphaned objects.</summary>
    [Fact]
    public async Task Objects_orphaned_by_an_interrupted_upload_are_deleted_when_their_offsets_expire()
    {
        var fixture = new LogFixture(Settings with { RetentionBytes = 3000 });
        var store = new FaultyStore(fixture.Random);
        for (var i = 0; i < 20; i++)
        {
            fixture.Append(Batches.Plain(1, 400, fixture.Time.NowMs));
        }

        var orphan = new TierObject(0, 1, 0, 0, fixture.Time.NowMs, 100).RecordsName(TierObject.FolderOf(Topic, 0));
        var newer = new TierObject(18, 19, 0, 0, fixture.Time.NowMs, 100).RecordsName(TierObject.FolderOf(Topic, 0));
        store.Objects[orphan] = store.Objects[$"{orphan}.{Guid.NewGuid():N}.part"] = store.Objects[newer] = new byte[100];
        var tier = await MoveAllAsync(fixture, store);
        Assert.True(store.Objects.ContainsKey(orphan));
        await tier.ExpireAsync(fixture.Log, CancellationToken.None);
        Assert.DoesNotContain(store.Objects.Keys, name => name.StartsWith(orphan, StringComparison.Ordinal));
        Assert.True(store.Objects.ContainsKey(newer));
    }

    [Fact]
    public async Task Sequential_reads_fetch_several_chunks_per_request_and_a_damaged_chunk_affects_no_other()
    {
        const int pieces = 11;
        var fixture = new LogFixture(Settings with { SegmentBytes = 20 << 20 }, 1);
        fixture.Log.AssignLeaderEpoch(0);
        for (var i = 0; i < pieces; i++)
        {
            Assert.Equal(ErrorCode.None, fixture.Append(Batches.Plain(1, 600_000, fixture.Time.NowMs), 0).Error);
        }

        var all = LogFixture.ReadAll(fixture.Log, 0);
        var store = new FaultyStore(new Random(1));
        await MoveAllAsync(fixture, store);
        var tier = await OpenAsync(store, fixture, 0, 64 << 20);
        var before = store.Reads;
        Assert.Equal(all, await ReadAllAsync(fixture.Log, tier));
        // One request for the index, two for single pieces, and three for runs of several pieces.
        Assert.Equal(6, store.Reads - before);

        // Flip a bit in piece 5. All other pieces must stay readable.
        var storedBytes = store.Objects.Single(pair => pair.Key.EndsWith(".log", StringComparison.Ordinal)).Value;
        storedBytes[(all.Length / pieces * 5) + 1000] ^= 1;
        tier = await OpenAsync(store, fixture, 0, 64 << 20);
        foreach (var offset in Enumerable.Range(0, pieces).Where(offset => offset != 5))
        {
            var found = await ReadAsync(tier, offset, pieces);
            Assert.True(
                found.Records.Span.SequenceEqual(all.AsSpan(all.Length / pieces * offset, all.Length / pieces)));
        }

        Assert.True(tier.Read(5, pieces, 1, atLeastOneBatch: true)!.Value.Records.IsEmpty);
    }

    private const long Day = 86_400_000;

    /// <summary>Advances the clock by a day, copies all segments to the store and deletes them locally.</summary>
    private static async Task<TieredPartition> MoveAllAsync(LogFixture fixture, FaultyStore store)
    {
        var tier = await OpenAsync(store, fixture, 0);
        fixture.Time.AdvanceMs(Day);
        var end = fixture.Log.LogEndOffset;
        Assert.Equal(0, fixture.Log.DeleteExpiredSegments(tier.CopiedTo));
        while (await tier.CopyNextAsync(fixture.Log, end, CancellationToken.None))
        {
            ;
        }

        fixture.Log.DeleteExpiredSegments(tier.CopiedTo);
        Assert.Equal((end, end), (tier.CopiedTo, fixture.Log.LogStartOffset));
        return tier;
    }

    private static Task<TieredPartition> OpenAsync(
        FaultyStore store, LogFixture fixture, int epoch, int cacheBytes = 1 << 20)
    {
        var cache = new TierCache(cacheBytes, TimeProvider.System, NullLogger.Instance);
        var context = new TierContext(store, cache, fixture.Time, NullLogger.Instance);
        return TieredPartition.OpenAsync(context, Topic, 0, epoch, fixture.Log, () => { }, CancellationToken.None);
    }

    /// <summary>
    /// Reads from the first offset as a consumer does: first from the store, then from the local log.
    /// </summary>
    private static async Task<byte[]> ReadAllAsync(Log log, TieredPartition tier)
    {
        var bytes = new List<byte>();
        var offset = tier.StartOffset(log.LogStartOffset);
        while (offset < log.LogStartOffset)
        {
            var found = await ReadAsync(tier, offset, log.LogStartOffset);
            Assert.False(found.IsBehind, $"Nothing at {offset}.");
            var headers = LogFixture.Headers(found.Records.ToArray());
            bytes.AddRange(found.Records.ToArray());
            offset = headers[^1].NextOffset;
        }

        return [.. bytes, .. LogFixture.ReadAll(log, offset)];
    }

    private static async Task<TierRecords> ReadAsync(TieredPartition tier, long offset, long localStart)
    {
        var began = TimeProvider.System.GetTimestamp();
        while (true)
        {
            var found = tier.Read(offset, localStart, 1, atLeastOneBatch: true)
                ?? throw new InvalidOperationException($"{offset} is not in the store.");
            if (found.IsBehind || !found.Records.IsEmpty)
            {
                return found;
            }

            Assert.True(
                TimeProvider.System.GetElapsedTime(began) < Wait.Timeout,
                $"Not within {Wait.Timeout}: the records at {offset}");
            await Task.Yield();
        }
    }
}
