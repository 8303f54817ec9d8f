namespace Milena.Streams;

/// <summary>
/// Gives each partition of a topic its own <see cref="WatermarkRows{T}"/>, in a task that reads all of them. So a row
/// is late only by the time of its own partition, and the lowest watermark goes downstream.
/// </summary>
internal sealed class PartitionWatermarkRows<T>(
    RowOutput<T> output, string store, int partitions, Func<T, long> timeMs, long graceMs)
    : RelationStep<T, T>(output)
{
    private readonly List<WatermarkRows<T>> _stepsByPartition = [];
    private TaskContext _context = null!;

    public override bool HoldsChanges => true;

    public override void Open(TaskContext context)
    {
        _context = context;
        var merge = new ConcatRows<T>(Output);
        for (var partition = 0; partition < partitions; partition++)
        {
            var toMerge = new RowOutput<T>(Output.Partitions);
            toMerge.Attach(merge);
            var part = RelationStore.Open(context, store).AddPart(partition);
            _stepsByPartition.Add(
                new WatermarkRows<T>(toMerge, part, timeMs, graceMs) { SharedKey = new RowTimeKey(store, partition) });
            _stepsByPartition[partition].Open(context);
        }
    }

    public override void Change(T row, long count)
    {
        var partition = _context.Source!.Value.Partition.Partition;
        if (partition >= partitions)
        {
            // Windows have closed without waiting for this partition.
            throw RelationStore.CreatePartitionCountError(partitions);
        }

        _stepsByPartition[partition].Change(row, count);
    }

    public override void Advance(long watermarkMs)
    {
        // Ignore upstream watermarks: this step emits its own.
    }

    public override bool Flush()
    {
        var hasAdvanced = false;
        foreach (var step in _stepsByPartition)
        {
            hasAdvanced |= step.Flush();
        }

        return hasAdvanced;
    }
}
