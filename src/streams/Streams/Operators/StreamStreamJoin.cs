using Milena.Client;

namespace Milena.Streams;

/// <summary>Stores the records of one side of a join, so that later records of the other side can match them.</summary>
internal sealed class JoinWindow<TKey, TValue>(string store) : Operator<TKey, TValue, TKey, TValue>
{
    private JoinWindowStore<TKey, TValue> _store = null!;
    private Watermarks _watermarks = null!;

    public override void Open(TaskContext context)
    {
        _store = context.Store<JoinWindowStore<TKey, TValue>>(store);
        _watermarks = context.Watermarks;
    }

    public override void Receive(in Record<TKey, TValue> record)
    {
        Forward(record);
        if (record.HasKey)
        {
            _store.SetExpiryLimit(_watermarks.LimitMs);
            _store.Add(record.Key, record.MaybeValue, record.TimestampMs);
        }
    }
}

/// <summary>
/// One side of a join of two streams. Searches the other side's store for each record's partners: the records with the
/// same key and a timestamp within the join window.
/// </summary>
/// <param name="otherStoreName">The store of the other side.</param>
/// <param name="unmatchedStoreName">The store of records that wait for a partner; null if none wait.</param>
/// <param name="isThis">Whether this is the side on which the join was called.</param>
/// <param name="standsAlone">Whether this side's records are also emitted if they have no partner.</param>
/// <param name="join">Takes this side's value first.</param>
internal sealed class StreamJoinSide<TKey, TValue, TOther, TResult>(
    string otherStoreName,
    string? unmatchedStoreName,
    JoinWindows windows,
    bool isThis,
    bool standsAlone,
    ISerde<TValue> values,
    ISerde<TOther> otherValues,
    Func<TKey, TValue, TOther, TResult> join)
    : Operator<TKey, TValue, TKey, TResult>
{
    private readonly long _beforeMs = isThis ? windows.BeforeMs : windows.AfterMs;
    private readonly long _afterMs = isThis ? windows.AfterMs : windows.BeforeMs;
    private readonly long _thisWaitMs = windows.AfterMs + windows.GraceMs;
    private readonly long _otherWaitMs = windows.BeforeMs + windows.GraceMs;
    private readonly SerdeBytes<TValue> _values = new(values, unmatchedStoreName ?? "", isKey: false);
    private readonly SerdeBytes<TOther> _otherValues = new(otherValues, unmatchedStoreName ?? "", isKey: false);
    private JoinWindowStore<TKey, TOther> _otherStore = null!;
    private UnmatchedStore<TKey>? _unmatchedStore;
    private TaskContext _context = null!;

    private enum Outcome
    {
        Invalid,
        Paired,
        NoPartnerYet,
        NoPartner,
    }

    /// <summary>The time that decides whether a waiting record can still get a partner.</summary>
    private long NowMs => Math.Min(_unmatchedStore!.LatestMs, _context.Watermarks.LimitMs);

    public override void Open(TaskContext context)
    {
        _context = context;
        _otherStore = context.Store<JoinWindowStore<TKey, TOther>>(otherStoreName);
        if (unmatchedStoreName is not null)
        {
            var store = context.Store<UnmatchedStore<TKey>>(unmatchedStoreName);
            _unmatchedStore = store;
            store.LatestMs = context.StepTimes.Restore(unmatchedStoreName, () => store.LatestMs);
        }
    }

    public override void Receive(in Record<TKey, TValue> record)
    {
        if (_unmatchedStore is not null)
        {
            _unmatchedStore.LatestMs = Math.Max(_unmatchedStore.LatestMs, record.TimestampMs);
        }

        var outcome = EmitMatches(record);
        switch (outcome)
        {
            case Outcome.Invalid:
                _context.Drop(DroppedRecords.NoKeyOrValue);
                break;
            case Outcome.NoPartner when standsAlone:
                Forward(record.With(Maybe.Of(join(record.Key, record.Value, default!))));
                break;
            case Outcome.NoPartnerYet when standsAlone:
                using (var bytes = _values.Write(record.Value))
                {
                    _unmatchedStore!.Add(record.Key, record.TimestampMs, isThis, bytes.Span, record.TimestampMs);
                }

                break;
        }
    }

    public override void CloseDue(long limitMs)
    {
        if (_unmatchedStore is not null)
        {
            // Do not wait for the scheduled search. It follows the newest waiting record, which can be hours ahead of
            // the watermark, and the next step's windows would close without the older ones.
            var nowMs = Math.Min(_unmatchedStore.LatestMs, limitMs);
            EmitExpiredUnmatched(nowMs, nowMs, []);
        }
    }

    /// <summary>
    /// Emits a result for each of the record's partners. If the record's timestamp closes windows, their unmatched
    /// records are emitted first, because they are older.
    /// </summary>
    private Outcome EmitMatches(in Record<TKey, TValue> record)
    {
        if (!record.HasKey || !record.HasValue)
        {
            return record.HasValue && standsAlone ? Outcome.NoPartner : Outcome.Invalid;
        }

        var timeMs = record.TimestampMs;
        if (_unmatchedStore is not null && timeMs == _unmatchedStore.LatestMs && IsSearchDue(_unmatchedStore))
        {
            _unmatchedStore.ScheduleNextSearch(NowMs, _thisWaitMs, _otherWaitMs);
            EmitExpiredUnmatched(NowMs, timeMs, record.Headers);
        }

        var firstMs = Math.Max(0, timeMs - _beforeMs);
        var lastMs = Math.Max(0, timeMs + _afterMs);
        // A late record does not wait: the other side's store may already have removed its possible partners.
        var canWait = _unmatchedStore is not null && lastMs >= NowMs;
        var outcome = canWait ? Outcome.NoPartnerYet : Outcome.NoPartner;
        var fromMs = Math.Max(firstMs, _otherStore.GetFirstVisibleMs(_context.Watermarks));
        foreach (var (partnerMs, partner) in _otherStore.Fetch(record.Key, fromMs, lastMs))
        {
            outcome = Outcome.Paired;
            _unmatchedStore?.Remove(record.Key, partnerMs, !isThis, timeMs);
            Forward(record.With(Maybe.Of(join(record.Key, record.Value, partner)), Math.Max(timeMs, partnerMs)));
        }

        if (outcome != Outcome.Paired && fromMs > firstMs)
        {
            _context.ReportLoss(DroppedRecords.PartnersExpired);
        }

        return outcome;
    }

    private bool IsSearchDue(UnmatchedStore<TKey> store) =>
        store.NextSearchMs != long.MaxValue && store.NextSearchMs + _afterMs + windows.GraceMs < NowMs;

    /// <summary>Emits the unmatched records of both sides that can no longer get a partner.</summary>
    private void EmitExpiredUnmatched(
        long nowMs, long timestampMs, IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        foreach (var closed in _unmatchedStore!.FindClosed(nowMs, _thisWaitMs, _otherWaitMs))
        {
            foreach (var value in closed.Values)
            {
                try
                {
                    var result = JoinWithoutPartner(closed.Key, value, isOfThisSide: closed.IsThis == isThis);
                    Forward(
                        new Record<TKey, TResult>(
                            new Maybe<TKey>(closed.Key), Maybe.Of(result), closed.TimestampMs, headers));
                }
                catch (Exception e) when (e is not StreamsException)
                {
                    _context.SkipOrThrow(e);
                }
            }

            // Remove the records only after they were forwarded, so that a task that fails earlier finds them again.
            _unmatchedStore.Remove(closed.Entry, timestampMs);
        }
    }

    private TResult JoinWithoutPartner(TKey key, ReadOnlySpan<byte> value, bool isOfThisSide)
    {
        if (isOfThisSide)
        {
            return join(key, _values.Read(value), default!);
        }

        return join(key, default!, _otherValues.Read(value));
    }
}
