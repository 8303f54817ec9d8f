using Akka.Actor;
using Akka.Event;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

public sealed partial class ReplicaActor
{
    /// <summary>Append what the leader answered to a fetch.</summary>
    /// <param name="At">Where the fetch began.</param>
    /// <param name="Batches">As they lie in the leader's log, perhaps none. Must stay untouched until the reply.</param>
    /// <param name="HighWatermark">The leader's.</param>
    /// <param name="LogStartOffset">The leader's.</param>
    /// <param name="Reply">Not completed when the actor ends first.</param>
    public sealed record AppendFetched(
        FetchPosition At, ReadOnlyMemory<byte> Batches, long HighWatermark, long LogStartOffset, TaskCompletionSource<FollowResult> Reply) : INoSerializationVerificationNeeded;

    /// <summary>The leader's <see cref="Log.PurgedOffset"/> is another one than this log has copied under so far.</summary>
    internal sealed record AdoptPurged(FetchPosition At, long PurgedOffset, long LeaderLogStartOffset, TaskCompletionSource<FollowResult> Reply)
        : INoSerializationVerificationNeeded;

    /// <summary>The leader's log parts from this one: drop what it does not have (KIP-279, KIP-595).</summary>
    /// <param name="Epoch">The largest epoch that the leader has and that is not above this log's last one.</param>
    /// <param name="EndOffset">Where that epoch ends in the leader's log.</param>
    public sealed record Truncate(FetchPosition At, int Epoch, long EndOffset, TaskCompletionSource<FollowResult> Reply) : INoSerializationVerificationNeeded;

    /// <summary>The leader does not hold the offset that was asked for, or holds records before it that this empty log lacks; its log starts at <paramref name="LeaderLogStartOffset"/>.</summary>
    public sealed record StartOver(FetchPosition At, long LeaderLogStartOffset, TaskCompletionSource<FollowResult> Reply) : INoSerializationVerificationNeeded;

    /// <summary>There is room again where the log lies.</summary>
    internal sealed record CopyAgain : INoSerializationVerificationNeeded
    {
        public static CopyAgain Instance { get; } = new();
    }

    /// <summary>The leader epoch in which it last stopped to copy for want of room.</summary>
    private int _stoppedInEpoch = -1;

    /// <summary>A reassignment brings this replica here, and it is not in sync yet.</summary>
    private bool _isAdded;
    private bool _isCopyDurable;

    private FetchPosition Position => new(_replica.Leadership.Epoch, _replica.Log.LogEndOffset, _replica.Log.LeaderEpochs.Latest ?? -1);

    private void Follow(PartitionRegistration registration)
    {
        var (current, self) = (_replica.Leadership, _replica.Id.BrokerId);
        _isAdded = registration.AddingReplicas.Contains(self) && !registration.Isr.Contains(self);
        _isCopyDurable &= _isAdded && current.Epoch == registration.LeaderEpoch;
        if (!current.IsLeader && current.Epoch == registration.LeaderEpoch)
        {
            // Only the in-sync replicas or the settings changed, which are the leader's affair.
            return;
        }

        StopLeadingAndFollowing();
        _replica.Leadership = new Leadership(registration.Leader, registration.LeaderEpoch, IsLeader: false, IsOffline: false);
        _host.Directory.Add(_replica);
        _pending.FailAll(ErrorCode.NotLeaderOrFollower);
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
            // Where leaders take no records either, only markers come: a transaction that cannot end holds up all consumers of committed records.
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
            // It lacks nothing now, as after its leader has deleted all that it could not copy. Waiting on, it would leave the in-sync replicas each time that it is taken back.
            // An answer is empty also where a throttle holds the records back.
            OnCopyAgain();
        }

        FollowHighWatermark(Math.Min(fetched.HighWatermark, log.LogEndOffset));
        FollowLogStart(Math.Min(fetched.LogStartOffset, _replica.HighWatermark));
        _host.Logs.FlushIfDue(log);
        if (_isAdded && !_isCopyDurable && log.LogEndOffset >= fetched.HighWatermark)
        {
            FlushBeforeJoining();
        }

        return default;
    });

    /// <summary>
    /// The next fetch may bring this replica into sync and end the reassignment, which deletes the old replicas. Their records are durable,
    /// so the copy has to be before it asks again. The other partitions of the fetcher do not wait for that.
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
    /// Copies nothing more until there is room. To the controller it is a replica that has fallen behind, and can lead where no better one is left. A partition that
    /// gets no records stays in sync. It does not even ask: where too few replicas are in sync, the high watermark stands still, and one that asks at it would come back into sync.
    /// </summary>
    private void WaitForRoom()
    {
        _host.Fetchers.Unfollow(_replica);
        _replica.WaitsForRoom = true;
        _stoppedInEpoch = _replica.Leadership.Epoch;
        LeaveInSync();
    }

    /// <summary>Producers wait for all in-sync replicas: the others go on without this one.</summary>
    private void LeaveInSync() => _ = _host.Assignments.SubmitAsync(_replica.Id, DirectoryIds.NoRoom);

    /// <summary>
    /// What its leader has deleted meanwhile may make the room: followers of tiered topics delete nothing else. It does not say what it holds (no epoch), so it does not come back into
    /// sync by asking; the records of the answer are dropped, and it waits on. In a later epoch it follows already, to be told where its log parts from the new leader's.
    /// </summary>
    private void AskForStart()
    {
        if (_replica.Leadership is { IsLeader: false, IsOffline: false, Leader: not PartitionRegistration.NoLeader } leadership && leadership.Epoch == _stoppedInEpoch)
        {
            _host.Fetchers.Follow(_replica, leadership.Leader, Position with { LastEpoch = -1 }, isInSync: false);
        }
    }

    private void OnCopyAgain()
    {
        if (_replica.WaitsForRoom && _replica.Leadership is { IsLeader: false, IsOffline: false, Leader: not PartitionRegistration.NoLeader } leadership)
        {
            _host.Fetchers.Follow(_replica, leadership.Leader, Position, isInSync: false);
        }

        _replica.WaitsForRoom = false;
    }

    private Task OnTruncateAsync(Truncate truncate) => BroughtAsync(truncate.At, truncate.Reply, async () =>
    {
        var log = _replica.Log;
        // Where this log has not the leader's epoch, what it has of later ones goes first, and the next fetch asks for an earlier one.
        var own = log.EndOffsetForEpoch(truncate.Epoch);
        var offset = own == EpochEnd.Unknown ? truncate.EndOffset
            : own.Epoch == truncate.Epoch ? Math.Min(own.EndOffset, truncate.EndOffset)
            : own.EndOffset;
        await TruncateToAsync(Math.Clamp(offset, 0, log.LogEndOffset), truncate.At.LeaderEpoch);
        return default;
    });

    private Task OnStartOverAsync(StartOver start) => BroughtAsync(start.At, start.Reply, async () =>
    {
        if (start.LeaderLogStartOffset > _replica.Log.LogEndOffset
            || (BeginsTooLate(_replica, start.LeaderLogStartOffset) && _host.Metadata.RegistrationOf(_replica.Id)?.Isr.Contains(_replica.Id.BrokerId) == false))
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
        // The records of the answer are dropped, and a fetch session asks for them again only when the partition is named.
        _host.Fetchers.TellStart(_replica);
        return default;
    });

    /// <summary>
    /// Whether a log that holds nothing, and does not know why, would go on behind records that its leader holds. One that knows its last epoch had them, and has deleted them before its
    /// leader did: it goes on, and its end must not move back, because its leader may count it as in sync by now.
    /// </summary>
    internal static bool BeginsTooLate(Replica replica, long leaderLogStartOffset) =>
        replica.Log is var log && log.LogStartOffset == log.LogEndOffset && leaderLogStartOffset < log.LogStartOffset && log.LeaderEpochs.Latest is null;

    /// <summary>Does what a fetcher asks for, unless the replica has another role or another place by now.</summary>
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

    private void Answer(TaskCompletionSource<FollowResult> reply, FollowResult result) =>
        reply.SetResult(result.Error == ErrorCode.None ? result with { Next = Position } : result);

    private void GiveUpDisk(TaskCompletionSource<FollowResult> reply, LogIOException error)
    {
        _logger.Error(error, "{0} cannot be written in epoch {1}", _replica.TopicPartition, _replica.Leadership.Epoch);
        reply.SetResult(new FollowResult(ErrorCode.KafkaStorageError, null));
        GiveUpDisk();
    }

    /// <summary>A leader whose log starts within a batch sends the whole batch; an empty log that is to start there starts with it.</summary>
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
            // Only epochs go, which wrote nothing.
            log.TruncateTo(offset);
            return;
        }

        // Records below the cut may have been removed for newer ones above it, which the leader has lost. Only the leader has them now.
        var copiesAnew = log.LogStartOffset < offset && offset < log.CleanedOffset;
        await _host.Logs.TruncateAsync(log, copiesAnew ? one => one.TruncateFullyAndStartAt(one.LogStartOffset) : one => one.TruncateTo(offset));
        if (log.LogEndOffset < end)
        {
            ScheduleFileDeletion();
            _logger.Info("{0}: cut at {1}, where the log of the leader of epoch {2} parts from it", _replica.TopicPartition, log.LogEndOffset, leaderEpoch);
        }

        if (log.LogEndOffset < highWatermark)
        {
            // Only after an unclean election, or where too many of the in-sync replicas lost what they had not flushed. The controller has
            // decided which replica leads, and a replica that kept what the leader lost could never be in sync again.
            _logger.Error("{0}: the leader of epoch {1} has lost committed records: this log went back to {2}, below the high watermark {3}",
                _replica.TopicPartition, leaderEpoch, log.LogEndOffset, highWatermark);
        }
    }

    private void FollowHighWatermark(long highWatermark)
    {
        if (highWatermark > _replica.HighWatermark)
        {
            _replica.Log.OnHighWatermark(highWatermark);
            // Consumers may wait here as they do at the leader.
            _replica.Waiters.Wake();
        }
    }
}
