using Akka.Actor;
using Akka.Event;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

public sealed partial class ReplicaActor
{
    /// <summary>Append the batches of the leader's fetch response.</summary>
    /// <param name="At">Where the fetch began.</param>
    /// <param name="Batches">The bytes as they are in the leader's log; may be empty. They must not change until the reply.</param>
    /// <param name="HighWatermark">The leader's high watermark.</param>
    /// <param name="LogStartOffset">The leader's log start offset.</param>
    /// <param name="Reply">Not completed if the actor stops first.</param>
    public sealed record AppendFetched(
        FetchPosition At, ReadOnlyMemory<byte> Batches, long HighWatermark, long LogStartOffset,
        TaskCompletionSource<FollowResult> Reply) : INoSerializationVerificationNeeded;

    /// <summary>Adopt the leader's <see cref="Log.PurgedOffset"/>, which differs from the one under which this log has copied so far.</summary>
    internal sealed record AdoptPurged(FetchPosition At, long PurgedOffset, long LeaderLogStartOffset, TaskCompletionSource<FollowResult> Reply)
        : INoSerializationVerificationNeeded;

    /// <summary>This log diverges from the leader's: drop the records that the leader does not have (KIP-279, KIP-595).</summary>
    /// <param name="Epoch">The largest epoch that the leader has and that is not above this log's last one.</param>
    /// <param name="EndOffset">Where that epoch ends in the leader's log.</param>
    public sealed record Truncate(FetchPosition At, int Epoch, long EndOffset, TaskCompletionSource<FollowResult> Reply)
        : INoSerializationVerificationNeeded;

    /// <summary>
    /// Start the log again at <paramref name="LeaderLogStartOffset"/>. The leader does not hold the fetched offset, or holds earlier records
    /// that this empty log lacks.
    /// </summary>
    public sealed record StartOver(FetchPosition At, long LeaderLogStartOffset, TaskCompletionSource<FollowResult> Reply)
        : INoSerializationVerificationNeeded;

    /// <summary>The log's disk has enough free space again: continue copying.</summary>
    internal sealed record CopyAgain : INoSerializationVerificationNeeded
    {
        public static CopyAgain Instance { get; } = new();
    }

    /// <summary>The leader epoch in which this follower last stopped copying for lack of disk space.</summary>
    private int _stoppedInEpoch = -1;

    /// <summary>True while a reassignment is adding this replica and it is not in sync yet.</summary>
    private bool _isAdded;
    private bool _isCopyDurable;

    private FetchPosition Position => new(_replica.Leadership.Epoch, _replica.Log.LogEndOffset, _replica.History.Epochs.Latest ?? -1);

    private void Follow(PartitionRegistration registration)
    {
        var (current, self) = (_replica.Leadership, _replica.Id.BrokerId);
        _isAdded = registration.AddingReplicas.Contains(self) && !registration.Isr.Contains(self);
        _isCopyDurable &= _isAdded && current.Epoch == registration.LeaderEpoch;
        if (!current.IsLeader && current.Epoch == registration.LeaderEpoch)
        {
            // Only the ISR or the settings changed, which does not affect following.
            return;
        }

        StopLeadingAndFollowing();
        _replica.Leadership = new Leadership(registration.Leader, registration.LeaderEpoch, IsLeader: false, IsOffline: false);
        _host.Directory.Add(_replica);
        FailPending(ErrorCode.NotLeaderOrFollower);
        WakeAll();
        if (registration.Leader != PartitionRegistration.NoLeader)
        {
            _host.Fetchers.Follow(_replica, registration.Leader, Position, registration.Isr.Contains(self));
        }
    }

    private void OnAppendFetched(AppendFetched fetched) => Brought(fetched.At, fetched.Reply, () =>
    {
        var log = _replica.Log;
        if (!fetched.Batches.IsEmpty)
        {
            // Copy transaction markers even if the disk is short of space, because an open transaction blocks all READ_COMMITTED consumers. If the
            // leader is short of space too, it sends only markers.
            var isMarker = RecordBatchHeader.TryRead(fetched.Batches.Span, out var first) == ErrorCode.None && first.IsControl;
            if (!isMarker && _host.DiskSpace.ShortageFor(log, fetched.Batches.Length) is { StopsFollowers: true }
                && !TopicNames.IsInternal(_replica.TopicPartition.Topic))
            {
                FollowHighWatermark(Math.Min(fetched.HighWatermark, log.LogEndOffset));
                FollowLogStart(Math.Min(fetched.LogStartOffset, _replica.HighWatermark));
                WaitForRoom();
                return default;
            }

            BeginWithin(fetched.Batches.Span);
            var result = log.AppendAsFollower(fetched.Batches.Span, fetched.At.LeaderEpoch);
            if (result.Error != ErrorCode.None)
            {
                _logger.Warning("{0} in epoch {1}: what its leader sent for offset {2} is refused: {3}",
                    _replica.TopicPartition, fetched.At.LeaderEpoch, fetched.At.Offset, result.Message);
                return new FollowResult(result.Error, null, result.Message);
            }

            log.EvictFollowed(fetched.Batches.Length);
            _host.Traffic.TookFromLeader(_replica.TopicPartition.Topic, fetched.Batches.Length);
        }
        else if (_replica.WaitsForRoom && fetched.HighWatermark <= log.LogEndOffset)
        {
            // Stop waiting for disk space when this follower lacks nothing, for example after its leader has deleted all that it could not
            // copy. Otherwise it would leave the ISR each time it is added again. The high watermark is checked because a throttle also
            // causes empty responses.
            OnCopyAgain();
        }

        FollowHighWatermark(Math.Min(fetched.HighWatermark, log.LogEndOffset));
        FollowLogStart(Math.Min(fetched.LogStartOffset, _replica.HighWatermark));
        _host.Logs.FlushIfDue(log);
        if (_isAdded && !_isCopyDurable && log.LogEndOffset >= fetched.HighWatermark)
        {
            FlushBeforeJoining();
        }

        return new FollowResult { Flushed = log.MustFlush ? _host.Logs.FlushRecordsAsync(log) : null };
    });

    /// <summary>
    /// Flushes a replica that a reassignment adds, before its next fetch. That fetch may bring it into the ISR and end the reassignment, which
    /// deletes the old, durable replicas. The fetcher's other partitions do not wait for the flush.
    /// </summary>
    private void FlushBeforeJoining()
    {
        _isCopyDurable = true;
        if (_replica.Log.RecoveryPoint >= _replica.Log.LogEndOffset)
        {
            return;
        }

        _host.Fetchers.Unfollow(_replica);
        RunTask(async () =>
        {
            await _host.Logs.FlushAsync(_replica.Log);
            if (_replica.Log.Failure is null)
            {
                _host.Fetchers.Follow(_replica, _replica.Leadership.Leader, Position, isInSync: false);
            }
        });
    }

    /// <summary>
    /// Stops copying until the disk has space. The controller treats this replica as one that has fallen behind, so it can still lead if no better
    /// replica is left. A partition that gets no records stays in sync. The follower stops fetching altogether: with too few in-sync replicas the
    /// high watermark does not move, and a fetch at that offset would bring it back into the ISR.
    /// </summary>
    private void WaitForRoom()
    {
        _host.Fetchers.Unfollow(_replica);
        _replica.WaitsForRoom = true;
        _stoppedInEpoch = _replica.Leadership.Epoch;
        LeaveInSync();
    }

    /// <summary>Asks the controller to remove this replica from the ISR, because producers wait for all in-sync replicas.</summary>
    private void LeaveInSync() => _ = _host.Assignments.SubmitAsync(_replica.Id, DirectoryIds.NoRoom);

    /// <summary>
    /// Fetches only to learn the leader's log start offset, while this follower waits for disk space. Deleting what the leader has deleted may
    /// free that space, and followers of tiered topics delete nothing else. The fetch has no last epoch, so it does not bring the follower back
    /// into the ISR; the fetched records are dropped. In a later leader epoch the follower is already fetching, to learn where its log diverges
    /// from the new leader's.
    /// </summary>
    private void AskForStart()
    {
        if (_replica.Leadership is { IsLeader: false, IsOffline: false, Leader: not PartitionRegistration.NoLeader } leadership
            && leadership.Epoch == _stoppedInEpoch)
        {
            _host.Fetchers.Follow(_replica, leadership.Leader, Position with { LastEpoch = -1 }, isInSync: false);
        }
    }

    private void OnCopyAgain()
    {
        if (_replica.WaitsForRoom
            && _replica.Leadership is { IsLeader: false, IsOffline: false, Leader: not PartitionRegistration.NoLeader } leadership)
        {
            _host.Fetchers.Follow(_replica, leadership.Leader, Position, isInSync: false);
        }

        _replica.WaitsForRoom = false;
        NotifyChanged();
    }

    private Task OnTruncateAsync(Truncate truncate) => BroughtAsync(truncate.At, truncate.Reply, async () =>
    {
        var log = _replica.Log;
        // If this log does not have the leader's epoch, drop its later epochs first. The next fetch then asks with an earlier epoch.
        var own = _replica.EndOffsetForEpoch(truncate.Epoch);
        var offset = own == EpochEnd.Unknown ? truncate.EndOffset
            : own.Epoch == truncate.Epoch ? Math.Min(own.EndOffset, truncate.EndOffset)
            : own.EndOffset;
        await TruncateToAsync(Math.Clamp(offset, 0, log.LogEndOffset), truncate.At.LeaderEpoch);
        return default;
    });

    private Task OnStartOverAsync(StartOver start) => BroughtAsync(start.At, start.Reply, async () =>
    {
        if (start.LeaderLogStartOffset > _replica.Log.LogEndOffset
            || (BeginsTooLate(_replica, start.LeaderLogStartOffset)
                && _host.Metadata.RegistrationOf(_replica.Id)?.Isr.Contains(_replica.Id.BrokerId) == false))
        {
            _logger.Warning("{0}: the leader of epoch {1} starts at {2}, outside this log, which ends at {3} and starts over there",
                _replica.TopicPartition, start.At.LeaderEpoch, start.LeaderLogStartOffset, _replica.Log.LogEndOffset);
            await _host.Logs.TruncateAsync(_replica.Log, log => log.TruncateFullyAndStartAt(start.LeaderLogStartOffset));
            ScheduleFileDeletion();
        }

        return default;
    });

    private Task OnAdoptPurgedAsync(AdoptPurged adopt) => BroughtAsync(adopt.At, adopt.Reply, async () =>
    {
        var log = _replica.Log;
        if (log.HasMissedTombstones(adopt.PurgedOffset))
        {
            _logger.Warning("{0}: this log ends at {1}, and the leader of epoch {2} has removed tombstones up to {3}. The partition is copied anew",
                _replica.TopicPartition, log.LogEndOffset, adopt.At.LeaderEpoch, adopt.PurgedOffset);
            await _host.Logs.TruncateAsync(log, one => one.TruncateFullyAndStartAt(adopt.LeaderLogStartOffset));
            ScheduleFileDeletion();
        }

        await _host.Logs.AdoptPurgedOffsetAsync(log, adopt.PurgedOffset);
        // The response's records were dropped. Name the partition in the next fetch, because only then does the fetch session send them again.
        _host.Fetchers.TellStart(_replica);
        return default;
    });

    /// <summary>
    /// Whether an empty log without leader epochs starts above the leader's log start offset, and so would miss records. An empty log that knows its
    /// last epoch is different: it had those records and deleted them before its leader did. It continues, and its end must not move back, because
    /// the leader may already count it as in sync.
    /// </summary>
    internal static bool BeginsTooLate(Replica replica, long leaderLogStartOffset) =>
        replica.History is { Epochs.Latest: null, LogStartOffset: var start } && start == replica.Log.LogEndOffset && leaderLogStartOffset < start;

    /// <summary>Runs a fetcher's command, unless the replica's role or fetch position has changed since the fetch.</summary>
    private async Task BroughtAsync(FetchPosition at, TaskCompletionSource<FollowResult> reply, Func<Task<FollowResult>> action)
    {
        if (Refuse(at, reply))
        {
            return;
        }

        try
        {
            Answer(reply, await action());
        }
        catch (LogIOException e)
        {
            GiveUpDisk(reply, e);
        }
    }

    private void Brought(FetchPosition at, TaskCompletionSource<FollowResult> reply, Func<FollowResult> action)
    {
        if (Refuse(at, reply))
        {
            return;
        }

        try
        {
            Answer(reply, action());
        }
        catch (LogIOException e)
        {
            GiveUpDisk(reply, e);
        }
    }

    private bool Refuse(FetchPosition at, TaskCompletionSource<FollowResult> reply)
    {
        var leadership = _replica.Leadership;
        if (leadership.IsLeader || leadership.IsOffline || leadership.Epoch != at.LeaderEpoch)
        {
            reply.SetResult(new FollowResult(ErrorCode.None, null));
            return true;
        }

        if (_replica.Log.LogEndOffset != at.Offset)
        {
            reply.SetResult(new FollowResult(ErrorCode.None, Position));
            return true;
        }

        return false;
    }

    private void Answer(TaskCompletionSource<FollowResult> reply, FollowResult result)
    {
        reply.SetResult(result.Error == ErrorCode.None ? result with { Next = Position } : result);
        NotifyChanged();
    }

    private void GiveUpDisk(TaskCompletionSource<FollowResult> reply, LogIOException error)
    {
        _logger.Error(error, "{0} cannot be written in epoch {1}", _replica.TopicPartition, _replica.Leadership.Epoch);
        reply.SetResult(new FollowResult(ErrorCode.KafkaStorageError, null));
        GiveUpDisk();
    }

    /// <summary>
    /// If the leader's log starts inside a batch, the leader sends the whole batch. An empty log then starts at that batch's base offset.
    /// </summary>
    private void BeginWithin(ReadOnlySpan<byte> batches)
    {
        var log = _replica.Log;
        if (log.LogStartOffset == log.LogEndOffset
            && RecordBatchHeader.TryRead(batches, out var first) == ErrorCode.None
            && first.BaseOffset < log.LogEndOffset
            && first.LastOffset >= log.LogEndOffset)
        {
            log.TruncateFullyAndStartAt(first.BaseOffset);
            ScheduleFileDeletion();
        }
    }

    private async Task TruncateToAsync(long offset, int leaderEpoch)
    {
        var log = _replica.Log;
        var (end, highWatermark) = (log.LogEndOffset, log.HighWatermark);
        if (offset == end)
        {
            // No records are removed, only leader epochs that have none.
            log.TruncateTo(offset);
            return;
        }

        // Copy the whole log again if the truncation goes below the cleaned offset. Compaction may have removed older records here because of newer
        // records that the leader has lost, and only the leader still has the older ones.
        var copiesAnew = log.LogStartOffset < offset && offset < log.CleanedOffset;
        await _host.Logs.TruncateAsync(log, copiesAnew ? one => one.TruncateFullyAndStartAt(one.LogStartOffset) : one => one.TruncateTo(offset));
        if (log.LogEndOffset < end)
        {
            ScheduleFileDeletion();
            _logger.Info("{0}: cut at {1}, where the log of the leader of epoch {2} parts from it",
                _replica.TopicPartition, log.LogEndOffset, leaderEpoch);
        }

        if (log.LogEndOffset < highWatermark)
        {
            // This happens only after an unclean election, or if too many in-sync replicas lost unflushed records. Follow the leader anyway: the
            // controller has chosen it, and a replica that kept the lost records could never be in sync again.
            _logger.Error("{0}: the leader of epoch {1} has lost committed records: this log went back to {2}, below the high watermark {3}",
                _replica.TopicPartition, leaderEpoch, log.LogEndOffset, highWatermark);
        }
    }

    private void FollowHighWatermark(long highWatermark)
    {
        if (highWatermark > _replica.HighWatermark)
        {
            _replica.Log.OnHighWatermark(highWatermark);
            // Consumers that fetch from this follower may be waiting for records.
            _replica.Waiters.Wake();
        }
    }
}
