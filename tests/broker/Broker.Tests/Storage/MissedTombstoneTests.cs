using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>A copy of a compacted log pauses while the original removes tombstones and markers.</summary>
public sealed class MissedTombstoneTests
{
    private const long Retention = 1000;

    private readonly CompactedLog _source = new(new LogSettings { DeleteRetentionMs = Retention });
    private readonly CompactedLog _copy = new(new LogSettings { DeleteRetentionMs = Retention });

    [Fact]
    public void A_copy_that_holds_a_deleted_key_restarts()
    {
        _source.Put([("alice", "here"), ("bob", "here")]);
        Copy();
        _source.Put("alice", null);
        Purge();
        _source.Fixture.Reopen();
        Copy();
        Assert.Equal(["bob", "filler"], CompactedLog.StateOf(_copy.Read()).Keys);
        Assert.Equal(_source.Log.PurgedOffset, _copy.Fixture.Reopen().PurgedOffset);
    }

    [Fact]
    public void A_copy_that_holds_records_of_an_aborted_transaction_restarts()
    {
        // The sequence wraps after int.MaxValue, so the producer's next transaction can start at sequence 0.
        _source.Fixture.Append(Batches.Idempotent(7, 0, int.MaxValue, transactional: true));
        Copy();
        _source.Fixture.Append(Batches.Marker(7, 0, commit: false), origin: AppendOrigin.Coordinator);
        _source.Transact(7, commit: true, ("bob", "here"));
        Purge();
        Copy();
        Assert.Equal(["bob", "filler"], CompactedLog.StateOf(_copy.Read(committedOnly: true)).Keys);
    }

    /// <summary>
    /// Compaction keeps a marker as long as any record of its transaction remains. The marker may therefore be removed
    /// long after tombstones with higher offsets.
    /// </summary>
    [Fact]
    public void A_copy_restarts_when_a_marker_goes_below_the_offset_that_it_has_adopted()
    {
        _source.Transact(7, commit: true, ("alice", "old"));
        _source.Put("bob", null);
        Purge();
        while (_copy.Log.LogEndOffset == 0)
        {
            new LogCopy(_source.Log, _copy.Log).Step(maxBytes: 1);
        }

        Assert.Equal(0, _copy.Log.FirstUnstableOffset);
        _source.Put("alice", "new");
        _source.Fixture.Time.AdvanceMs(_source.Log.Settings.ProducerIdExpirationMs);
        _source.Log.ExpireProducers();
        Purge();
        Copy();
        _copy.Log.OnHighWatermark(_copy.Log.LogEndOffset);
        Assert.Null(_copy.Log.FirstUnstableOffset);
    }

    [Fact]
    public void A_copy_that_has_the_tombstone_goes_on()
    {
        _source.Put("alice", "here");
        _source.Put("alice", null);
        Copy();
        Purge();
        Copy();
        Assert.Contains(_copy.Read(), record => record.Key == "alice");
    }

    [Fact]
    public void Tombstones_stay_that_a_follower_has_not_come_to()
    {
        _source.Put("alice", null);
        _source.Put("bob", null);
        Purge(copiedOffset: 1);
        Assert.Equal(["bob", "filler"], _source.Read().Select(record => record.Key));
        Assert.Equal(1, _source.Log.PurgedOffset);
    }

    private void Copy() => new LogCopy(_source.Log, _copy.Log).Finish(1 << 20);

    private void Purge(long copiedOffset = long.MaxValue)
    {
        for (var pass = 0; pass < 3; pass++)
        {
            _source.Put("filler", _source.NextValue());
            _source.Log.Roll();
            _source.Log.OnHighWatermark(_source.Log.LogEndOffset);
            var throttle = new CleanerThrottle(_source.Fixture.Time, () => double.MaxValue, CancellationToken.None);
            using var cleaning = new CompactionPass(
                _source.Log, _source.Log.Compaction.FindCleanable()!.Value, _source.Settings, throttle, copiedOffset);
            Assert.NotNull(cleaning.Run());
            _source.Fixture.Time.AdvanceMs(Retention);
        }
    }
}
