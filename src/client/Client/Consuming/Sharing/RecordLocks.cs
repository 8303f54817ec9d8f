using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// The acquisition locks that a share consumer holds at one broker. Decides which records may be handed out, and what
/// is acknowledged, renewed or released when.
/// </summary>
/// <remarks>
/// Thread-safe; no I/O. A broker refuses all acknowledgements of a partition if one lock among them is gone, so nothing
/// is ever sent for a lock that is not valid.
/// </remarks>
/// <param name="wake">Called when <see cref="NextDueAt"/> may have become earlier.</param>
internal sealed partial class RecordLocks(
    string group, TimeSpan maxProcessingTime, TimeProvider time, ILogger logger, Action wake)
{
    private const int ChecksPerLock = 6;

    /// <summary>A lock is renewed when this part of its duration is left.</summary>
    private const double RenewalThreshold = 2.0 / 3;

    /// <summary>How long an acknowledgement waits for others, or for a fetch to travel with.</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MinFetchWait = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan MaxTimeLeftBehind = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan Never = TimeSpan.MaxValue;

    private readonly Lock _gate = new();
    private readonly long _createdAt = time.GetTimestamp();

    /// <summary>The locks that are not lost, and whose outcome is not sent yet.</summary>
    private readonly Dictionary<(SharePartitionKey Partition, long Offset), RecordLock> _held = [];
    private ShareAcks _outcomes = new(isRenewal: false);
    private ShareAcks _renewals = new(isRenewal: true);
    private Task _sentOutcomes = Task.CompletedTask;
    private TimeSpan _outcomesDueAt = Never;
    private TimeSpan _checkDueAt = Never;
    private TimeSpan _lastHandOutAt;
    private TimeSpan _nextWarningAt;

    /// <summary>The group's lock duration, as the broker reported it last. Until then, Kafka's default.</summary>
    private TimeSpan _duration = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The first acknowledgement error since the last commit. It is kept for the next commit, because acknowledgements
    /// are also sent in the background, where no caller sees the failure.
    /// </summary>
    private ErrorCode _unreportedError;

    public TimeSpan Now => time.GetElapsedTime(_createdAt);

    /// <summary>When there may be something to send; null if there will be nothing.</summary>
    public TimeSpan? NextDueAt
    {
        get
        {
            lock (_gate)
            {
                var dueAt = Min(_outcomesDueAt, _checkDueAt);
                return dueAt == Never ? null : dueAt;
            }
        }
    }

    public bool AreOutcomesDue
    {
        get
        {
            lock (_gate)
            {
                return Now >= _outcomesDueAt;
            }
        }
    }

    public void SetDuration(int durationMs)
    {
        lock (_gate)
        {
            // Kafka reports 0 in some responses that lock nothing.
            if (durationMs > 0)
            {
                _duration = TimeSpan.FromMilliseconds(durationMs);
            }
        }
    }

    /// <summary>Shortens a fetch's wait, because renewals and acknowledgements queue behind the fetch.</summary>
    public TimeSpan LimitFetchWait(TimeSpan maxWait)
    {
        lock (_gate)
        {
            var wait = Min(maxWait, _duration / ChecksPerLock);

            // The longer the jobs in hand have run, the less a delay of their acknowledgements matters.
            return _held.Count == 0 ? wait : Min(wait, MinFetchWait + ((Now - _lastHandOutAt) / 2));
        }
    }

    /// <returns>One lock for each acquired offset, in order.</returns>
    public List<RecordLock> AddLocks(
        SharePartitionKey partition, List<ShareFetchResponse.AcquiredRecordsStruct> ranges, TimeSpan requestedAt)
    {
        lock (_gate)
        {
            var now = Now;
            var added = new List<RecordLock>();
            foreach (var range in ranges)
            {
                for (var offset = range.FirstOffset; offset <= range.LastOffset; offset++)
                {
                    if (_held.TryGetValue((partition, offset), out var earlier) && earlier.IsValidAt(now))
                    {
                        // The broker has forgotten its locks, as it does in a new leader epoch.
                        LosePartition(partition);
                    }

                    added.Add(new(this, partition, offset, range.DeliveryCount)
                    {
                        ExpiresAt = requestedAt + _duration,
                        HeldSince = now,
                    });
                }
            }

            added.ForEach(held => _held[(partition, held.Offset)] = held);
            _checkDueAt = Min(_checkDueAt, now + (_duration / ChecksPerLock));
            return added;
        }
    }

    /// <returns>False if the record is no longer this consumer's.</returns>
    public bool TryHandOut(RecordLock held)
    {
        lock (_gate)
        {
            var now = Now;
            if (held.Outcome is not null || !held.IsValidAt(now))
            {
                return false;
            }

            held.IsHandedOut = true;
            held.IsRenewable = true;
            held.HeldSince = now;
            _lastHandOutAt = now;
            return true;
        }
    }

    /// <summary>Queues a record's outcome, unless it has one.</summary>
    public void Acknowledge(RecordLock held, ShareAckType outcome)
    {
        lock (_gate)
        {
            if (held.Outcome is not null)
            {
                return;
            }

            held.Outcome = outcome;
            if (!held.IsValidAt(Now))
            {
                ReportLostOutcomes([held], ErrorCode.InvalidRecordState);
                return;
            }

            _outcomes.Locks.Add(held);
            if (_outcomesDueAt == Never)
            {
                _outcomesDueAt = Now + Linger;
                wake();
            }
        }
    }

    public void ShortenRenewals(RecordLock held)
    {
        lock (_gate)
        {
            held.IsLeftBehind = true;
        }
    }

    /// <summary>Queues the release of all records that the application has not got.</summary>
    public void ReleaseUnreadRecords()
    {
        lock (_gate)
        {
            foreach (var held in _held.Values.Where(held => !held.IsHandedOut))
            {
                Acknowledge(held, ShareAckType.Unread);
            }
        }
    }

    public async Task<ErrorCode> RenewAsync(RecordLock held)
    {
        ShareAcks renewals;
        lock (_gate)
        {
            if (!held.IsValidAt(Now))
            {
                return ErrorCode.InvalidRecordState;
            }

            renewals = _renewals;
            renewals.Locks.Add(held);
        }

        wake();
        var errors = await renewals.Completion.Task.ConfigureAwait(false);
        return errors.GetValueOrDefault(held.Partition, held.IsLost ? ErrorCode.InvalidRecordState : ErrorCode.None);
    }

    /// <summary>
    /// Completes when each acknowledgement made so far is confirmed or lost. <see cref="TakeError"/> tells which.
    /// </summary>
    public Task FlushAsync()
    {
        lock (_gate)
        {
            if (_outcomes.Locks.Count == 0)
            {
                return _sentOutcomes;
            }

            _outcomesDueAt = TimeSpan.Zero;
            wake();
            return _outcomes.Completion.Task;
        }
    }

    /// <summary>Returns and clears the first acknowledgement error; None if there was no error.</summary>
    public ErrorCode TakeError()
    {
        lock (_gate)
        {
            var error = _unreportedError;
            _unreportedError = ErrorCode.None;
            return error;
        }
    }

    /// <summary>Takes the outcomes to send. There may be none.</summary>
    public ShareAcks TakeOutcomes()
    {
        ShareAcks taken;
        lock (_gate)
        {
            taken = _outcomes;
            _outcomes = new(isRenewal: false);
            _outcomesDueAt = Never;
            ReportLostOutcomes(RemoveInvalidLocks(taken), ErrorCode.InvalidRecordState);
            taken.Locks.ForEach(held => _held.Remove((held.Partition, held.Offset)));
            _sentOutcomes = taken.Locks.Count > 0 ? taken.Completion.Task : Task.CompletedTask;
        }

        taken.BuildRanges();
        return taken;
    }

    /// <returns>Null if no renewal is due.</returns>
    public ShareAcks? TakeRenewals()
    {
        lock (_gate)
        {
            CheckLocksIfDue();
            if (_renewals.Locks.Count == 0)
            {
                return null;
            }

            var taken = _renewals;
            _renewals = new(isRenewal: true);
            taken.Locks.RemoveAll(held => held.Outcome is not null);
            RemoveInvalidLocks(taken);
            taken.BuildRanges();
            return taken;
        }
    }

    /// <summary>Applies the broker's response to acknowledgements.</summary>
    public void CompleteAcks(ShareAcks acks, Dictionary<SharePartitionKey, ErrorCode> errors, TimeSpan requestedAt)
    {
        lock (_gate)
        {
            if (acks.IsRenewal)
            {
                acks.Locks.ForEach(held => ApplyRenewal(held, errors.GetValueOrDefault(held.Partition), requestedAt));
            }
            else
            {
                foreach (var (partition, error) in errors)
                {
                    ReportLostOutcomes(acks.Locks.FindAll(held => held.Partition == partition), error);
                    LosePartition(partition);
                }
            }

            acks.Completion.TrySetResult(errors);
        }
    }

    /// <summary>Gives up all locks, because the share session has ended.</summary>
    /// <param name="sent">The acknowledgements of the last request.</param>
    public void LoseSession(ShareAcks? sent, ErrorCode reason)
    {
        lock (_gate)
        {
            LoseLocks(_held.Values);
            foreach (var acks in new[] { sent, TakeRenewals(), TakeOutcomes() })
            {
                if (acks is { Completion.Task.IsCompleted: false })
                {
                    CompleteAcks(acks, acks.Ranges.Keys.ToDictionary(key => key, _ => reason), Now);
                }
            }
        }
    }

    public void LosePartition(SharePartitionKey partition) =>
        LoseLocks(_held.Values.Where(held => held.Partition == partition));

    /// <summary>Gives up locks. If the broker still has them, their records return when they expire.</summary>
    public void LoseLocks(IEnumerable<RecordLock> locks)
    {
        lock (_gate)
        {
            foreach (var held in locks.ToList())
            {
                held.IsLost = true;

                // A later delivery may have taken its place.
                if (_held.GetValueOrDefault((held.Partition, held.Offset)) == held)
                {
                    _held.Remove((held.Partition, held.Offset));
                }
            }
        }
    }

    private static TimeSpan Min(TimeSpan first, TimeSpan second) => first < second ? first : second;

    private List<RecordLock> RemoveInvalidLocks(ShareAcks acks)
    {
        var now = Now;
        var invalid = acks.Locks.FindAll(held => !held.IsValidAt(now));
        LoseLocks(invalid);
        acks.Locks.RemoveAll(held => held.IsLost);
        return invalid;
    }

    private void CheckLocksIfDue()
    {
        var now = Now;
        if (now < _checkDueAt)
        {
            return;
        }

        LoseLocks(_held.Values.Where(held => !held.IsValidAt(now)));
        var threshold = now + (_duration * RenewalThreshold);
        foreach (var held in _held.Values.Where(held => held.Outcome is null && held.ExpiresAt <= threshold))
        {
            RenewOrRelease(held, now);
        }

        _checkDueAt = _held.Count > 0 ? now + (_duration / ChecksPerLock) : Never;
    }

    private void RenewOrRelease(RecordLock held, TimeSpan now)
    {
        var limit = held.IsLeftBehind ? MaxTimeLeftBehind : maxProcessingTime;
        if (limit != Timeout.InfiniteTimeSpan && now - held.HeldSince >= limit)
        {
            held.IsRenewable = false;
        }

        // A record that waits behind a long job goes to another member. On Kafka that uses a delivery, so a redelivered
        // record is kept for as long as possible.
        var mayWait = held is { DeliveryCount: > 1, IsRenewable: true };
        if (!held.IsHandedOut && !mayWait)
        {
            Acknowledge(held, ShareAckType.Unread);
        }
        else if (held.IsRenewable)
        {
            _renewals.Locks.Add(held);
        }
    }

    private void ApplyRenewal(RecordLock held, ErrorCode error, TimeSpan requestedAt)
    {
        if (error == ErrorCode.None)
        {
            held.ExpiresAt = requestedAt + _duration;
            return;
        }

        // The group may merely forbid renewals, so a record in hand can still be acknowledged in time.
        held.IsRenewable = false;
        if (!held.IsHandedOut && error != ErrorCode.InvalidRequest)
        {
            LoseLocks([held]);
        }
    }

    private void ReportLostOutcomes(List<RecordLock> locks, ErrorCode error)
    {
        if (locks.Find(held => held.IsHandedOut) is not { } first)
        {
            return;
        }

        if (_unreportedError == ErrorCode.None)
        {
            _unreportedError = error;
        }

        if (Now >= _nextWarningAt)
        {
            _nextWarningAt = Now + _duration;
            NotAcknowledged(logger, group, first.Partition.Partition, first.Offset, error);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Share group {Group}: records of {Partition} from offset {Offset} on could not be acknowledged "
            + "({Code}), and may be delivered again. The connection or leader changed, or their locks have expired: "
            + "set MaxProcessingTime for long jobs")]
    private static partial void NotAcknowledged(
        ILogger logger, string group, TopicPartition partition, long offset, ErrorCode code);
}
