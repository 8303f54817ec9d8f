using Milena.Model;

namespace Milena.Operations.Mirrors.Positions;

/// <summary>A high watermark and a last stable offset.</summary>
internal readonly record struct LogEnds(long End, long Stable)
{
    /// <summary>The sentinel for a source partition without a leader. No real log reaches these offsets.</summary>
    public static LogEnds Unknown { get; } = new(long.MaxValue, long.MaxValue);

    public bool Covers(LogEnds required) => End >= required.End && Stable >= required.Stable;
}

/// <summary>
/// Queues an application's input positions, and releases each one when the output (results) written up to that position
/// has been mirrored. Performs no I/O.
/// </summary>
/// <typeparam name="T">A position in all of the reader's inputs.</typeparam>
internal sealed class PendingPositions<T>(Func<T, T, bool> areEqual)
    where T : class
{
    /// <summary>
    /// At this queue length, every second position is dropped. The application may then reprocess more records after a
    /// cutover, but never skips any.
    /// </summary>
    internal const int MaxPending = 64;

    /// <summary>The waiting positions, oldest first, each with the output offsets that it waits for.</summary>
    private List<(T Position, IReadOnlyDictionary<TopicPartition, LogEnds> Results)> _pending = [];

    /// <summary>The newest position whose results have arrived; null if none has yet.</summary>
    public T? Released { get; private set; }

    public bool IsPending => _pending.Count > 0;

    /// <summary>The output offsets that the newest position waits for.</summary>
    public IReadOnlyDictionary<TopicPartition, LogEnds> NewestRequiredEnds =>
        IsPending ? _pending[^1].Results : new Dictionary<TopicPartition, LogEnds>();

    /// <summary>The partitions that any position waits for.</summary>
    public IEnumerable<TopicPartition> AwaitedPartitions =>
        _pending.SelectMany(pending => pending.Results.Keys).Distinct();

    /// <summary>Whether this is the released position, and no other waits.</summary>
    public bool IsReleased(T position) => !IsPending && Released is not null && areEqual(Released, position);

    /// <param name="results">
    /// The end offsets of output partitions that are not fully mirrored. Read them after reading the position.
    /// </param>
    public void Add(T position, IReadOnlyDictionary<TopicPartition, LogEnds> results)
    {
        if (IsReleased(position))
        {
            return;
        }

        if (IsPending && areEqual(_pending[^1].Position, position))
        {
            // The position is unchanged, so both readings cover all its output. Keep the lower offset per partition.
            var earlier = _pending[^1].Results;
            results = results.Where(result => earlier.ContainsKey(result.Key)).ToDictionary(
                result => result.Key,
                result => result.Value.Covers(earlier[result.Key]) ? earlier[result.Key] : result.Value);
            _pending.RemoveAt(_pending.Count - 1);
        }
        else if (_pending.Count == MaxPending)
        {
            _pending = [.. _pending.Where((_, index) => index % 2 == 0)];
        }

        _pending.Add((position, results));
    }

    /// <summary>Raises the offsets that pending positions wait for to at least the given end offsets.</summary>
    public void Postpone(IReadOnlyDictionary<TopicPartition, long> ends)
    {
        for (var index = 0; index < _pending.Count && ends.Count > 0; index++)
        {
            var (position, results) = _pending[index];
            _pending[index] = (position, results.ToDictionary(
                result => result.Key,
                result => result.Value with { End = Math.Max(result.Value.End, ends.GetValueOrDefault(result.Key)) }));
        }
    }

    /// <param name="arrived">
    /// The offsets up to which records are mirrored. A missing partition counts as empty.
    /// </param>
    public void Release(IReadOnlyDictionary<TopicPartition, LogEnds> arrived)
    {
        var newest = _pending.FindLastIndex(
            pending => pending.Results.All(result => arrived.GetValueOrDefault(result.Key).Covers(result.Value)));
        if (newest >= 0)
        {
            Released = _pending[newest].Position;
            _pending.RemoveRange(0, newest + 1);
        }
    }
}
