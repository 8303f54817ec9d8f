namespace Milena.Streams;

/// <summary>
/// Looks up each record's partner in a table. A table with history returns the value at the record's timestamp.
/// </summary>
/// <param name="keyOf">The table's key for a record with a value.</param>
/// <param name="isLeft">Whether records without a partner are emitted too.</param>
/// <param name="buffer">The name of the store in which records wait for late table updates; null for no wait.</param>
/// <param name="graceMs">How long records wait in the buffer, in stream time.</param>
internal sealed class StreamTableJoin<TKey, TValue, TTableKey, TTableValue, TResult>(
    ValueGetter<TTableKey, TTableValue> table,
    Func<Record<TKey, TValue>, Maybe<TTableKey>> keyOf,
    Func<TKey, TValue, TTableValue, TResult> join,
    bool isLeft,
    string? buffer = null,
    long graceMs = 0)
    : Operator<TKey, TValue, TKey, TResult>
{
    private RecordBuffer<TKey, TValue>? _buffer;
    private TaskContext _context = null!;

    public override void Open(TaskContext context)
    {
        _context = context;
        _buffer = buffer is null ? null : context.Store<RecordBuffer<TKey, TValue>>(buffer);
        table.Open(context);
    }

    public override void Receive(in Record<TKey, TValue> record)
    {
        var key = record.HasValue ? keyOf(record) : default;
        // A record without a key has no partner. Only a left join emits it.
        var isKeylessInLeftJoin = isLeft && !record.HasKey;
        var canJoin = key.Has || isKeylessInLeftJoin;
        if (!record.HasValue || !canJoin)
        {
            _context.Drop(DroppedRecords.NoKeyOrValue);
            return;
        }

        if (_buffer is not null && record.HasKey)
        {
            var isBuffered = _buffer.Add(record, _context.Source, graceMs);
            if (isBuffered)
            {
                JoinDueRecords(_buffer);
                return;
            }
        }

        JoinWithTable(record, key);
    }

    /// <summary>Joins the buffered records whose grace period is over.</summary>
    private void JoinDueRecords(RecordBuffer<TKey, TValue> waiting)
    {
        var currentSource = _context.Source;
        var currentTimeMs = _context.RecordTimeMs;
        foreach (var due in waiting.FindUntil(waiting.LatestMs - graceMs))
        {
            _context.Source = due.Source;
            _context.RecordTimeMs = due.Record.TimestampMs;
            try
            {
                JoinWithTable(due.Record, keyOf(due.Record));
            }
            catch (Exception e) when (e is not StreamsException)
            {
                _context.SkipOrThrow(e);
            }

            waiting.Remove(due.Entry, currentTimeMs);
        }

        _context.Source = currentSource;
        _context.RecordTimeMs = currentTimeMs;
    }

    private void JoinWithTable(in Record<TKey, TValue> record, in Maybe<TTableKey> key)
    {
        var partner = key.Has ? table.GetAsOf(key.Value, record.TimestampMs) : default;
        if (partner.Has || isLeft)
        {
            Forward(record.With(Maybe.Of(join(record.Key, record.Value, partner.Value))));
        }
    }
}
