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
    public void A_copy_that_missed_a_tombstone_starts_over()
    {
        _source.Put([("alice", "here"), ("bob", "here")]);
        Copy();
        _source.Put("alice", null);
        PurgeTombstonesAndMarkers();
        _source.Fixture.Reopen();
        Copy();
        Assert.Equal(["bob", "filler"], CompactedLog.StateOf(_copy.Read()).Keys);
        Assert.Equal(_source.Log.Compaction.PurgedOffset, _copy.Fixture.Reopen().Compaction.PurgedOffset);
    }

    [Fact]
    public void A_copy_that_missed_an_abort_marker_starts_over()
    {
        // The sequence wraps after int.MaxValue, so the producer's next transaction can start at sequence 0.
        _source.Fixture.Append(Batches.Idempotent(7, 0, int.MaxValue, transactional: true));
        Copy();
        _source.Fixture.Append(Batches.Marker(7, 0, commit: false), origin: AppendOrigin.Coordinator);
        _source.Transact(7, commit: true, ("bob", "here"));
        PurgeTombstonesAndMarkers();
        Copy();
        Assert.Equal(["bob", "filler"], CompactedLog.StateOf(_copy.Read(committedOnly: true)).Keys);
    }

    /// <summary>
    /// Compaction keeps a marker as long as any record of its transaction remains. The marker may therefore be removed
    /// long after tombstones with higher offsets.
    /// </summary>
    [Fact]
    public void A_copy_starts_over_when_a_marker_below_its_purged_offset_is_removed()
    {
        _source.Transact(7, commit: true, ("alice", "old"));
        _source.Put("bob", null);
        PurgeTombstonesAndMarkers();
        while (_copy.Log.LogEndOffset == 0)
        {
            new LogCopy(_source.Log, _copy.Log).CopyNextBatches(maxBytes: 1);
        }

        Assert.Equal(0, _copy.Log.FirstUnstableOffset);
        _source.Put("alice", "new");
        _source.Fixture.Time.AdvanceMs(_source.Log.Settings.ProducerIdExpirationMs);
        _source.Log.ExpireProducers();
        PurgeTombstonesAndMarkers();
        Copy();
        _copy.Log.OnHighWatermark(_copy.Log.LogEndOffset);
        Assert.Null(_copy.Log.FirstUnstableOffset);
    }

    [Fact]
    public void A_copy_that_already_has_the_tombstone_does_not_start_over()
    {
        _source.Put("alice", "here");
        _source.Put("alice", null);
        Copy();
        PurgeTombstonesAndMarkers();
        Copy();
        Assert.Contains(_copy.Read(), record => record.Key == "alice");
    }

    [Fact]
    public void Compaction_keeps_tombstones_that_a_follower_has_not_copied_yet()
    {
        _source.Put("alice", null);
        _source.Put("bob", null);
        PurgeTombstonesAndMarkers(copiedOffset: 1);
        Assert.Equal(["bob", "filler"], _source.Read().Select(record => record.Key));
        Assert.Equal(1, _source.Log.Compaction.PurgedOffset);
    }

    private void Copy() => new LogCopy(_source.Log, _copy.Log).Finish(1 << 20);

    private void PurgeTombstonesAndMarkers(long copiedOffset = long.MaxValue)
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
