using Microsoft.Extensions.Logging.Abstractions;
using Milena.Storage;
using Milena.Support;
using Milena.Tier;

namespace Milena.Broker.Tests.Storage.Tiering;

/// <summary>Compares the store with logs that have lost records, or that have another history.</summary>
public sealed class TierComparisonTests
{
    private const int AnyEpoch = int.MinValue;

    private static readonly Guid Topic = Guid.NewGuid();
    private static readonly FailbackCut CutFrom3 = new(LeaderEpoch: 1, Offset: 3, SavedEndOffset: 5);
    private static readonly LogSettings Settings =
        new() { RemoteStorageEnable = true, RetentionMs = LogSettings.Unlimited };

    private readonly FaultyStore _store = new(new Random(1));

    [Fact]
    public async Task The_store_can_replace_a_log_that_is_empty_or_has_its_first_records()
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 5), leaderEpoch: 1);

        Assert.Equal(new TierEnd(5, HoldsLog: true), await FindEndAsync(CreateLog(epoch: 1, batches: 0), AnyEpoch));
        Assert.Equal(new TierEnd(5, HoldsLog: true), await FindEndAsync(CreateLog(epoch: 1, batches: 3), lastEpoch: 1));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task The_store_cannot_replace_a_log_if_it_lacks_one_of_its_records(long missingOffset)
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 5), leaderEpoch: 1);
        await DeleteObjectAsync(missingOffset);

        var log = CreateLog(epoch: 1, batches: 3);
        var tier = await OpenAsync(log, leaderEpoch: 9);
        await tier.CheckFormerTailAsync(log, new LogTail(log.LogEndOffset, LastEpoch: 1), CancellationToken.None);

        Assert.Equal(new TierEnd(5, HoldsLog: false), await FindEndAsync(log, lastEpoch: 1));
        Assert.Equal(missingOffset, tier.ConflictOffset);
    }

    [Theory]
    [InlineData(1, 1, LogSettings.Unlimited, true)]
    [InlineData(4, 1, LogSettings.Unlimited, true)]
    [InlineData(1, LogSettings.Unlimited, 100, true)]
    [InlineData(1, LogSettings.Unlimited, 350, false)]
    [InlineData(1, long.MaxValue, LogSettings.Unlimited, false)]
    [InlineData(4, long.MaxValue, LogSettings.Unlimited, false)]
    public async Task The_store_need_not_have_the_records_that_retention_has_passed(
        int deletedObjects, long retentionMs, long retentionBytes, bool holdsLog)
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 5), leaderEpoch: 1);
        for (var offset = 0; offset < deletedObjects; offset++)
        {
            await DeleteObjectAsync(offset);
        }

        var log = CreateLog(epoch: 1, batches: 3);
        log.UpdateSettings(Settings with { RetentionMs = retentionMs, RetentionBytes = retentionBytes });

        Assert.Equal(new TierEnd(5, holdsLog), await FindEndAsync(log, lastEpoch: 1));
    }

    [Fact]
    public async Task The_store_can_replace_a_log_whose_first_records_have_exceeded_the_size_limit()
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 5), leaderEpoch: 1);
        var current = CreateLog(epoch: 1, batches: 6);
        var settings = Settings with { RetentionBytes = current.BytesBetween(1, 6) };
        current.UpdateSettings(settings);
        var tier = await OpenAsync(current, leaderEpoch: 1);
        await tier.ExpireAsync(current, CancellationToken.None);
        Assert.Equal(1, tier.Map.Parts[0].From);

        var oldCopy = CreateLog(epoch: 1, batches: 3);
        oldCopy.UpdateSettings(settings);

        Assert.Equal(new TierEnd(5, HoldsLog: true), await FindEndAsync(oldCopy, lastEpoch: 1));
    }

    [Fact]
    public async Task An_old_timestamp_of_the_last_record_does_not_expire_the_records_before_it()
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 3, startOffset: 2), leaderEpoch: 1);
        var fixture = new LogFixture(Settings with { RetentionMs = 3_600_000 });
        fixture.Append(Batches.Plain(timestampMs: TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds()), 1);
        fixture.Append(Batches.Plain(), 1);

        Assert.Equal(2, fixture.Log.LogEndOffset);
        Assert.Equal(new TierEnd(5, HoldsLog: false), await FindEndAsync(fixture.Log, lastEpoch: 1));
    }

    [Fact]
    public async Task Records_that_an_unclean_election_has_given_up_do_not_continue_a_log()
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 5), leaderEpoch: 1);
        var successor = CreateLog(epoch: 2, batches: 2, valueBytes: 20);
        Assert.Equal(0, (await FindEndAsync(successor, lastEpoch: 2)).Offset);

        await CopyAsync(successor, leaderEpoch: 2);

        // A crash forgets the epoch of a log whose records are all in the store.
        Assert.Equal(2, (await FindEndAsync(CreateLog(epoch: 2, batches: 0), AnyEpoch)).Offset);
    }

    [Fact]
    public async Task Records_of_a_lower_epoch_continue_the_store_after_a_start_from_old_metadata()
    {
        await CopyAsync(CreateLog(epoch: 5, batches: 2), leaderEpoch: 5);
        await CopyAsync(CreateLog(epoch: 2, batches: 3, startOffset: 2), leaderEpoch: 2);

        Assert.Equal(5, (await FindEndAsync(CreateLog(epoch: 2, batches: 0), AnyEpoch)).Offset);
    }

    [Fact]
    public async Task Records_that_a_failback_has_removed_do_not_continue_a_log()
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 5), leaderEpoch: 1);

        var end = await FindEndAsync(CreateLog(epoch: 1, batches: 1), lastEpoch: 1, CutFrom3);

        Assert.Equal(new TierEnd(3, HoldsLog: true), end);
    }

    [Theory]
    [InlineData(1, 6, TierTail.Different)]
    [InlineData(0, 3, TierTail.Obsolete)]
    public async Task Records_beyond_the_saved_ones_show_that_a_failback_was_declined_only_in_its_own_epoch(
        int epoch, long endOffset, TierTail tail)
    {
        await CopyAsync(CreateLog(epoch, batches: 6), epoch);
        var log = CreateLog(epoch, batches: 3);

        Assert.Equal(endOffset, (await FindEndAsync(log, epoch, CutFrom3)).Offset);
        Assert.Equal(tail, await CompareTailAsync(log, CutFrom3));
    }

    [Fact]
    public async Task The_end_mark_of_records_that_a_failback_has_removed_does_not_continue_a_log()
    {
        await TieredPartition.WriteStartMarkAsync(CreateContext(), Topic, 0, new(5, 1), CancellationToken.None);

        var end = await FindEndAsync(CreateLog(epoch: 1, batches: 3), lastEpoch: 1, CutFrom3);

        Assert.Equal(3, end.Offset);
    }

    [Theory]
    [InlineData(1, 3)]
    [InlineData(1, 8)]
    [InlineData(2, 3)]
    [InlineData(2, 8)]
    public async Task A_log_that_has_reused_epochs_and_offsets_is_not_replaced_copied_or_deleted(
        int storeEpoch, int batches)
    {
        await CopyAsync(CreateLog(storeEpoch, batches: 5), storeEpoch);
        var restored = CreateLog(epoch: 1, batches, valueBytes: 20);

        var tier = await OpenAsync(restored, leaderEpoch: 1);

        Assert.False((await FindEndAsync(restored, lastEpoch: 1)).HoldsLog);
        Assert.Equal(0, tier.ConflictOffset);
        Assert.False(await tier.CopyNextAsync(restored, batches, CancellationToken.None));
        Assert.Equal(0, tier.GetDeletableEndOffset(restored));
    }

    [Theory]
    [InlineData(".log", 10, null)]
    [InlineData(".log", 77, 0L)]
    [InlineData(".index", 10, null)]
    [InlineData(".index", 77, 0L)]
    public async Task The_objects_before_a_damaged_one_show_whether_a_log_has_reused_epochs(
        string suffix, int valueBytes, long? conflict)
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 5), leaderEpoch: 1);
        DamageLastObject(suffix);

        var tier = await OpenAsync(CreateLog(epoch: 1, batches: 7, valueBytes), leaderEpoch: 2);

        Assert.Equal(conflict, tier.ConflictOffset);
    }

    [Theory]
    [InlineData(0, null)]
    [InlineData(1, 0L)]
    public async Task The_chunks_before_damaged_ones_show_whether_a_log_reused_epochs(int addedBytes, long? conflict)
    {
        const int valueBytes = TierIndex.ChunkBytes * 2 / 3;
        await CopyAsync(CreateSegment(batches: 4, valueBytes), leaderEpoch: 1);
        var records = _store.Objects.Single(stored => stored.Key.EndsWith(".log", StringComparison.Ordinal)).Value;
        records.AsSpan(records.Length / 3).Clear();

        var tier = await OpenAsync(CreateSegment(batches: 4, valueBytes + addedBytes), leaderEpoch: 2);

        Assert.Equal(conflict, tier.ConflictOffset);
    }

    [Fact]
    public async Task A_batch_that_only_one_replica_has_emptied_is_no_conflict()
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 2), leaderEpoch: 1);
        var log = CreateLog(epoch: 1, batches: 1);
        log.SkipTo(2, leaderEpoch: 1);

        Assert.Null((await OpenAsync(log, leaderEpoch: 2)).ConflictOffset);
    }

    [Theory]
    [InlineData(3, 3L)]
    [InlineData(5, null)]
    public async Task A_log_that_began_to_lead_below_the_end_of_the_store_is_a_conflict(int batches, long? conflict)
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 5), leaderEpoch: 1);
        var log = CreateLog(epoch: 1, batches);
        var tier = await OpenAsync(log, leaderEpoch: 9);

        await tier.CheckFormerTailAsync(log, new LogTail(batches, LastEpoch: 1), CancellationToken.None);

        Assert.Equal(conflict, tier.ConflictOffset);
    }

    [Theory]
    [InlineData(10, null)]
    [InlineData(77, 0L)]
    public async Task Objects_beyond_the_offset_at_which_a_log_began_to_lead_conflict_only_if_they_differ(
        int valueBytes, long? conflict)
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 5), leaderEpoch: 1);
        var log = CreateLog(epoch: 1, batches: 7, valueBytes);
        var tier = await OpenAsync(log, leaderEpoch: 9);

        await tier.CheckFormerTailAsync(log, new LogTail(EndOffset: 3, LastEpoch: 1), CancellationToken.None);

        Assert.Equal(conflict, tier.ConflictOffset);
    }

    [Theory]
    [InlineData(1, 5, 10, false)]
    [InlineData(1, 7, 10, false)]
    [InlineData(1, 3, 10, true)]
    [InlineData(2, 3, 77, true)]
    [InlineData(2, 7, 77, true)]
    public async Task A_log_notices_that_the_store_ends_with_other_records(
        int epoch, int batches, int valueBytes, bool differs)
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 5), leaderEpoch: 1);
        var log = CreateLog(epoch, batches, valueBytes);

        Assert.Equal(differs, await EndsWithOtherRecordsAsync(log));
    }

    [Theory]
    [InlineData(3, true)]
    [InlineData(5, false)]
    public async Task A_log_notices_that_it_ends_below_deleted_records(int batches, bool differs)
    {
        await TieredPartition.WriteStartMarkAsync(CreateContext(), Topic, 0, new(5, 1), CancellationToken.None);

        Assert.Equal(differs, await EndsWithOtherRecordsAsync(CreateLog(epoch: 1, batches)));
    }

    [Fact]
    public async Task A_log_notices_other_records_although_the_store_ends_with_skipped_offsets()
    {
        var former = CreateLog(epoch: 1, batches: 3);
        former.SkipTo(5, leaderEpoch: 2);
        await CopyAsync(former, leaderEpoch: 2);

        Assert.True(await EndsWithOtherRecordsAsync(CreateLog(epoch: 3, batches: 7, valueBytes: 77)));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public async Task The_epochs_decide_if_the_log_has_skipped_the_last_offsets_of_the_store(int epoch, bool differs)
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 5), leaderEpoch: 1);
        var log = CreateLog(epoch: 1, batches: 3);
        log.SkipTo(5, epoch);

        Assert.Equal(differs, await EndsWithOtherRecordsAsync(log));
    }

    [Theory]
    [InlineData(1, ".log", false)]
    [InlineData(1, ".index", false)]
    [InlineData(2, ".log", true)]
    [InlineData(2, ".index", true)]
    public async Task The_epochs_decide_if_the_last_object_is_damaged(int epoch, string suffix, bool differs)
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 5), leaderEpoch: 1);
        DamageLastObject(suffix);

        Assert.Equal(differs, await EndsWithOtherRecordsAsync(CreateLog(epoch, batches: 7)));
    }

    [Fact]
    public async Task A_log_that_has_missed_the_epoch_of_a_damaged_last_object_differs()
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 5), leaderEpoch: 1);
        DamageLastObject(".log");
        var log = CreateLog(epoch: 0, batches: 7);
        log.SkipTo(8, leaderEpoch: 2);

        Assert.True(await EndsWithOtherRecordsAsync(log));
    }

    [Fact]
    public async Task A_log_that_has_skipped_stored_records_differs_although_it_has_the_last_batch_again()
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 5), leaderEpoch: 1);
        var mirror = new LogFixture(Settings);
        mirror.Append(Batches.Plain(valueBytes: 10), 1);
        mirror.Log.SkipTo(4, leaderEpoch: 2);
        mirror.Append(Batches.Plain(valueBytes: 10), 2);

        Assert.True(await EndsWithOtherRecordsAsync(mirror.Log));
    }

    [Fact]
    public async Task A_damaged_object_whose_last_epoch_a_failback_has_removed_is_obsolete()
    {
        var former = new LogFixture(Settings);
        former.Append(Batches.Plain(records: 3), 0);
        former.Append(Batches.Plain(records: 2), 1);
        former.Log.Roll();
        await CopyAsync(former.Log, leaderEpoch: 1);
        DamageLastObject(".log");

        Assert.Equal(TierTail.Obsolete, await CompareTailAsync(CreateLog(epoch: 0, batches: 3), CutFrom3));
    }

    [Fact]
    public async Task Given_up_records_stay_so_until_the_copies_pass_them_and_their_replacements_are_not()
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 5), leaderEpoch: 1);
        var log = CreateLog(epoch: 2, batches: 1, valueBytes: 77);
        var elected = await OpenAsync(log, leaderEpoch: 2);
        Assert.False(elected.IsTailGivenUp);
        elected.GiveUpTail();
        await elected.WriteGiveUpMarkAsync(CancellationToken.None);
        Assert.True((await OpenAsync(log, leaderEpoch: 2)).IsTailGivenUp);

        await CopyAsync(log, leaderEpoch: 2);
        var next = await OpenAsync(log, leaderEpoch: 3);
        await next.ExpireAsync(log, CancellationToken.None);
        Assert.False(next.IsTailGivenUp);

        await DeleteObjectAsync(offset: 0);
        Assert.True((await OpenAsync(log, leaderEpoch: 4)).IsTailGivenUp);

        var longer = CreateLog(epoch: 2, batches: 5, valueBytes: 77);
        await CopyAsync(longer, leaderEpoch: 4);
        await (await OpenAsync(longer, leaderEpoch: 5)).ExpireAsync(longer, CancellationToken.None);
        Assert.False((await OpenAsync(longer, leaderEpoch: 6)).IsTailGivenUp);
    }

    [Fact]
    public async Task Records_that_a_failback_has_cut_or_a_copy_has_begun_to_replace_are_obsolete()
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 5), leaderEpoch: 1);
        Assert.Equal(TierTail.Same, await CompareTailAsync(CreateLog(epoch: 1, batches: 5)));
        Assert.Equal(TierTail.Obsolete, await CompareTailAsync(CreateLog(epoch: 1, batches: 3), CutFrom3));

        var elected = CreateLog(epoch: 2, batches: 3, valueBytes: 77);
        await CopyAsync(elected, leaderEpoch: 2);

        Assert.Equal(TierTail.Obsolete, await CompareTailAsync(elected));
    }

    [Fact]
    public async Task A_deletion_beyond_the_offset_at_which_a_log_began_to_lead_is_no_conflict()
    {
        await CopyAsync(CreateLog(epoch: 1, batches: 5), leaderEpoch: 1);
        var log = CreateLog(epoch: 9, batches: 1, startOffset: 7);
        await TieredPartition.WriteStartMarkAsync(CreateContext(), Topic, 0, new(7, 9), CancellationToken.None);
        var tier = await OpenAsync(log, leaderEpoch: 9);

        await tier.CheckFormerTailAsync(log, new LogTail(EndOffset: 5, LastEpoch: 1), CancellationToken.None);

        Assert.Null(tier.ConflictOffset);
    }

    [Theory]
    [InlineData(30, 10L, 20L)]
    [InlineData(25, 10L, 20L)]
    [InlineData(35, 30L, 35L)]
    [InlineData(10, null, null)]
    [InlineData(0, null, null)]
    public void The_gap_that_cuts_off_older_objects_is_found(long localStart, long? from, long? to)
    {
        var gap = TierMap.Of([new(0, 10, 0, 0, 0, 1), new(20, 30, 0, 0, 0, 1)]).FindGap(localStart);

        Assert.Equal((from, to), (gap?.From, gap?.To));
    }

    /// <summary>A log with one record in each sealed segment.</summary>
    private static Log CreateLog(int epoch, int batches, int valueBytes = 10, long startOffset = 0)
    {
        var fixture = new LogFixture(Settings);
        fixture.Log.TruncateFullyAndStartAt(startOffset);
        for (var i = 0; i < batches; i++)
        {
            fixture.Append(Batches.Plain(valueBytes: valueBytes), epoch);
            fixture.Log.Roll();
        }

        return fixture.Log;
    }

    /// <summary>A log of epoch 1 with all records in one sealed segment.</summary>
    private static Log CreateSegment(int batches, int valueBytes)
    {
        var fixture = new LogFixture(Settings);
        for (var i = 0; i < batches; i++)
        {
            fixture.Append(Batches.Plain(valueBytes: valueBytes), 1);
        }

        fixture.Log.Roll();
        return fixture.Log;
    }

    private async Task CopyAsync(Log log, int leaderEpoch)
    {
        var tier = await OpenAsync(log, leaderEpoch);
        while (tier.CopiedTo < log.LogEndOffset)
        {
            Assert.True(await tier.CopyNextAsync(log, log.LogEndOffset, CancellationToken.None));
        }
    }

    private void DamageLastObject(string suffix)
    {
        var lastName = _store.Objects.Keys.Where(name => name.EndsWith(suffix, StringComparison.Ordinal)).Max()!;
        Array.Clear(_store.Objects[lastName]);
    }

    private async Task DeleteObjectAsync(long offset)
    {
        var names = _store.Objects.Keys.Where(name => name.Contains($"/{offset:D20}_", StringComparison.Ordinal));
        foreach (var name in names.ToList())
        {
            await _store.DeleteAsync(name, CancellationToken.None);
        }
    }

    private async Task<bool> EndsWithOtherRecordsAsync(Log log) => await CompareTailAsync(log) == TierTail.Different;

    private async Task<TierTail> CompareTailAsync(Log log, FailbackCut? cut = null)
    {
        var tier = await OpenAsync(log, leaderEpoch: 9);
        return await tier.CompareTailAsync(log, cut, CancellationToken.None);
    }

    private Task<TieredPartition> OpenAsync(Log log, int leaderEpoch) =>
        TieredPartition.OpenAsync(CreateContext(), Topic, 0, leaderEpoch, log, () => { }, CancellationToken.None);

    private Task<TierEnd> FindEndAsync(Log log, int lastEpoch, FailbackCut? cut = null) =>
        TieredPartition.FindEndAsync(
            CreateContext(), Topic, 0, log, new LogTail(log.LogEndOffset, lastEpoch, cut), CancellationToken.None);

    private TierContext CreateContext()
    {
        var cache = new TierCache(1 << 20, TimeProvider.System, NullLogger.Instance);
        return new TierContext(_store, cache, TimeProvider.System, NullLogger.Instance);
    }
}
