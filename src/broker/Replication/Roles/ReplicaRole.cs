using Akka.Actor;
using Akka.Event;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Platform;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// A replica changes freely between follower, pending leader and leader. It serves nothing again once it is offline or
/// stopped.
/// </summary>
internal enum ReplicaState
{
    /// <summary>The actor has started, and has no assignment yet.</summary>
    Unassigned,

    /// <summary>Another broker leads, or none.</summary>
    Follower,

    /// <summary>
    /// Elected, but waits for the controller to learn its directory, for tiered storage, or for a comparison with other
    /// replicas.
    /// </summary>
    PendingLeader,

    Leader,

    /// <summary>The log directory has failed.</summary>
    Offline,

    /// <summary>The replica is retired, or its actor has ended.</summary>
    Stopped,
}

/// <summary>
/// The state machine of a replica: its <see cref="ReplicaState"/>, and what each transition ends, publishes and wakes.
/// </summary>
internal sealed class ReplicaRole(ReplicaHost host, Replica replica, PendingAcks acks, ILoggingAdapter logger)
{
    /// <summary>The high watermark at the last check of the invariants while this replica led.</summary>
    private long _checkedHighWatermark;

    public ReplicaState State { get; private set; }

    /// <summary>Null in every state but <see cref="ReplicaState.Leader"/>.</summary>
    public PartitionLeader? Leader { get; private set; }

    /// <summary>Null unless a mirror keeps the topic read-only.</summary>
    public MirrorRole? Mirror { get; set; }

    /// <summary>They outlast a leadership, because the next leader may commit its batches.</summary>
    public SuspectedMarkerLosses MarkerLosses { get; } = new(host.Repairs, replica);

    public int Epoch => replica.Leadership.Epoch;
    public bool IsLeader => State == ReplicaState.Leader;
    public bool IsOffline => State == ReplicaState.Offline;
    public bool HasDiskFailed =>
        replica.Log.HasDiskFailed || host.LogDirectories.IsOffline(Path.GetDirectoryName(replica.Log.Folder)!);
    public bool FollowsLeader =>
        State == ReplicaState.Follower && replica.Leadership.Leader != PartitionRegistration.NoLeader;

    /// <summary>Whether the given epoch is the current one, and the replica is online and not the leader.</summary>
    public bool CanFollowInEpoch(int leaderEpoch) => !IsLeader && !IsOffline && Epoch == leaderEpoch;

    public void BecomeFollower(int leader, int epoch)
    {
        StopLeadingAndFollowing();
        EnterState(ReplicaState.Follower, leader, epoch);
        acks.FailAll(ErrorCode.NotLeaderOrFollower);
        WakeAll();
    }

    /// <summary>
    /// Gives the replica a role, so that it can be retired, but serves nothing yet. Producers' batches wait for a
    /// moment.
    /// </summary>
    public void BecomePendingLeader(int epoch)
    {
        StopLeadingAndFollowing();
        EnterState(ReplicaState.PendingLeader, PartitionRegistration.NoLeader, epoch);
    }

    /// <param name="prepare">
    /// Runs when the former role has ended, and before requests can see that this replica leads.
    /// </param>
    public void BecomeLeader(PartitionLeader leader, Action prepare)
    {
        StopLeadingAndFollowing();
        Leader = leader;
        prepare();
        EnterState(ReplicaState.Leader, replica.Id.BrokerId, leader.LeaderEpoch);
    }

    public void GoOffline()
    {
        StopLeadingAndFollowing();
        EnterState(ReplicaState.Offline, replica.Leadership.Leader, Epoch);
        // The controller elects another leader only if it knows that this replica is in the failed directory.
        host.Moves.ReportDirectory(replica);
        acks.FailAll(ErrorCode.KafkaStorageError);
        WakeAll();
    }

    public void Retire()
    {
        StopLeadingAndFollowing();
        host.Directory.ForgetInterrupted(replica.Id);
        host.Assignments.Withdraw(replica.Id);
        EnterStopped(ErrorCode.UnknownTopicOrPartition);
    }

    /// <summary>The actor has ended. A leader leaves its ISR state for the replica's next actor.</summary>
    public void Stop()
    {
        if (Leader is { } leader)
        {
            host.Directory.SaveInterrupted(replica.Id, leader.Interrupt());
        }

        StopLeadingAndFollowing();
        EnterStopped(ErrorCode.NotLeaderOrFollower);
    }

    /// <summary>A failed disk takes the replica offline. A shortage fails only the caller's operation.</summary>
    public void OnWriteFailed(LogIOException error, string failure = "the log cannot be written")
    {
        if (!HasDiskFailed)
        {
            host.ShortageWarnings.Report(error);
            return;
        }

        logger.Error(error, "{0} in epoch {1}: {2}", replica.TopicPartition, Epoch, failure);
        GoOffline();
    }

    /// <summary>Runs the action unless the replica is offline. A disk error takes the replica offline.</summary>
    public void RunDiskOperation(string failure, Action action)
    {
        if (IsOffline)
        {
            return;
        }

        try
        {
            action();
        }
        catch (LogIOException e)
        {
            OnWriteFailed(e, failure);
        }
    }

    /// <summary>
    /// Wakes all waiting fetches after the role or the log start offset has changed. Followers learn of the change from
    /// their next response.
    /// </summary>
    public void WakeAll()
    {
        replica.Waiters.Wake();
        replica.AppendWaiters.Wake();
        NotifyChanged();
    }

    public void NotifyChanged()
    {
        host.Directory.Active.Add(replica);
        host.Directory.Changed.Notify();
    }

    public void CheckInvariants()
    {
        Invariant.Check(IsLeader == (Leader is not null));
        Invariant.Check(IsLeader || acks.Count == 0);
        Invariant.Check(IsLeader || replica.SealedEpoch == Replica.NotSealed);
        Invariant.Check(Leader is null || Leader.LeaderEpoch == Epoch);
        Invariant.Check(Leader is null || Leader.Isr.Contains(replica.Id.BrokerId));
        // Consumers may have read up to a leader's high watermark, so it never moves back.
        Invariant.Check(!IsLeader || replica.HighWatermark >= _checkedHighWatermark);
        _checkedHighWatermark = IsLeader ? replica.HighWatermark : 0;
    }

    private void EnterState(ReplicaState state, int leader, int epoch)
    {
        if (Invariant.Enabled)
        {
            Invariant.Check(
                State is not (ReplicaState.Offline or ReplicaState.Stopped) || state == ReplicaState.Offline);
            Invariant.Check(epoch >= Epoch);
        }

        State = state;
        replica.Leadership = new Leadership(leader, epoch, IsLeader, IsOffline);
        host.Directory.Add(replica);
        // Before its first role the replica was not in the ReplicaDirectory, so it may have missed LogInterrupted.
        if (replica.Log.IsInterrupted)
        {
            replica.Actor.Tell(new ReplicaActor.LogInterrupted(), ActorRefs.NoSender);
        }
    }

    private void EnterStopped(ErrorCode pendingAppendsError)
    {
        State = ReplicaState.Stopped;
        replica.Leadership = Leadership.None;
        host.Directory.Remove(replica);
        acks.FailAll(pendingAppendsError);
        WakeAll();
    }

    private void StopLeadingAndFollowing()
    {
        Leader = null;
        replica.SealedEpoch = Replica.NotSealed;
        replica.PublishFollowers([]);
        host.Proposals.Withdraw(replica.Id);
        host.Fetchers.Unfollow(replica);
    }
}
