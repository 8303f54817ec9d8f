using Akka.Actor;
using Akka.Event;
using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Replication;

/// <summary>
/// Commits a leader's records: drives its <see cref="PartitionLeader"/>, moves the high watermark and proposes changes
/// of the ISR.
/// </summary>
internal sealed class LeaderRole(
    ReplicaHost host,
    Replica replica,
    ReplicaRole role,
    PendingAcks acks,
    SequenceGapGrace sequenceGapGrace,
    ILoggingAdapter logger)
{
    /// <summary>The flush that the leader waited for has ended. Its result is the log's flushed offset.</summary>
    public sealed record Flushed : INoSerializationVerificationNeeded
    {
        public static Flushed Instance { get; } = new();
    }

    /// <summary>
    /// The pause between two hand-overs. Without it, leadership would circulate for ever if all disks of a cluster are
    /// short of space.
    /// </summary>
    private const long HandOverBackoffMs = 60_000;

    /// <summary>
    /// If leadership returns within this time of a hand-over, the other replicas lack disk space too. If it returns
    /// later, the controller has restored the preferred leader, and the hand-over backoff is reset.
    /// </summary>
    private const long HandOverResetMs = 30_000;

    private const long LongAgoMs = long.MinValue / 2;

    /// <summary>
    /// The offset up to which the leader's own log counts for the high watermark: the flushed offset, or the log end
    /// offset within the topic's acceptable loss.
    /// </summary>
    private long _acknowledgeableOffset;
    private bool _isFlushing;
    private FlushReport? _flushReport;
    private long _handedOverMs = LongAgoMs;

    /// <summary>Starts to lead. The start of the epoch must be persisted.</summary>
    public void Lead(PartitionRegistration registration, int minInSyncReplicas)
    {
        if (host.NowMs - _handedOverMs > HandOverResetMs)
        {
            _handedOverMs = LongAgoMs;
        }

        _acknowledgeableOffset = 0;
        var leader = new PartitionLeader(
            replica.Id.BrokerId, registration, minInSyncReplicas, replica.Log.LogEndOffset, replica.HighWatermark,
            host.NowMs,
            (long)host.Settings.MaxLag.TotalMilliseconds, host.FollowerBrokers,
            host.Directory.FindInterruptedLeadership(replica.Id), UpdateAcknowledgeableOffset());
        role.BecomeLeader(leader, prepare: () => PrepareLeadership(leader));
    }

    private void PrepareLeadership(PartitionLeader leader)
    {
        if (leader.Proposal is { } inheritedProposal)
        {
            host.Proposals.Submit(replica.Id, inheritedProposal, replica.Actor);
        }

        foreach (var follower in leader.Isr.Where(id => id != replica.Id.BrokerId))
        {
            host.Followers.StartGracePeriod(follower);
        }

        replica.PublishFollowers(leader.Followers);
        UpdateLocalProgress(leader);

        // A producer's batch may have been rejected before this broker became leader.
        var wasInterrupted = host.Directory.FindInterruptedLeadership(replica.Id) is not null;
        if (replica.Log.ProducerCount > 0 || wasInterrupted)
        {
            sequenceGapGrace.Start();
        }
    }

    /// <summary>Takes a new ISR, new replicas or new settings in the same leader epoch.</summary>
    public void Adopt(PartitionRegistration registration, int minInSyncReplicas)
    {
        var leader = role.Leader!;
        var isNewer = leader.Adopt(registration, minInSyncReplicas);
        if (isNewer)
        {
            host.Proposals.Withdraw(replica.Id);
            replica.PublishFollowers(leader.Followers);
        }

        // Also if the controller's response has brought this state first: fetch sessions read the ISR from the
        // metadata, and would go on skipping the partition for a follower that has left it.
        replica.Waiters.Wake();
        UpdateLocalProgress(leader);
    }

    /// <summary>The leader's log has a new end.</summary>
    public void OnAppended()
    {
        UpdateLocalProgress(role.Leader!);
        replica.AppendWaiters.Wake();
        acks.EnsureTimer();
        host.Logs.FlushIfDue(replica.Log);
    }

    public void OnFlushed()
    {
        _isFlushing = false;
        if (role.Leader is { } leader)
        {
            UpdateLocalProgress(leader);
        }
    }

    public void OnFollowerFetched(ReplicaActor.FollowerFetched fetched)
    {
        if (role.Leader is not { } leader || fetched.LeaderEpoch != leader.LeaderEpoch)
        {
            return;
        }

        leader.Fetched(fetched.Follower, fetched.BrokerEpoch, fetched.FetchOffset, host.NowMs, fetched.LeaderEndOffset);
        var hasNewStart = leader.UpdateFollowerLogStart(fetched.Follower, fetched.LogStartOffset);
        // DeleteRecords waits until the log start offsets of all replicas have passed the deleted records.
        if (hasNewStart)
        {
            replica.Waiters.Wake();
        }

        MoveHighWatermark(leader);
        if (!leader.Isr.Contains(fetched.Follower))
        {
            ProposeIsr(leader);
        }
    }

    public void OnCheckIsr()
    {
        if (role.Leader is not { } leader)
        {
            return;
        }

        leader.RecomputeHighWatermark(host.NowMs);
        ProposeIsr(leader);
        MoveHighWatermark(leader);
        if (host.Contact.IsLost)
        {
            acks.FailAll(ErrorCode.NotLeaderOrFollower);
        }
    }

    public void OnIsrResponse(ReplicaActor.IsrResponded responded)
    {
        if (role.Leader is not { } leader)
        {
            return;
        }

        // The controller decided with a min.insync.replicas that is in the metadata by now, but may not have reached
        // this actor yet.
        leader.RaiseMinInSyncReplicas(host.MinInSyncReplicasOf(replica.TopicPartition));
        leader.OnResponse(responded.Proposal, responded.Response, host.NowMs);
        if (responded.Response.Error != ErrorCode.None)
        {
            logger.Info("{0} in epoch {1}: the controller returned {2} for its ISR proposal",
                replica.TopicPartition, leader.LeaderEpoch, responded.Response.Error);
        }

        MoveHighWatermark(leader);
    }

    /// <summary>
    /// Asks the controller to let the next in-sync replica lead, because its disk may have space, or its log may be
    /// intact. If no replica is better off, leadership soon returns, and then stays here for
    /// <see cref="HandOverBackoffMs"/>.
    /// </summary>
    public void HandOver(bool waitsForFollowers = true)
    {
        var leader = role.Leader!;
        if (leader.Isr.Length <= 1 || host.NowMs - _handedOverMs < HandOverBackoffMs)
        {
            return;
        }

        // A lagging follower would lose records. No new records are taken, so the followers catch up quickly.
        if (waitsForFollowers && leader.MinIsrEndOffset < replica.Log.LogEndOffset)
        {
            return;
        }

        // A dead follower would leave the partition without a leader.
        if (leader.Isr.Any(id => id != replica.Id.BrokerId && host.Followers.IsSilent(id)))
        {
            return;
        }

        _handedOverMs = host.NowMs;
        _ = host.Assignments.SubmitAsync(replica.Id, DirectoryIds.NoSpace);
    }

    /// <summary>
    /// Completes the appends that can be acknowledged now, and starts a flush for the rest. Only one flush runs at a
    /// time, and it covers all waiting appends.
    /// </summary>
    private void UpdateLocalProgress(PartitionLeader leader)
    {
        var log = replica.Log;
        var acknowledgeableOffset = UpdateAcknowledgeableOffset();
        leader.Appended(log.LogEndOffset, acknowledgeableOffset);
        MoveHighWatermark(leader);
        if (acknowledgeableOffset < log.LogEndOffset && !_isFlushing && log.Failure is null)
        {
            StartFlush();
        }
    }

    private long UpdateAcknowledgeableOffset()
    {
        var log = replica.Log;
        _acknowledgeableOffset = log.MustFlush ? Math.Max(_acknowledgeableOffset, log.FlushedOffset) : log.LogEndOffset;
        return _acknowledgeableOffset;
    }

    private void StartFlush()
    {
        _isFlushing = true;
        _flushReport ??= new FlushReport(replica.Actor, Flushed.Instance);
        host.Logs.FlushRecords(replica.Log, _flushReport.BindToCurrentLoop());
    }

    private void MoveHighWatermark(PartitionLeader leader)
    {
        var highWatermark = leader.HighWatermark;
        replica.AdvanceHighWatermark(highWatermark);
        role.MarkerLosses.ReportCommitted();
        acks.Uncommitted.CompleteUpTo(highWatermark);
        if (role.Mirror is { } mirror && IsSealed(mirror, leader))
        {
            replica.SealedEpoch = mirror.Epoch;
        }
        else
        {
            replica.SealedEpoch = Replica.NotSealed;
        }

        // These records are on all in-sync replicas, which are fewer than min.insync.replicas: only more in-sync
        // replicas can commit them now.
        if (leader.MinIsrEndOffset > highWatermark)
        {
            acks.Uncommitted.FailUpTo(leader.MinIsrEndOffset, ErrorCode.NotEnoughReplicasAfterAppend);
        }

        role.NotifyChanged();
    }

    /// <summary>
    /// Whether the end of a mirrored log is final. The high watermark alone does not make it so. An in-sync follower
    /// that has not fetched from this leader yet may hold more of the source's records, and may lead next.
    /// </summary>
    private bool IsSealed(MirrorRole mirror, PartitionLeader leader)
    {
        if (mirror.Follows || replica.HighWatermark != replica.Log.LogEndOffset)
        {
            return false;
        }

        var hasTransactionsToAbort = mirror.AbortsTransactions && replica.Log.FirstUnstableOffset is not null;
        if (hasTransactionsToAbort)
        {
            return false;
        }

        return leader.Isr.All(id => id == replica.Id.BrokerId || replica.FollowerEnd(id) == replica.Log.LogEndOffset);
    }

    private void ProposeIsr(PartitionLeader leader)
    {
        var proposal = leader.Propose(host.NowMs);
        if (proposal is null)
        {
            return;
        }

        logger.Info("{0} in epoch {1}: proposes the in-sync replicas {2} instead of {3}",
            replica.TopicPartition, proposal.LeaderEpoch,
            string.Join(", ", proposal.Isr.Select(member => member.BrokerId)), string.Join(", ", leader.Isr));
        host.Proposals.Submit(replica.Id, proposal, replica.Actor);
    }
}
