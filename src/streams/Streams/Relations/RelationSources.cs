namespace Milena.Streams;

/// <summary>Each record with a value adds a row.</summary>
internal sealed class StreamRows<TKey, TValue>(RowOutput<TValue> output) : RelationSource<TKey, TValue, TValue>(output)
{
    protected override void Take(in Record<TKey, TValue> record)
    {
        if (record.HasValue)
        {
            Output.Change(record.Value, 1);
        }
    }
}

/// <summary>Each change of a table removes the row of the old value, and adds that of the new one.</summary>
internal sealed class TableRows<TKey, TValue, T>(RowOutput<T> output, Func<TKey, TValue, T> select)
    : RelationSource<TKey, Change<TValue>, T>(output)
{
    public override void Open(TaskContext context) => RelationStore.RequireExactlyOnce(context);

    protected override void Take(in Record<TKey, Change<TValue>> record)
    {
        if (record.Value is { IsLatest: true, Old.Has: true })
        {
            Output.Change(select(record.Key, record.Value.Old.Value), -1);
        }

        if (record.Value is { IsLatest: true, New.Has: true })
        {
            Output.Change(select(record.Key, record.Value.New.Value), 1);
        }
    }
}

/// <summary>Forwards all rows. The task of partition 0 also emits the constant rows, once.</summary>
internal sealed class ConstantRows<T>(RowOutput<T> output, string store, IReadOnlyList<T> rows)
    : RelationStep<T, T>(output)
{
    private RelationStore _store = null!;
    private bool _mustEmitConstants;

    public override bool HoldsChanges => true;

    private static ReadOnlySpan<byte> EmittedMarkerKey => [0];

    public override void Open(TaskContext context)
    {
        _store = RelationStore.Open(context, store);
        _mustEmitConstants = context.Id.Partition == 0 && !_store.TryRead(EmittedMarkerKey, out _);
    }

    public override void Change(T row, long count)
    {
        Flush();
        Output.Change(row, count);
    }

    public override void Advance(long watermarkMs)
    {
        Flush();
        Output.Advance(watermarkMs);
    }

    public override bool Flush()
    {
        if (!_mustEmitConstants)
        {
            return false;
        }

        _mustEmitConstants = false;
        _store.Write(EmittedMarkerKey, [1]);
        foreach (var row in rows)
        {
            Output.Change(row, 1);
        }

        return true;
    }
}
