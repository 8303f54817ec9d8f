using Milena.Settings;

namespace Milena.Replication;

/// <summary>
/// Tracks whether this broker is in contact with the metadata quorum. Without contact, it may have been replaced as a
/// partition's leader without knowing it.
/// </summary>
/// <remarks>
/// A broker without contact takes no new records and fails the waiting appends. Clients then look for the leader,
/// instead of waiting until their timeout for a broker that cannot commit. Committed records are still served,
/// except to share groups. Thread-safe.
/// </remarks>
public sealed class ControllerContact(TimeProvider time, FailureTimeouts timeouts)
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
    private volatile Committed? _committed;

    /// <summary>
    /// The previous report. It is used while the broker is still applying the latest report's metadata.
    /// </summary>
    private volatile Committed? _earlierCommitted;

    public ControllerContact(TimeProvider time)
        : this(time, FailureTimeouts.Default)
    {
    }

    /// <summary>How long a broker that <see cref="IsCurrent"/> may have been replaced without knowing it.</summary>
    internal TimeSpan Window => _window;

    /// <summary>Reports the end offset of the committed metadata as of a timestamp.</summary>
    /// <remarks>Call it as often as <see cref="Observe"/>.</remarks>
    public void ObserveCommitted(long endOffset, long timestamp)
    {
        var report = new Committed(endOffset, timestamp);
        _earlierCommitted = _committed;
        _committed = report;
    }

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

    /// <summary>Reports the current state of the contact. Call it several times a second.</summary>
    /// <param name="hasLeaderContact">
    /// Whether this node is the quorum's leader or gets messages directly from it. A leader that only other nodes
    /// report does not count.
    /// </param>
    /// <param name="ageMs">
    /// How long ago the quorum last heard from this node for certain; null if no other node can fence it.
    /// </param>
    public void Observe(bool hasLeaderContact, long? ageMs = null)
    {
        var now = time.GetTimestamp();
        var previousReportAt = Interlocked.Exchange(ref _reportedAt, now);
        if (!hasLeaderContact)
        {
            Interlocked.CompareExchange(ref _missingSince, now, NotMissing);
            Volatile.Write(ref _inContactSince, Never);
            return;
        }

        var ticksPerMs = time.TimestampFrequency / 1000;
        Volatile.Write(ref _leaseStartedAt, ageMs is { } age ? now - (age * ticksPerMs) : Never);
        Volatile.Write(ref _missingSince, NotMissing);
        var hasStalled = previousReportAt != Never && time.GetElapsedTime(previousReportAt, now) > _window;
        if (hasStalled || Volatile.Read(ref _inContactSince) == Never)
        {
            // The first contact counts as recent at once: a process that has just started has no outdated leadership.
            var inContactSince = now;
            if (Volatile.Read(ref _lastContactAt) == Never)
            {
                inContactSince -= (long)(_window.TotalSeconds * time.TimestampFrequency);
            }

            Volatile.Write(ref _inContactSince, inContactSince);
        }

        Volatile.Write(ref _lastContactAt, now);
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

    private sealed record Committed(long EndOffset, long Timestamp);
}
