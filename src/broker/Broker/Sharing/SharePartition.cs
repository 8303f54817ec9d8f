using Milena.Coordinators.Share;
using Milena.Model;

namespace Milena.Broker.Sharing;

/// <summary>What a share group allows in one partition.</summary>
/// <param name="MaxRecordLocks">New records are acquired only while fewer than this many are in flight.</param>
/// <param name="MaxDeliveries">How often a record is given to a consumer before the group gives it up.</param>
/// <param name="LockMs">How long a consumer may keep a record before it must have responded.</param>
public sealed record ShareLimits(int MaxRecordLocks, int MaxDeliveries, int LockMs)
{
    private const int MaxBackoffDoublings = 30;

    /// <summary>
    /// How long a record is held back after its first release. The time doubles with each further release; 0 disables
    /// the backoff.
    /// </summary>
    public int ReleaseBackoffMs { get; init; }

    public int MaxReleaseBackoffMs { get; init; } = 60_000;

    /// <summary>Records that are given up are written to another topic.</summary>
    public bool KeepsDeadLetters { get; init; }

    /// <summary>No two records of one key are acquired at the same time.</summary>
    public bool OrdersByKey { get; init; }

    /// <summary>How long a record is held back after this many deliveries.</summary>
    public long BackoffOf(short deliveries)
    {
        var doublings = Math.Clamp(deliveries - 1, 0, MaxBackoffDoublings);
        var maxBackoffMs = Math.Max(ReleaseBackoffMs, MaxReleaseBackoffMs);
        return Math.Min((long)ReleaseBackoffMs << doublings, maxBackoffMs);
    }
}

/// <summary>A batch as it lies in the log.</summary>
/// <param name="Last">Inclusive.</param>
/// <param name="HasRecords">
/// False for what consumers never see: control records, and those of aborted transactions where only committed ones
/// count.
/// </param>
public readonly record struct LogBatch(long First, long Last, bool HasRecords);

/// <summary>Records that a consumer has been given.</summary>
public readonly record struct AcquiredRange(long First, long Last, short DeliveryCount);

/// <summary>The types of acknowledgement, with the protocol's numbers.</summary>
public enum AcknowledgeType : sbyte
{
    /// <summary>There is no such record: compaction took it, or it is a control record.</summary>
    Gap = 0,
    Accept = 1,
    Release = 2,
    Reject = 3,

    /// <summary>The consumer needs more time.</summary>
    Renew = 4,
}

/// <summary>A consumer's acknowledgement of a range of records.</summary>
/// <param name="Last">Inclusive.</param>
/// <param name="Types">One for all of them, or one for each.</param>
public readonly record struct Acknowledgement(long First, long Last, IReadOnlyList<sbyte> Types);

/// <summary>A change of state for the share coordinator to persist.</summary>
/// <param name="CompleteCount">The number of complete records from the start offset on.</param>
public sealed record ShareChange(long StartOffset, int CompleteCount, IReadOnlyList<StateBatch> Batches);

/// <summary>
/// The state of one partition for a share group, on the partition's leader: which consumer holds which records, and the
/// delivery state of the others.
/// </summary>
/// <remarks>
/// No clock, no I/O, one thread at a time. Acknowledgements are confirmed when the result of <see cref="TakeChanges"/>
/// is persisted. If that fails for good, the instance is dropped and a new one starts from the share coordinator's
/// state. Only records whose acknowledgement was not confirmed may then be delivered again.
/// </remarks>
public sealed class SharePartition
{
    /// <summary>
    /// The most offsets in flight, whatever the size of the batches. The state of the window must fit into one record.
    /// </summary>
    private const int MaxWindow = 20_000;

    /// <summary>How long records are held back that the dead-letter topic has not taken.</summary>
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

    /// <summary>All records below this offset are complete.</summary>
    public long StartOffset { get; private set; }

    /// <summary>Nothing from here on was given to a consumer.</summary>
    public long EndOffset => _inFlight.Count > 0 ? _inFlight[_inFlight.Count - 1].Last + 1 : StartOffset;

    /// <summary>True if there are changes for the share coordinator to persist.</summary>
    public bool HasChanges => _hasChanges;

    /// <summary>The number of ranges in flight. It bounds the cost of an operation.</summary>
    public int RangeCount => _inFlight.Count;

    /// <summary>
    /// The offset from which to read the log for a consumer; null if no record is free and the window is full.
    /// </summary>
    public long? NextOffset(long nowMs)
    {
        for (var index = 0; index < _inFlight.Count; index++)
        {
            if (_inFlight[index].IsFree(nowMs))
            {
                return _inFlight[index].First;
            }
        }

        var hasRoom = EndOffset - StartOffset < Limits.MaxRecordLocks;
        return hasRoom ? EndOffset : null;
    }

    /// <summary>Gives records to a consumer.</summary>
    /// <param name="from">Where the log was read from, see <see cref="NextOffset"/>.</param>
    /// <param name="batches">
    /// The batches that were read. They are enumerated only until the consumer has enough.
    /// </param>
    /// <param name="maxRecords">A batch that is begun is given as a whole, unless <paramref name="isStrict"/>.</param>
    /// <returns>
    /// The acquired records, in order. Each batch between the first and the last range contains some of them.
    /// </returns>
    public List<AcquiredRange> Acquire(
        string member, long from, IEnumerable<LogBatch> batches, int maxRecords, bool isStrict, long nowMs)
    {
        var next = Math.Max(from, StartOffset);
        if (Limits.OrdersByKey)
        {
            _keyOrder.Begin(Flight, StartOffset, next, nowMs);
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
                _inFlight.Change(next, last, batch.HasRecords ? acquisition.Take : ArchiveIfFree);
            }

            next = last + 1;
        }

        _hasChanges |= acquisition.HasGivenUp;
        TrimWindow();
        return acquisition.Taken;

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
    /// In order, none of an offset twice; see <see cref="AcknowledgementRules"/>.
    /// </param>
    /// <returns>INVALID_RECORD_STATE where the consumer does not have one of the records, or no longer.</returns>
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
    /// When <see cref="Expire"/> has something to do, or a record that was held back may be given out; null where that
    /// is never.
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

    /// <summary>The log has no records below that offset any more.</summary>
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
    /// Takes the records that the group has given up since the last call, in order. They are not complete until
    /// <see cref="SettleDeadLetters"/> archives them.
    /// </summary>
    public List<DeadLetter> TakeDeadLetters()
    {
        List<DeadLetter> letters = [.. _deadLetters.OrderBy(letter => letter.First)];
        _deadLetters.Clear();
        return letters;
    }

    /// <summary>
    /// Archives the records that the dead-letter topic has. The others are delivered again; those that have had all
    /// their deliveries are given up again.
    /// </summary>
    /// <param name="writtenEndOffset">The topic has the records below this offset.</param>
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

    /// <summary>The state of each record in flight, for tests.</summary>
    public IEnumerable<InFlight> Flight => Enumerable.Range(0, _inFlight.Count).Select(index => _inFlight[index]);

    private static InFlight UnlockWithState(InFlight range, DeliveryState state) =>
        range with { State = state, Member = null, UntilMs = 0, IsUnwritten = true };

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

        var availableAtMs = Limits.ReleaseBackoffMs == 0 ? 0 : nowMs + Limits.BackoffOf(range.Deliveries);
        return UnlockWithState(range, DeliveryState.Available) with { UntilMs = availableAtMs };
    }

    private InFlight ArchiveOrDeadLetter(InFlight range, bool isRejected)
    {
        if (!Limits.KeepsDeadLetters)
        {
            return UnlockWithState(range, DeliveryState.Archived);
        }

        _deadLetters.Add(new(range.First, range.Last, range.Deliveries, isRejected));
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

    /// <summary>How far a batch may be given out: new records only while few enough are in flight.</summary>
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
