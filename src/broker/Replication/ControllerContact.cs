using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Settings;

namespace Milena.Replication;

/// <summary>
/// Tracks whether this broker is in contact with the metadata quorum. Without contact, it may have been replaced as a
/// partition's leader without knowing it.
/// </summary>
/// <remarks>
/// A broker without contact takes no new records and fails the waiting appends. Clients then look for the leader,
/// instead of waiting until their timeout for a broker that cannot commit. Committed records are still served,
/// except to share groups. After a silence in which the broker may have been fenced, contact counts again only once it
/// has applied the metadata that it missed. One thread at a time may observe, and any thread may read.
/// </remarks>
public sealed class ControllerContact(MetadataStore metadata, TimeProvider time, FailureTimeouts timeouts)
{
    private const long NotMissing = long.MinValue;
    private const long Never = long.MinValue;

    /// <summary>
    /// The time within which new metadata is expected to arrive; one second by default. A broker never loses a
    /// leadership because of a shorter stall.
    /// </summary>
    private readonly TimeSpan _window =
        TimeSpan.FromTicks(Math.Min(timeouts.QuorumRequest.Ticks, timeouts.ControllerContact.Ticks));

    private long _missingSince = NotMissing;
    private long _reportedAt = Never;
    private long _inContactSince = Never;
    private long _lastContactAt = Never;
    private long _leaseStartedAt = Never;
    private long _heardByQuorumAt = Never;
    private bool _mustCatchUp;
    private volatile Committed? _committed;

    /// <summary>
    /// The previous report. It is used while the broker is still applying the latest report's metadata.
    /// </summary>
    private volatile Committed? _earlierCommitted;

    /// <summary>
    /// The high watermark when contact returned. Later reports do not replace it, because the broker might
    /// never reach a target that keeps moving.
    /// </summary>
    private long? _catchUpTarget;

    /// <summary>Whether the last observation found no contact, or missed metadata that is not applied yet.</summary>
    public bool IsInterrupted => Volatile.Read(ref _missingSince) != NotMissing;

    /// <summary>How long a broker that <see cref="IsCurrent"/> may have been replaced without knowing it.</summary>
    internal TimeSpan Window => _window;

    /// <summary>
    /// Whether the metadata applied up to <paramref name="appliedEnd"/> includes everything that was committed one
    /// <see cref="Window"/> ago.
    /// </summary>
    /// <remarks>
    /// Also requires <see cref="IsRecent"/>, because a stalled quorum leader reports its outdated state as current.
    /// </remarks>
    internal bool IsCurrent(long appliedEnd)
    {
        if (Volatile.Read(ref _reportedAt) == Never)
        {
            return true;
        }

        var hasAppliedCommitted = IsAppliedAndFresh(_committed) || IsAppliedAndFresh(_earlierCommitted);
        return hasAppliedCommitted && IsRecent;

        bool IsAppliedAndFresh(Committed? report) =>
            report is not null && appliedEnd >= report.EndOffset && time.GetElapsedTime(report.Timestamp) < _window;
    }

    /// <summary>Updates the contact from the quorum's status, and returns that. Call it several times a second.</summary>
    public QuorumStatus ObserveQuorum(Func<QuorumStatus> readStatus)
    {
        // Read the clock first, so that a pause of the process makes the status look older, and never newer.
        var now = time.GetTimestamp();
        var status = readStatus();
        if (status.CaughtUpMs is { } caughtUpMs)
        {
            _earlierCommitted = _committed;
            _committed = new Committed(status.HighWatermark, SubtractMs(now, status.AtMs - caughtUpMs));
        }

        var previousReportAt = Interlocked.Exchange(ref _reportedAt, now);
        var hasStalled = previousReportAt != Never && time.GetElapsedTime(previousReportAt, now) > _window;
        if (hasStalled || !status.HasLeaderContact)
        {
            InterruptContact(now);
        }

        if (status.HasLeaderContact)
        {
            OnLeaderContact(status, now);
        }

        return status;
    }

    /// <summary>
    /// Whether contact with the quorum's leader has lasted for a whole <see cref="Window"/>, and the last contact is at
    /// most one window old. If so, this broker knows of every leadership that it lost more than one window ago.
    /// </summary>
    /// <remarks>
    /// Also false while the process stalls, and for a window after a stall or a loss of contact (but not after the
    /// start). The first reports after a gap show the old state, and the replicas need a moment to apply new metadata.
    /// </remarks>
    public bool IsRecent
    {
        get
        {
            if (Volatile.Read(ref _reportedAt) == Never)
            {
                return true;
            }

            var inContactSince = Volatile.Read(ref _inContactSince);
            var lastContactAt = Volatile.Read(ref _lastContactAt);
            return inContactSince != Never
                && time.GetElapsedTime(lastContactAt) <= _window
                && time.GetElapsedTime(inContactSince, lastContactAt) >= _window;
        }
    }

    /// <summary>
    /// Whether contact has been missing for longer than the controller contact timeout, or is older than its lease.
    /// </summary>
    public bool IsLost
    {
        get
        {
            var since = Volatile.Read(ref _missingSince);
            var isMissingTooLong = since is not NotMissing && time.GetElapsedTime(since) > timeouts.ControllerContact;
            return isMissingTooLong || HasLeaseEnded;
        }
    }

    /// <summary>
    /// Whether the controller may have fenced this broker for its silence before its contact <see cref="IsLost"/>. A
    /// lease rules that out, but the built-in timeouts have none.
    /// </summary>
    public bool MayBeFencedUnnoticed => timeouts.ContactLease is null && !IsRecent;

    /// <summary>Whether a replica that still has the leader's role must stop acting in it.</summary>
    /// <remarks>A replica gets its new role through its mailbox, some time after the metadata is applied.</remarks>
    public bool MayBeReplaced(ReplicaId leader)
    {
        // In this order: contact returns only after the metadata has changed.
        if (IsLost)
        {
            return true;
        }

        var registration = metadata.Current.FindTopic(leader.TopicId)?.Find(leader.Partition);
        return registration is not null && registration.Leader != leader.BrokerId;
    }

    /// <summary>
    /// After a late response or a pause of the process, the controller may have fenced this broker although contact has
    /// not been missing for long.
    /// </summary>
    private bool HasLeaseEnded
    {
        get
        {
            var startedAt = Volatile.Read(ref _leaseStartedAt);
            return timeouts.ContactLease is { } lease && startedAt != Never && time.GetElapsedTime(startedAt) > lease;
        }
    }

    private void OnLeaderContact(QuorumStatus status, long now)
    {
        if (status.ContactAgeMs is not { } ageMs)
        {
            // No other node can fence the only voter.
            _heardByQuorumAt = now;
            RenewContact(now, leaseStartedAt: Never);
            return;
        }

        // A shorter silence, as in an election, must not make writes wait for a slow metadata disk.
        var maxSilence = timeouts.ContactLease ?? timeouts.Session;
        if (_heardByQuorumAt != Never && time.GetElapsedTime(_heardByQuorumAt, now) > maxSilence)
        {
            _mustCatchUp = true;
            _catchUpTarget = null;
        }

        _heardByQuorumAt = SubtractMs(now, ageMs);
        if (_mustCatchUp && !TryFinishCatchUp(status))
        {
            InterruptContact(now);
            return;
        }

        RenewContact(now, _heardByQuorumAt);
    }

    private bool TryFinishCatchUp(QuorumStatus status)
    {
        // A response that offers a snapshot, or has only some of the missed records, leaves CaughtUpMs behind.
        var hasFetchedAllCommitted = status.AtMs - status.CaughtUpMs <= status.ContactAgeMs;
        if (hasFetchedAllCommitted)
        {
            _catchUpTarget ??= status.HighWatermark;
        }

        var isApplied = metadata.Current.Offset + 1 >= _catchUpTarget;
        _mustCatchUp = !isApplied;
        return isApplied;
    }

    private void InterruptContact(long now)
    {
        Interlocked.CompareExchange(ref _missingSince, now, NotMissing);
        Volatile.Write(ref _inContactSince, Never);
    }

    private void RenewContact(long now, long leaseStartedAt)
    {
        Volatile.Write(ref _leaseStartedAt, leaseStartedAt);
        Volatile.Write(ref _missingSince, NotMissing);
        if (Volatile.Read(ref _inContactSince) == Never)
        {
            // The first contact counts as recent at once: a process that has just started has no outdated leadership.
            var isFirstContact = Volatile.Read(ref _lastContactAt) == Never;
            var inContactSince = isFirstContact ? now - (long)(_window.TotalSeconds * time.TimestampFrequency) : now;
            Volatile.Write(ref _inContactSince, inContactSince);
        }

        Volatile.Write(ref _lastContactAt, now);
    }

    private long SubtractMs(long timestamp, long ms) => timestamp - (ms * (time.TimestampFrequency / 1000));

    private sealed record Committed(long EndOffset, long Timestamp);
}
