using Akka.Actor;
using Akka.Event;
using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Replication;

public sealed partial class ReplicaActor
{
    /// <summary>A follower's fetch shows that it holds everything below an offset. Its log was checked and does not diverge from this log.</summary>
    /// <param name="BrokerEpoch">The follower's incarnation.</param>
    /// <param name="LeaderEpoch">The leader epoch in which the fetch was checked; the message is invalid in a later epoch.</param>
    /// <param name="LogStartOffset">The first offset that the follower still holds.</param>
    /// <param name="LeaderEndOffset">The leader's log end offset at the time of the fetch. More appends may have come before this message.</param>
    public sealed record FollowerFetched(
        int Follower, long BrokerEpoch, int LeaderEpoch, long FetchOffset, long LogStartOffset, long LeaderEndOffset)
        : INoSerializationVerificationNeeded;

    /// <summary>Check whether a follower has lagged for too long.</summary>
    public sealed record CheckIsr : INoSerializationVerificationNeeded
    {
        public static CheckIsr Instance { get; } = new();
    }

    /// <summary>The controller's answer to a proposal of this leader.</summary>
    public sealed record IsrAnswered(IsrProposal Proposal, IsrAnswer Answer) : INoSerializationVerificationNeeded;

    /// <summary>Time to check whether a waiting append has reached its timeout.</summary>
    private sealed record PendingDue : INoSerializationVerificationNeeded
    {
        public static PendingDue Instance { get; } = new();
    }

    /// <summary>The flush that the leader waited for has ended. The log shows how far it has come.</summary>
    private sealed record Flushed : INoSerializationVerificationNeeded
    {
        public static Flushed Instance { get; } = new();
    }

    /// <summary>How late a timeout may be reported for an append whose deadline is earlier than that of the appends before it.</summary>
    private const long MaxPendingCheckMs = 1000;

    /// <summary>How long after a refused batch the producer's following batches may still arrive.</summary>
    private const long SentBehindMs = 5000;

    /// <summary>
    /// The pause between two hand-overs. Without it, leadership would circulate for ever if all disks of a cluster are short of space.
    /// </summary>
    private const long HandOverAgainMs = 60_000;

    /// <summary>
    /// If leadership returns sooner than this, other leaders without disk space handed it on. If it returns later, the controller has restored the
    /// preferred replica, which may then hand over again.
    /// </summary>
    private const long RoundMs = 30_000;

    /// <summary>How far the leader's own copy counts for acknowledgements: its log end offset, unless <c>flush.messages</c> is reached.</summary>
    private long _ownOffset;
    private bool _isFlushing;
    private bool _watchesPending;
    private long _handedOverMs = long.MinValue / 2;
    private long _lacksNothingFromMs = long.MinValue;

    private void Lead(PartitionRegistration registration, int minInSyncReplicas)
    {
        StopLeadingAndFollowing();
        if (_host.NowMs - _handedOverMs > RoundMs)
        {
            _handedOverMs = long.MinValue / 2;
        }

        var log = _replica.Log;
        _ownOffset = 0;
        UpdateOwnOffset();
        _leader = new PartitionLeader(
            _replica.Id.BrokerId, registration, minInSyncReplicas, log.LogEndOffset, _replica.HighWatermark, _host.NowMs,
            (long)_host.Settings.MaxLag.TotalMilliseconds, _host.FollowerBrokers,
            _host.Directory.InterruptedLead(_replica.Id), _ownOffset);
        if (_leader.Proposal is { } inherited)
        {
            _host.Proposals.Submit(_replica.Id, inherited, Self);
        }

        foreach (var follower in _leader.Isr.Where(id => id != _replica.Id.BrokerId))
        {
            _host.Followers.Expect(follower);
        }

        _replica.LedWith(_leader.Followers);
        CountOwnCopy();
        if (log.ProducerCount > 0)
        {
            MayLackFromNowOn();
        }

        _replica.Leadership = new Leadership(_replica.Id.BrokerId, registration.LeaderEpoch, IsLeader: true, IsOffline: false);
        _host.Directory.Add(_replica);
    }

    private void AdoptWhileLeading(PartitionRegistration registration, int minInSyncReplicas)
    {
        if (_leader!.Adopt(registration, minInSyncReplicas))
        {
            _host.Proposals.Withdraw(_replica.Id);
            _replica.LedWith(_leader.Followers);
            _replica.Waiters.Wake();
        }

        CountOwnCopy();
    }

    private void UpdateOwnOffset() =>
        _ownOffset = _replica.Log.MustFlush ? Math.Max(_ownOffset, _replica.Log.FlushedOffset) : _replica.Log.LogEndOffset;

    /// <summary>Acknowledges what the leader's own copy allows, and has the rest flushed. One flush runs at a time, and covers all appends.</summary>
    private void CountOwnCopy()
    {
        var log = _replica.Log;
        UpdateOwnOffset();
        _pendingFlush.AnswerUpTo(_ownOffset);
        _leader!.Appended(log.LogEndOffset, _ownOffset);
        MoveHighWatermark();
        if (_ownOffset < log.LogEndOffset && !_isFlushing && log.Failure is null)
        {
            _isFlushing = true;
            _host.Logs.FlushRecordsAsync(log).PipeTo(Self, success: () => Flushed.Instance);
        }
    }

    private void OnFlushed()
    {
        _isFlushing = false;
        if (_leader is not null)
        {
            CountOwnCopy();
        }
    }

    private void OnFollowerFetched(FollowerFetched fetched)
    {
        if (_leader is null || fetched.LeaderEpoch != _leader.LeaderEpoch)
        {
            return;
        }

        _leader.Fetched(fetched.Follower, fetched.BrokerEpoch, fetched.FetchOffset, _host.NowMs, fetched.LeaderEndOffset);
        if (_leader.StartsAt(fetched.Follower, fetched.LogStartOffset))
        {
            // DeleteRecords waits until the log start offsets of all replicas have passed the deleted records.
            _replica.Waiters.Wake();
        }

        MoveHighWatermark();
        if (!_leader.Isr.Contains(fetched.Follower))
        {
            ProposeIsr();
        }
    }

    private void OnCheckIsr()
    {
        if (_leader is null)
        {
            return;
        }

        _leader.Passed(_host.NowMs);
        ProposeIsr();
        MoveHighWatermark();
        if (_host.Contact.IsLost)
        {
            FailPending(ErrorCode.NotLeaderOrFollower);
        }
    }

    private void ProposeIsr()
    {
        if (_leader!.Propose(_host.NowMs) is { } proposal)
        {
            _logger.Info("{0} in epoch {1}: asks for the in-sync replicas {2} instead of {3}",
                _replica.TopicPartition, proposal.LeaderEpoch,
                string.Join(", ", proposal.Isr.Select(member => member.BrokerId)), string.Join(", ", _leader.Isr));
            _host.Proposals.Submit(_replica.Id, proposal, Self);
        }
    }

    private void OnIsrAnswered(IsrAnswered answered)
    {
        if (_leader is null)
        {
            return;
        }

        // The controller decided with a min.insync.replicas that is in the metadata by now, but may not have reached this actor yet.
        _leader.AskForAtLeast(_host.MinInSyncReplicasOf(_replica.TopicPartition.Topic));
        _leader.Answered(answered.Proposal, answered.Answer, _host.NowMs);
        if (answered.Answer.Error != ErrorCode.None)
        {
            _logger.Info("{0} in epoch {1}: the controller answers {2} to its proposal",
                _replica.TopicPartition, _leader.LeaderEpoch, answered.Answer.Error);
        }

        MoveHighWatermark();
    }

    private void MoveHighWatermark()
    {
        var highWatermark = _leader!.HighWatermark;
        if (highWatermark > _replica.HighWatermark)
        {
            _replica.Log.OnHighWatermark(highWatermark);
            _replica.Waiters.Wake();
        }

        _pending.AnswerUpTo(highWatermark);
        _replica.SealedEpoch = IsSealed() ? _mirror!.Epoch : Replica.NotSealed;
        if (_leader.HeldByIsr > highWatermark)
        {
            // These records are on all in-sync replicas, which are fewer than min.insync.replicas: only more in-sync replicas can commit them now.
            _pending.FailUpTo(_leader.HeldByIsr, ErrorCode.NotEnoughReplicasAfterAppend);
        }

        NotifyChanged();
    }

    /// <summary>
    /// Asks the controller to let the next in-sync replica lead, because its disk may have space, or its log may be intact. If no replica is
    /// better off, leadership soon returns, and then stays here for <see cref="HandOverAgainMs"/>.
    /// </summary>
    private void HandOver(bool waitsForFollowers = true)
    {
        // Hand over only if no in-sync follower is silent or lacks records: a dead follower would leave the partition without a leader, and a lagging
        // follower would lose records. No new records are taken, so the followers catch up quickly.
        if (_leader!.Isr.Length > 1 && (!waitsForFollowers || _leader.HeldByIsr >= _replica.Log.LogEndOffset)
            && _leader.Isr.All(id => id == _replica.Id.BrokerId || !_host.Followers.IsSilent(id))
            && _host.NowMs - _handedOverMs >= HandOverAgainMs)
        {
            _handedOverMs = _host.NowMs;
            _ = _host.Assignments.SubmitAsync(_replica.Id, DirectoryIds.NoRoom);
        }
    }

    private void MayLackFromNowOn() => _lacksNothingFromMs = _host.NowMs + SentBehindMs;

    /// <summary>
    /// Whether a batch may be out of order only because the previous batch was refused, for example before this broker became leader. The batch then
    /// gets NOT_LEADER_OR_FOLLOWER, and librdkafka sends both again in order. On OUT_OF_ORDER_SEQUENCE_NUMBER, librdkafka would take a new producer
    /// epoch and resend all unanswered batches, and the log could no longer recognise duplicates.
    /// </summary>
    private bool MayHaveLeftOneOut(ErrorCode error) => error == ErrorCode.OutOfOrderSequenceNumber && _host.NowMs < _lacksNothingFromMs;

    /// <summary>
    /// Like <see cref="MayHaveLeftOneOut"/>, for a producer that the log does not know yet. The log accepts any first sequence from such a producer,
    /// so the second batch would be stored before the first.
    /// </summary>
    private bool MayFollowOneThatWasLeftOut(ReadOnlySpan<byte> batch) =>
        _host.NowMs < _lacksNothingFromMs
        && RecordBatchHeader.TryRead(batch, out var header) == ErrorCode.None
        && header is { HasProducerId: true, BaseSequence: > 0 }
        && !_replica.Log.KnowsProducer(header.ProducerId);

    private void WatchPending()
    {
        if (_pending.Count + _pendingFlush.Count > 0 && !_watchesPending)
        {
            OnPendingDue();
        }
    }

    private void OnPendingDue()
    {
        var now = _host.NowMs;
        _watchesPending = false;
        var earliest = Math.Min(_pending.Expire(now) ?? long.MaxValue, _pendingFlush.Expire(now) ?? long.MaxValue);
        if (earliest < long.MaxValue)
        {
            _watchesPending = true;
            Timers!.StartSingleTimer(
                PendingDue.Instance, PendingDue.Instance, TimeSpan.FromMilliseconds(Math.Min(earliest - now, MaxPendingCheckMs)));
        }
    }
}
