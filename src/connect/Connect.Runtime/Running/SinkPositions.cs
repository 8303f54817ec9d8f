using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>The progress of a sink in each of its partitions. Not thread-safe.</summary>
internal sealed class SinkPositions
{
    private readonly Dictionary<SinkPartition, Position> _positions = [];

    public IReadOnlyCollection<SinkPartition> Partitions => _positions.Keys;

    public void Open(IEnumerable<SinkPartition> partitions)
    {
        foreach (var partition in partitions)
        {
            _positions[partition] = new Position(Committed: null, Next: null);
        }
    }

    public void Close(IEnumerable<SinkPartition> partitions)
    {
        foreach (var partition in partitions)
        {
            _positions.Remove(partition);
        }
    }

    /// <summary>Notes that a record was read that the sink has not taken yet.</summary>
    public void MarkRead(SinkPartition partition, long offset)
    {
        if (_positions.TryGetValue(partition, out var position) && position.Committed is null)
        {
            // Treat the first offset that this task reads as committed, so that a rewind returns to it.
            _positions[partition] = position with { Committed = offset };
        }
    }

    /// <summary>Notes that all records before an offset were given to the sink or skipped.</summary>
    public void MarkDelivered(SinkPartition partition, long next)
    {
        if (_positions.TryGetValue(partition, out var position))
        {
            _positions[partition] = position with { Next = next };
        }
    }

    public void MarkCommitted(SinkPartition partition, long offset)
    {
        if (_positions.TryGetValue(partition, out var position))
        {
            _positions[partition] = position with { Committed = offset };
        }
    }

    /// <summary>Lowers a partition's positions to at most the offset from which it is read again.</summary>
    public void Truncate(SinkPartition partition, long offset)
    {
        if (_positions.TryGetValue(partition, out var position))
        {
            _positions[partition] = new Position(CapAtOffset(position.Committed), CapAtOffset(position.Next));
        }

        long? CapAtOffset(long? value) => value is null ? null : Math.Min(value.Value, offset);
    }

    /// <summary>The offset after the last record that was put; null before there is one.</summary>
    public long? FindNextOffset(SinkPartition partition) => _positions.GetValueOrDefault(partition)?.Next;

    /// <summary>For each partition with records that were put, the offset after the last one.</summary>
    public Dictionary<SinkPartition, long> GetNextOffsets(IEnumerable<SinkPartition> partitions) =>
        partitions.Where(partition => _positions.GetValueOrDefault(partition)?.Next is not null)
            .ToDictionary(partition => partition, partition => _positions[partition].Next!.Value);

    /// <summary>
    /// Whether to commit this offset. False if it is already committed, or if the sink made a mistake: the offset is
    /// past what was put, or the partition belongs to another task.
    /// </summary>
    public bool MayCommit(SinkPartition partition, long offset) =>
        _positions.GetValueOrDefault(partition) is { Next: { } next } position
        && offset <= next
        && offset != position.Committed;

    /// <summary>Goes back to what was committed.</summary>
    /// <returns>The offsets from which to read again.</returns>
    public Dictionary<SinkPartition, long> Rewind()
    {
        var committedOffsets = _positions.Where(position => position.Value is { Committed: not null, Next: not null })
            .ToDictionary(position => position.Key, position => position.Value.Committed!.Value);
        foreach (var (partition, offset) in committedOffsets)
        {
            _positions[partition] = new Position(Committed: offset, Next: null);
        }

        return committedOffsets;
    }

    /// <param name="Committed">The committed offset, or the first offset read; null before the first record.</param>
    /// <param name="Next">The offset after the last record that was put; null before there is one.</param>
    private sealed record Position(long? Committed, long? Next);
}
