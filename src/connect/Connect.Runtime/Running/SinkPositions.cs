using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>How far a sink has come in each of its partitions. Not safe for several threads.</summary>
internal sealed class SinkPositions
{
    private readonly Dictionary<SinkPartition, Position> _positions = [];

    public IReadOnlyCollection<SinkPartition> Partitions => _positions.Keys;

    public void Open(IEnumerable<SinkPartition> partitions)
    {
        foreach (var partition in partitions)
        {
            _positions[partition] = new Position(null, null);
        }
    }

    public void Close(IEnumerable<SinkPartition> partitions)
    {
        foreach (var partition in partitions)
        {
            _positions.Remove(partition);
        }
    }

    /// <summary>A record was read that the sink has yet to take.</summary>
    public void Read(SinkPartition partition, long offset)
    {
        if (_positions.TryGetValue(partition, out var position) && position.Committed is null)
        {
            // Where the partition began for this task: as good as a commit, if the sink has to go back.
            _positions[partition] = position with { Committed = offset };
        }
    }

    /// <summary>All records before an offset are the sink's now, or were passed over.</summary>
    public void Put(SinkPartition partition, long next)
    {
        if (_positions.TryGetValue(partition, out var position))
        {
            _positions[partition] = position with { Next = next };
        }
    }

    public void Committed(SinkPartition partition, long offset)
    {
        if (_positions.TryGetValue(partition, out var position))
        {
            _positions[partition] = position with { Committed = offset };
        }
    }

    /// <summary>The partitions of which something was put, each with the offset after it.</summary>
    public Dictionary<SinkPartition, long> Next(IEnumerable<SinkPartition> partitions) =>
        partitions.Where(partition => _positions.GetValueOrDefault(partition)?.Next is not null).ToDictionary(partition => partition, partition => _positions[partition].Next!.Value);

    /// <summary>Whether a commit of this offset says something new. One behind what was put, or of another task's partition, is a mistake of the sink.</summary>
    public bool MayCommit(SinkPartition partition, long offset) => _positions.GetValueOrDefault(partition) is { Next: { } next } position && offset <= next && offset != position.Committed;

    /// <summary>Goes back to what was committed.</summary>
    /// <returns>Where the records are to be read again.</returns>
    public Dictionary<SinkPartition, long> Rewind()
    {
        var back = _positions.Where(one => one.Value is { Committed: not null, Next: not null }).ToDictionary(one => one.Key, one => one.Value.Committed!.Value);
        foreach (var (partition, offset) in back)
        {
            _positions[partition] = new Position(offset, null);
        }

        return back;
    }

    /// <param name="Committed">Or where the partition began; null before its first record.</param>
    /// <param name="Next">After the last record that was put; null before there is one.</param>
    private sealed record Position(long? Committed, long? Next);
}
