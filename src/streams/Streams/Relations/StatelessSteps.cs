namespace Milena.Streams;

internal sealed class FilterRows<T>(RowOutput<T> output, Func<T, bool> predicate) : RelationStep<T, T>(output)
{
    public override void Change(T row, long count)
    {
        if (predicate(row))
        {
            Output.Change(row, count);
        }
    }
}

internal sealed class MapRows<T, TResult>(RowOutput<TResult> output, Func<T, TResult> map)
    : RelationStep<T, TResult>(output)
{
    public override void Change(T row, long count) => Output.Change(map(row), count);
}

internal sealed class FlatMapRows<T, TResult>(RowOutput<TResult> output, Func<T, IEnumerable<TResult>> map)
    : RelationStep<T, TResult>(output)
{
    public override void Change(T row, long count)
    {
        foreach (var result in map(row))
        {
            Output.Change(result, count);
            RowCopies.Current = count;
        }
    }
}

internal sealed class RepeatRows<T>(RowOutput<T> output, Func<T, long> copies) : RelationStep<T, T>(output)
{
    public override void Change(T row, long count)
    {
        var times = copies(row);
        if (times > 0)
        {
            Output.Change(row, checked(count * times));
        }
    }
}

/// <summary>Merges the rows of several inputs, and forwards the lowest of their watermarks.</summary>
internal sealed class ConcatRows<T>(RowOutput<T> output) : RelationStep<T, T>(output)
{
    private readonly List<Input> _inputs = [];
    private long _watermarkMs = long.MinValue;

    public override IRowReceiver<T> Connect(int partitions)
    {
        _inputs.Add(new Input(this, partitions));
        return _inputs[^1];
    }

    // An input with fewer partitions has no rows in this task, and must not hold back the watermark.
    public override void Open(TaskContext context) =>
        _inputs.RemoveAll(input => input.Partitions <= context.Id.Partition);

    public override void Change(T row, long count) => Output.Change(row, count);

    private void AdvanceToLowestWatermark()
    {
        if (_inputs.Count == 0)
        {
            return;
        }

        var lowestMs = _inputs.Min(input => input.WatermarkMs);
        if (lowestMs > _watermarkMs)
        {
            _watermarkMs = lowestMs;
            Output.Advance(lowestMs);
        }
    }

    private sealed class Input(ConcatRows<T> step, int partitions) : IRowReceiver<T>
    {
        public int Partitions => partitions;

        public long WatermarkMs { get; private set; } = long.MinValue;

        public void Change(T row, long count) => step.Change(row, count);

        public void Advance(long watermarkMs)
        {
            WatermarkMs = watermarkMs;
            step.AdvanceToLowestWatermark();
        }
    }
}
