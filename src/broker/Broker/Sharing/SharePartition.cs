using Milena.Coordinators.Share;
using Milena.Model;
using Milena.Platform;

namespace Milena.Broker.Sharing;

/// <summary>A share group's delivery limits, which apply to each partition.</summary>
/// <param name="MaxRecordLocks">New records are acquired only while fewer than this many are in flight.</param>
/// <param name="MaxDeliveries">The maximum number of delivery attempts for a record.</param>
/// <param name="LockMs">The acquisition lock duration: the time that a consumer has to acknowledge a record.</param>
public sealed record ShareLimits(int MaxRecordLocks, int MaxDeliveries, int LockMs)
{
    /// <summary>
    /// How long a record is held back after its first release. The time doubles with each further release; 0 disables
    /// the backoff.
    /// </summary>
    public int ReleaseBackoffMs { get; init; }

    public int MaxReleaseBackoffMs { get; init; } = 60_000;

    /// <summary>Whether records that are rejected or reach the delivery limit go to a dead-letter topic.</summary>
    public bool KeepsDeadLetters { get; init; }

    /// <summary>No two records of one key are acquired at the same time.</summary>
    public bool OrdersByKey { get; init; }

    /// <summary>How long a record is held back after this many deliveries.</summary>
    public long GetBackoffMs(short deliveries)
    {
        var first = TimeSpan.FromMilliseconds(ReleaseBackoffMs);
        var max = TimeSpan.FromMilliseconds(Math.Max(ReleaseBackoffMs, MaxReleaseBackoffMs));
        return (long)new Backoff(first, max).GetDelay(deliveries).TotalMilliseconds;
    }
}

/// <summary>The offset range of a batch in the log.</summary>
/// <param name="Last">The last offset, inclusive.</param>
/// <param name="HasRecords">
/// False if the batch has nothing to deliver: it is a control batch, or it is aborted and the group is read_committed.
/// </param>
public readonly record struct LogBatch(long First, long Last, bool HasRecords);

/// <summary>Records that a consumer has been given.</summary>
public readonly record struct AcquiredRange(long First, long Last, short DeliveryCount);

/// <summary>The types of acknowledgement, with the protocol's numbers.</summary>
public enum AcknowledgeType : sbyte
{
    /// <summary>The offset has no record for consumers: it was compacted away, or holds a control record.</summary>
    Gap = 0,
    Accept = 1,
    Release = 2,
    Reject = 3,

    /// <summary>The consumer needs more time.</summary>
    Renew = 4,
}

/// <summary>A consumer's acknowledgement of a range of records.</summary>
/// <param name="Last">The last offset, inclusive.</param>
/// <param name="Types">Either one <see cref="AcknowledgeType"/> for the whole range, or one per offset.</param>
public readonly record struct Acknowledgement(long First, long Last, IReadOnlyList<sbyte> Types)
{
    /// <summary>Whether the application never got the records. Their release then does not use a delivery.</summary>
    public bool IsUnread { get; init; }
}

/// <summary>A change of state for the share coordinator to persist.</summary>
/// <param name="CompleteCount">The number of complete records from the start offset on.</param>
public sealed record ShareChange(long StartOffset, int CompleteCount, IReadOnlyList<StateBatch> Batches);

/// <summary>
/// The state of one partition for a share group, on the partition's leader: which consumer holds which records, and the
/// delivery state of the others.
/// </summary>
/// <remarks>
/// A state machine without clock or I/O; not thread-safe. It tracks the "window" of offsets from
/// <see cref="StartOffset"/> to <see cref="EndOffset"/>. Acknowledgements are confirmed once the result of
/// <see cref="TakeChanges"/> is persisted. If that fails permanently, a new instance starts from the share
/// coordinator's state. Only records whose acknowledgement was not confirmed may then be delivered again.
/// </remarks>
public sealed class SharePartition
{
    /// <summary>
    /// A hard limit on the offsets in flight, even for very large batches, so that the persisted state fits in a
    /// record.
    /// </summary>
    private const int MaxWindow = 20_000;

    /// <summary>
    /// The delay before records become available again after a failed write to the dead-letter topic.
    /// </summary>
    private const int DeadLetterPauseMs = 1000;

    private readonly InFlightList _inFlight = new();
    private readonly KeyOrder _keyOrder = new();
    private readonly List<DeadLetter> _deadLetters = [];
    private bool _hasChanges;

    public SharePartition(ShareLimits limits, long startOffset, IReadOnlyList<StateBatch> batches)
    {
        Limits = limits;
        StartOffset = startOffset;
        foreach (var batch in batches.Where(batch => batch.Last >= startOffset))
        {
            // Offsets that the coordinator does not list were in flight and unacknowledged when the former leader
            // stopped.
            ExtendWindowTo(batch.First - 1);
            var first = Math.Max(batch.First, startOffset);
            var state = (DeliveryState)batch.State;
            _inFlight.Add(
                new(first, batch.Last, state, batch.DeliveryCount, Member: null, UntilMs: 0, IsUnwritten: false));
        }

        TrimWindow();
    }

    /// <summary>The group's limits. An administrator may change them at any time.</summary>
    public ShareLimits Limits { get; set; }

    /// <summary>Grows whenever records begin a backoff, which may make <see cref="NextDueMs"/> earlier.</summary>
    internal long BackoffCount { get; private set; }

    /// <summary>All records below this offset are complete.</summary>
    public long StartOffset { get; private set; }

    /// <summary>The offset after the window. No record at or after it has been delivered.</summary>
    public long EndOffset => _inFlight.Count > 0 ? _inFlight[_inFlight.Count - 1].Last + 1 : StartOffset;

    /// <summary>True if there are changes for the share coordinator to persist.</summary>
    public bool HasChanges => _hasChanges;

    /// <summary>Whether records have no delivery left, and still wait to be given up.</summary>
    internal bool HasExhaustedRecords => InFlightRanges.Any(IsExhausted);

    /// <summary>The number of ranges in flight. It bounds the cost of an operation.</summary>
    public int RangeCount => _inFlight.Count;

    /// <summary>
    /// The offset from which to read the log for a consumer; null if no record is free and the window is full.
    /// </summary>
    /// <remarks>
    /// Records that wait for their key are passed. A read ends with its segment or its byte limit, so one that began at
    /// such a record might never reach the other keys.
    /// </remarks>
    public long? NextOffset(long nowMs)
    {
        if (Limits.OrdersByKey)
        {
            _keyOrder.Begin(InFlightRanges, StartOffset, from: StartOffset, nowMs);
        }

        for (var index = 0; index < _inFlight.Count; index++)
        {
            var range = _inFlight[index];
            if (range.IsFree(nowMs) && FindDeliverable(range.First, range.Last) is { } offset)
            {
                return offset;
            }
        }

        var hasRoom = EndOffset - StartOffset < Limits.MaxRecordLocks;
        return hasRoom ? FindDeliverable(EndOffset, StartOffset + Limits.MaxRecordLocks - 1) : null;

        long? FindDeliverable(long first, long last) =>
            Limits.OrdersByKey ? _keyOrder.FindUnblockedOffset(first, last) : first;
    }

    /// <summary>Acquires available records for a consumer.</summary>
    /// <param name="from">Where the log was read from, see <see cref="NextOffset"/>.</param>
    /// <param name="batches">
    /// The batches that were read. They are enumerated only until the consumer has enough.
    /// </param>
    /// <param name="maxRecords">
    /// The record limit. Unless <paramref name="isStrict"/>, the last batch may exceed it.
    /// </param>
    /// <returns>
    /// The acquired records, in order. Each batch between the first and the last range contains some of them.
    /// </returns>
    public List<AcquiredRange> Acquire(
        string member, long from, IEnumerable<LogBatch> batches, int maxRecords, bool isStrict, long nowMs)
    {
        var next = Math.Max(from, StartOffset);
        if (Limits.OrdersByKey)
        {
            _keyOrder.Begin(InFlightRanges, StartOffset, next, nowMs);
        }

        var keyOrder = Limits.OrdersByKey ? _keyOrder : null;
        var acquisition = new Acquisition(member, maxRecords, isStrict, nowMs, Limits, keyOrder, ArchiveOrDeadLetter);
        foreach (var batch in batches.Where(batch => batch.Last >= from))
        {
            if (acquisition.IsFull)
            {
                break;
            }

            // The response holds consecutive batches, so it ends at a batch that has nothing for this consumer.
            if (acquisition.Count > 0 && !HasFreeRecord(Math.Max(next, batch.First), batch.Last, nowMs))
            {
                break;
            }

            var last = ClampToWindow(batch.Last);
            if (last < next)
            {
                break;
            }

            ExtendWindowTo(last);
            if (batch.First > next)
            {
                // Compaction has removed the offsets before this batch.
                _inFlight.Change(next, Math.Min(batch.First - 1, last), ArchiveIfFree);
                next = batch.First;
            }

            if (next <= last)
            {
                _inFlight.Change(next, last, batch.HasRecords ? acquisition.AcquireRange : ArchiveIfFree);
            }

            next = last + 1;
        }

        _hasChanges |= acquisition.HasGivenUp;
        TrimWindow();
        return acquisition.AcquiredRanges;

        void ArchiveIfFree(InFlight range, Action<InFlight> put)
        {
            var replacement = range.IsFree(nowMs) ? UnlockWithState(range, DeliveryState.Archived) : range;
            put(replacement);
        }
    }

    /// <summary>
    /// Stores the hash of a record's key, if records are ordered by key. Call it before the record's batch is
    /// processed.
    /// </summary>
    public void SetKeyHash(long offset, ulong key) => _keyOrder.SetKeyHash(offset, key);

    /// <summary>Applies a consumer's acknowledgements, either all of them or none.</summary>
    /// <param name="acknowledgements">
    /// Sorted, non-overlapping ranges; see <see cref="AcknowledgementRules"/>.
    /// </param>
    /// <returns>INVALID_RECORD_STATE if the consumer does not currently hold all of the records.</returns>
    public ErrorCode Acknowledge(string member, IReadOnlyList<Acknowledgement> acknowledgements, long nowMs)
    {
        foreach (var acknowledgement in acknowledgements)
        {
            if (!IsAcquiredBy(member, Math.Max(acknowledgement.First, StartOffset), acknowledgement.Last))
            {
                return ErrorCode.InvalidRecordState;
            }
        }

        foreach (var acknowledgement in acknowledgements.Where(acknowledgement => acknowledgement.Last >= StartOffset))
        {
            AcknowledgeRange(acknowledgement, nowMs);
        }

        TrimWindow();
        return ErrorCode.None;
    }

    private void AcknowledgeRange(Acknowledgement acknowledgement, long nowMs)
    {
        var (first, last, types) = acknowledgement;
        _inFlight.Change(Math.Max(first, StartOffset), last, (range, put) =>
        {
            if (acknowledgement is { IsUnread: true, Types: [(sbyte)AcknowledgeType.Release] })
            {
                _hasChanges = true;
                put(UnlockWithState(range, DeliveryState.Available) with
                {
                    Deliveries = (short)(range.Deliveries - 1),
                });
                return;
            }

            if (types.Count == 1)
            {
                put(ApplyAcknowledgement(range, (AcknowledgeType)types[0], nowMs));
                return;
            }

            for (var offset = range.First; offset <= range.Last; offset++)
            {
                var type = (AcknowledgeType)types[(int)(offset - first)];
                put(ApplyAcknowledgement(range with { First = offset, Last = offset }, type, nowMs));
            }
        });
    }

    /// <summary>Releases all records of a consumer that is gone.</summary>
    public void Release(string member, long nowMs) => ReleaseMatchingRanges(range => range.Member == member, nowMs);

    /// <summary>Releases the records whose locks have expired.</summary>
    public void Expire(long nowMs) => ReleaseMatchingRanges(range => range.UntilMs <= nowMs, nowMs);

    /// <summary>
    /// The earliest time at which a lock expires or a redelivery backoff ends; null if there is neither.
    /// </summary>
    public long? NextDueMs(long nowMs)
    {
        long? due = null;
        for (var index = 0; index < _inFlight.Count; index++)
        {
            var range = _inFlight[index];
            var isBackingOff = range.State == DeliveryState.Available && range.UntilMs > nowMs;
            if (range.State == DeliveryState.Acquired || isBackingOff)
            {
                due = Math.Min(due ?? long.MaxValue, range.UntilMs);
            }
        }

        return due;
    }

    /// <summary>Advances the start offset past records that have been deleted from the log.</summary>
    public void LogStartMoved(long logStartOffset)
    {
        if (logStartOffset > StartOffset)
        {
            _inFlight.DropBelow(logStartOffset);
            StartOffset = logStartOffset;
            _hasChanges = true;
            TrimWindow();
        }
    }

    /// <summary>
    /// Removes and returns the records that are waiting for the dead-letter topic, in order. They are not complete
    /// until <see cref="SettleDeadLetters"/> archives them.
    /// </summary>
    public List<DeadLetter> TakeDeadLetters()
    {
        List<DeadLetter> letters = [.. _deadLetters.OrderBy(letter => letter.First)];
        _deadLetters.Clear();
        return letters;
    }

    /// <summary>
    /// Archives the records that were written to the dead-letter topic. The others become available again after a
    /// pause. If they have reached the delivery limit, the next acquisition dead-letters them again instead of
    /// delivering them.
    /// </summary>
    /// <param name="writtenEndOffset">The records below this offset were written.</param>
    public void SettleDeadLetters(IReadOnlyList<DeadLetter> letters, long writtenEndOffset, long nowMs)
    {
        foreach (var letter in letters.Where(letter => letter.Last >= StartOffset))
        {
            _hasChanges = true;
            _inFlight.Change(Math.Max(letter.First, StartOffset), letter.Last, (range, put) =>
            {
                var firstUnwritten = Math.Clamp(writtenEndOffset, range.First, range.Last + 1);
                if (firstUnwritten > range.First)
                {
                    put(UnlockWithState(range with { Last = firstUnwritten - 1 }, DeliveryState.Archived));
                }

                if (firstUnwritten <= range.Last)
                {
                    put(UnlockWithState(range with { First = firstUnwritten }, DeliveryState.Available) with
                    {
                        UntilMs = nowMs + DeadLetterPauseMs,
                    });
                }
            });
        }

        TrimWindow();
    }

    /// <summary>Gives up the records that have no delivery left, as the next acquisition would.</summary>
    internal void GiveUpExhaustedRecords()
    {
        _hasChanges |= HasExhaustedRecords;
        _inFlight.ChangeAll(range => IsExhausted(range) ? ArchiveOrDeadLetter(range, isRejected: false) : range);
        TrimWindow();
    }

    /// <summary>What has changed since the last call; null where nothing has.</summary>
    public ShareChange? TakeChanges()
    {
        if (!_hasChanges)
        {
            return null;
        }

        _hasChanges = false;
        var batches = new List<StateBatch>();
        var completeCount = 0L;
        _inFlight.ChangeAll(range =>
        {
            if (range.IsDone)
            {
                completeCount += range.Count;
            }

            if (range.IsUnwritten)
            {
                // Acquired records are persisted as available, because they would be free if this broker failed.
                var state = range.IsDone ? (sbyte)range.State : DeliveryStates.Available;
                batches.Add(new(range.First, range.Last, state, range.Deliveries));
            }

            return range with { IsUnwritten = false };
        });
        return new ShareChange(StartOffset, (int)completeCount, batches);
    }

    /// <summary>The in-flight ranges, in offset order.</summary>
    public IEnumerable<InFlight> InFlightRanges =>
        Enumerable.Range(0, _inFlight.Count).Select(index => _inFlight[index]);

    private static InFlight UnlockWithState(InFlight range, DeliveryState state) =>
        range with { State = state, Member = null, UntilMs = 0, IsUnwritten = true };

    private bool IsExhausted(InFlight range) =>
        range.State == DeliveryState.Available && range.Deliveries >= Limits.MaxDeliveries;

    private InFlight ApplyAcknowledgement(InFlight range, AcknowledgeType type, long nowMs)
    {
        if (type == AcknowledgeType.Renew)
        {
            return range with { UntilMs = nowMs + Limits.LockMs };
        }

        _hasChanges = true;
        return type switch
        {
            AcknowledgeType.Accept => UnlockWithState(range, DeliveryState.Acknowledged),
            AcknowledgeType.Release => ReleaseRange(range, nowMs),
            AcknowledgeType.Reject => ArchiveOrDeadLetter(range, isRejected: true),
            _ => UnlockWithState(range, DeliveryState.Archived),
        };
    }

    private InFlight ReleaseRange(InFlight range, long nowMs)
    {
        if (range.Deliveries >= Limits.MaxDeliveries)
        {
            return ArchiveOrDeadLetter(range, isRejected: false);
        }

        if (Limits.ReleaseBackoffMs == 0)
        {
            return UnlockWithState(range, DeliveryState.Available);
        }

        BackoffCount++;
        var availableAtMs = nowMs + Limits.GetBackoffMs(range.Deliveries);
        return UnlockWithState(range, DeliveryState.Available) with { UntilMs = availableAtMs };
    }

    private InFlight ArchiveOrDeadLetter(InFlight range, bool isRejected)
    {
        if (!Limits.KeepsDeadLetters)
        {
            return UnlockWithState(range, DeliveryState.Archived);
        }

        _deadLetters.Add(new DeadLetter(range.First, range.Last, range.Deliveries, isRejected));
        return UnlockWithState(range, DeliveryState.Archiving);
    }

    private void ReleaseMatchingRanges(Func<InFlight, bool> shouldRelease, long nowMs)
    {
        _inFlight.ChangeAll(range =>
        {
            if (range.State != DeliveryState.Acquired || !shouldRelease(range))
            {
                return range;
            }

            _hasChanges = true;
            return ReleaseRange(range, nowMs);
        });
        TrimWindow();
    }

    private bool IsAcquiredBy(string member, long first, long last)
    {
        if (last >= EndOffset)
        {
            return false;
        }

        for (var index = _inFlight.IndexOf(first); index < _inFlight.Count && _inFlight[index].First <= last; index++)
        {
            if (_inFlight[index].State != DeliveryState.Acquired || _inFlight[index].Member != member)
            {
                return false;
            }
        }

        return true;
    }

    private bool HasFreeRecord(long first, long last, long nowMs)
    {
        if (last >= EndOffset)
        {
            return true;
        }

        for (var index = _inFlight.IndexOf(first); index < _inFlight.Count && _inFlight[index].First <= last; index++)
        {
            if (_inFlight[index].IsFree(nowMs))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Limits a batch's last offset to what may be acquired without exceeding the in-flight limits.</summary>
    private long ClampToWindow(long last)
    {
        if (last < EndOffset)
        {
            return last;
        }

        if (EndOffset - StartOffset >= Limits.MaxRecordLocks)
        {
            return EndOffset - 1;
        }

        return Math.Min(last, StartOffset + MaxWindow - 1);
    }

    private void ExtendWindowTo(long last)
    {
        if (last >= EndOffset)
        {
            _inFlight.Add(
                new(EndOffset, last, DeliveryState.Available, Deliveries: 0, Member: null, UntilMs: 0, IsUnwritten: false));
        }
    }

    /// <summary>
    /// Trims the window, so that it starts at the first incomplete record and ends after the last record that was ever
    /// delivered.
    /// </summary>
    private void TrimWindow()
    {
        var completeRanges = 0;
        while (completeRanges < _inFlight.Count && _inFlight[completeRanges].IsDone)
        {
            completeRanges++;
        }

        if (completeRanges > 0)
        {
            StartOffset = _inFlight[completeRanges - 1].Last + 1;
            _inFlight.DropBelow(StartOffset);
            _hasChanges = true;
        }

        while (_inFlight.Count > 0
            && _inFlight[_inFlight.Count - 1] is { State: DeliveryState.Available, Deliveries: 0 })
        {
            _inFlight.DropLast();
        }
    }
}
