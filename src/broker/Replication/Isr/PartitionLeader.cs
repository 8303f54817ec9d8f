using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Replication;

/// <summary>
/// The leader's replication logic for one partition: tracks each follower's progress, computes the high watermark, and
/// decides which ISR to propose to the controller. No I/O.
/// </summary>
/// <remarks>
/// A proposed ISR counts for the high watermark at once, together with the committed ISR. Either may be in force, so
/// their union is the safe choice. Only the committed ISR counts for <c>min.insync.replicas</c>.
/// </remarks>
public sealed class PartitionLeader
{
    /// <summary>
    /// Without this pause, a rejected proposal would be repeated with the next fetch, a millisecond later.
    /// </summary>
    private const long BackoffAfterErrorMs = 200;

    private readonly int _self;
    private readonly long _maxLagMs;
    private readonly long _epochStartOffset;
    private readonly FollowerBrokers _brokers;
    private readonly Dictionary<int, FollowerProgress> _followers = [];
    private ImmutableArray<int> _isr;
    private PartitionRegistration _registration;
    private IsrProposal? _proposal;
    private long _logEndOffset;
    private long _leaderAckedOffset;
    private long _nowMs;
    private long _noProposalBeforeMs = long.MinValue;
    private int _minInSyncReplicas = 1;

    /// <param name="logEndOffset">The leader's own log end offset when it took over: its epoch starts there.</param>
    /// <param name="highWatermark">
    /// The high watermark at the takeover. The records below it were committed under an earlier leader.
    /// </param>
    /// <param name="maxLagMs"><c>replica.lag.time.max.ms</c>.</param>
    /// <param name="interrupted">
    /// The ISR state left by this replica's previous actor. The caller must submit <see cref="Proposal"/> again.
    /// </param>
    /// <param name="ownOffset"><inheritdoc cref="Appended" path="/param[@name='ownOffset']"/></param>
    public PartitionLeader(
        int self,
        PartitionRegistration registration,
        int minInSyncReplicas,
        long logEndOffset,
        long highWatermark,
        long nowMs,
        long maxLagMs,
        FollowerBrokers brokers,
        InterruptedLeadership? interrupted = null,
        long? ownOffset = null)
    {
        _leaderAckedOffset = ownOffset ?? logEndOffset;
        _self = self;
        _maxLagMs = maxLagMs;
        _brokers = brokers;
        _nowMs = nowMs;
        _minInSyncReplicas = minInSyncReplicas;
        _logEndOffset = logEndOffset;
        _epochStartOffset = logEndOffset;
        HighWatermark = highWatermark;
        LeaderEpoch = registration.LeaderEpoch;
        PartitionEpoch = registration.PartitionEpoch;
        _isr = registration.Isr;
        _registration = registration;
        if (interrupted?.LeaderEpoch == LeaderEpoch && interrupted.PartitionEpoch >= PartitionEpoch)
        {
            PartitionEpoch = interrupted.PartitionEpoch;
            _isr = interrupted.Isr;
            _proposal = interrupted.Proposal;
            RaiseMinInSyncReplicas(interrupted.MinInSyncReplicas);
        }

        UpdateFollowers(registration);
        AdvanceHighWatermark();
    }

    /// <summary>The offset below which all records are committed. Never decreases.</summary>
    public long HighWatermark { get; private set; }

    /// <summary>
    /// The offset below which every in-sync replica has all records. It exceeds the high watermark only while the ISR
    /// is smaller than <c>min.insync.replicas</c>.
    /// </summary>
    public long MinIsrEndOffset { get; private set; }

    public int LeaderEpoch { get; }

    public int PartitionEpoch { get; private set; }

    /// <summary>The committed in-sync replicas.</summary>
    public ImmutableArray<int> Isr => _isr;

    /// <summary>The pending proposal; there is at most one.</summary>
    public IsrProposal? Proposal => _proposal;

    /// <summary>Replaced when the replicas change and never modified, so that other threads can read it.</summary>
    internal KeyValuePair<int, FollowerProgress>[] Followers { get; private set; } = [];

    public bool HasFollowers => _followers.Count > 0;

    /// <summary>
    /// Whether fewer replicas are in sync than <c>min.insync.replicas</c>, or than the number of replicas if that is
    /// smaller.
    /// </summary>
    public bool IsUnderMinIsr => _isr.Length < EffectiveMinIsr;

    private int EffectiveMinIsr => Math.Min(_minInSyncReplicas, _followers.Count + 1);

    /// <summary>The state that the replica's next actor needs if it leads in the same epoch.</summary>
    public InterruptedLeadership Interrupt() => new(LeaderEpoch, PartitionEpoch, _isr, _minInSyncReplicas, _proposal);

    /// <summary>Records that the leader's log has grown or was flushed.</summary>
    /// <param name="ownOffset">
    /// The offset up to which the leader's own log counts toward a commit. It is below the log end offset while records
    /// wait for a flush. Null means the log end offset.
    /// </param>
    /// <returns>The resulting high watermark.</returns>
    public long Appended(long logEndOffset, long? ownOffset = null)
    {
        _logEndOffset = logEndOffset;
        _leaderAckedOffset = ownOffset ?? logEndOffset;
        return AdvanceHighWatermark();
    }

    /// <summary>A fetch from offset N means that the follower holds the same records as the leader below N.</summary>
    /// <param name="leaderEndOffset">
    /// The leader's log end offset when the fetch was read; null for the current one.
    /// </param>
    /// <returns>The resulting high watermark.</returns>
    public long Fetched(int follower, long brokerEpoch, long fetchOffset, long nowMs, long? leaderEndOffset = null)
    {
        _nowMs = nowMs;
        if (_followers.TryGetValue(follower, out var progress))
        {
            progress.RecordFetch(brokerEpoch, fetchOffset, leaderEndOffset ?? _logEndOffset, nowMs);
            AdvanceHighWatermark();
        }

        return HighWatermark;
    }

    /// <summary>Notes a follower's log start offset.</summary>
    /// <returns>Whether it has changed.</returns>
    public bool UpdateFollowerLogStart(int follower, long logStartOffset)
    {
        if (!_followers.TryGetValue(follower, out var progress) || progress.LogStartOffset == logStartOffset)
        {
            return false;
        }

        progress.LogStartOffset = logStartOffset;
        return true;
    }

    /// <summary>Computes the high watermark again after time has passed or a broker has joined or left.</summary>
    /// <returns>The resulting high watermark.</returns>
    public long RecomputeHighWatermark(long nowMs)
    {
        _nowMs = nowMs;
        return AdvanceHighWatermark();
    }

    /// <summary>Adopts a later committed state of the same leader epoch. The followers' progress is kept.</summary>
    /// <returns>
    /// False if the state is not later than the known one, so that at most the settings were adopted.
    /// </returns>
    public bool Adopt(PartitionRegistration registration, int minInSyncReplicas)
    {
        if (registration.PartitionEpoch >= PartitionEpoch)
        {
            // Ignore the setting of an older state: it may be lower than the value with which the controller changed
            // the ISR.
            _minInSyncReplicas = minInSyncReplicas;
        }

        var isLater = registration.PartitionEpoch > PartitionEpoch;
        if (isLater)
        {
            foreach (var (replica, progress) in _followers)
            {
                if (_isr.Contains(replica) && !registration.Isr.Contains(replica))
                {
                    progress.OnRemovedFromIsr();
                }
            }

            // Drop the pending proposal. It was based on an earlier state, so it is either what was just committed or
            // will be rejected.
            _isr = registration.Isr;
            PartitionEpoch = registration.PartitionEpoch;
            _registration = registration;
            _proposal = null;
            UpdateFollowers(registration);
        }

        AdvanceHighWatermark();
        return isLater;
    }

    /// <summary>
    /// Raises <c>min.insync.replicas</c> to the value of newer metadata. That metadata may name another leader, so a
    /// lower value counts only when the whole state is adopted.
    /// </summary>
    public void RaiseMinInSyncReplicas(int minInSyncReplicas) =>
        _minInSyncReplicas = Math.Max(_minInSyncReplicas, minInSyncReplicas);

    /// <summary>
    /// Proposes a new ISR; null if it would equal the committed ISR, a proposal is pending, or one was just rejected.
    /// </summary>
    public IsrProposal? Propose(long nowMs)
    {
        _nowMs = nowMs;
        if (_proposal is not null || nowMs < _noProposalBeforeMs || _followers.Count == 0)
        {
            return null;
        }

        var isr = ComputeCurrentIsr(nowMs);
        if (isr.Count == _isr.Length && isr.All(_isr.Contains))
        {
            return null;
        }

        _proposal = new IsrProposal(LeaderEpoch, PartitionEpoch, [.. isr.Select(CreateIsrMember)]);
        AdvanceHighWatermark();
        return _proposal;
    }

    private List<int> ComputeCurrentIsr(long nowMs)
    {
        var isr = new List<int>(_isr.Length + 1);
        foreach (var replica in _isr)
        {
            if (!_followers.TryGetValue(replica, out var progress)
                || progress.IsCaughtUp(_logEndOffset, nowMs, _maxLagMs))
            {
                isr.Add(replica);
            }
        }

        foreach (var (replica, progress) in _followers)
        {
            if (!_isr.Contains(replica) && CanJoinIsr(replica, progress))
            {
                isr.Add(replica);
            }
        }

        // Silent and slow followers do not get the lag limit. A slow one is the better one to keep.
        return RemoveIfEnoughRemain(RemoveIfEnoughRemain(isr, _brokers.IsSilent), _brokers.IsSlow);
    }

    private List<int> RemoveIfEnoughRemain(List<int> isr, Func<int, bool> isUnwanted)
    {
        var remaining = isr.FindAll(replica => !isUnwanted(replica));
        return remaining.Count >= EffectiveMinIsr ? remaining : isr;
    }

    /// <summary>The controller has responded to a proposal.</summary>
    /// <returns>The resulting high watermark.</returns>
    public long OnResponse(IsrProposal proposal, IsrResponse response, long nowMs)
    {
        _nowMs = nowMs;
        if (!ReferenceEquals(proposal, _proposal))
        {
            return HighWatermark;
        }

        switch (response.Error)
        {
            case ErrorCode.None when response.LeaderEpoch == LeaderEpoch && response.PartitionEpoch >= PartitionEpoch:
                _isr = response.Isr;
                PartitionEpoch = response.PartitionEpoch;
                _proposal = null;
                break;
            case ErrorCode.OperationNotAttempted or ErrorCode.IneligibleReplica:
                _proposal = null;
                _noProposalBeforeMs = nowMs + BackoffAfterErrorMs;
                break;
            default:
                // The partition has changed or has another leader, and the committed metadata will show that. Until
                // then the proposal stays in force, because it may have been committed.
                break;
        }

        return AdvanceHighWatermark();
    }

    // A returning follower must hold all committed records and have reached the start of this leader epoch. Below that
    // start, its fetch offset may cover records that this leader does not have.
    private bool CanJoinIsr(int replica, FollowerProgress progress)
    {
        var hasRequiredRecords = progress.LogEndOffset >= HighWatermark && progress.LogEndOffset >= _epochStartOffset;
        return hasRequiredRecords
            && progress.IsFetching(_logEndOffset, _nowMs, _maxLagMs)
            && IsEligible(replica, progress);
    }

    /// <summary>
    /// Progress counts only for the broker's registered incarnation, and only if the replica's directory is online. A
    /// newer incarnation may still be starting, and may not have the records of the earlier one.
    /// </summary>
    private bool IsEligible(int replica, FollowerProgress progress) =>
        _brokers.Registration(replica) is { Fenced: false, InControlledShutdown: false } broker
        && broker.Epoch == progress.BrokerEpoch
        && broker.IsOnline(_registration.DirectoryOf(replica));

    private IsrMember CreateIsrMember(int replica)
    {
        if (_followers.TryGetValue(replica, out var progress))
        {
            return new(replica, progress.BrokerEpoch);
        }

        return new(replica, _brokers.Registration(replica)?.Epoch ?? FollowerProgress.Unknown);
    }

    private void UpdateFollowers(PartitionRegistration registration)
    {
        foreach (var removedReplica in _followers.Keys.Where(replica => !registration.Replicas.Contains(replica))
            .ToList())
        {
            _followers.Remove(removedReplica);
        }

        foreach (var replica in registration.Replicas)
        {
            if (replica != _self && !_followers.ContainsKey(replica))
            {
                // ISR members get the full lag time to send their first fetch to a new leader.
                var lastCaughtUpMs = _isr.Contains(replica) ? _nowMs : FollowerProgress.NeverMs;
                _followers.Add(replica, new FollowerProgress { LastCaughtUpMs = lastCaughtUpMs });
            }
        }

        Followers = [.. _followers];
    }

    // Records that every in-sync replica holds are committed, unless the ISR is smaller than min.insync.replicas. Then
    // nothing new is committed, so that all records that consumers have seen are on enough replicas (KIP-966). The high
    // watermark never moves back, because consumers may already have read up to it.
    private long AdvanceHighWatermark()
    {
        var minEndOffset = _leaderAckedOffset;
        foreach (var (replica, progress) in _followers)
        {
            if (progress.LogEndOffset < minEndOffset && IsRequiredForCommit(replica, progress))
            {
                minEndOffset = progress.LogEndOffset;
            }
        }

        MinIsrEndOffset = minEndOffset;
        if (!IsUnderMinIsr)
        {
            HighWatermark = Math.Max(HighWatermark, minEndOffset);
        }

        return HighWatermark;
    }

    private bool IsRequiredForCommit(int replica, FollowerProgress progress)
    {
        if (_isr.Contains(replica) || IsInProposedIsr(replica))
        {
            return true;
        }

        // The high watermark also waits for a follower that has caught up and may join. Otherwise, with a busy leader
        // that is alone in the ISR, the follower would always lack the few records that arrived during its fetch.
        var isCaughtUp = progress.LogEndOffset >= 0 && progress.IsCaughtUp(_logEndOffset, _nowMs, _maxLagMs);
        var mayJoin = !_brokers.IsSilent(replica) && !_brokers.IsSlow(replica);
        return isCaughtUp && mayJoin && IsEligible(replica, progress);
    }

    private bool IsInProposedIsr(int replica) =>
        _proposal is { } proposal && proposal.Isr.Any(member => member.BrokerId == replica);
}
