using System.Collections.Concurrent;
using Milena.Coordinators.Share;
using Milena.Model;

namespace Milena.Broker.Sharing;

/// <summary>A record that a share group keeps, because its dead-letter topic does not take it.</summary>
public sealed record DeadLetterFailure(string Group, TopicPartition Source, long Offset, string Topic, string Problem);

/// <summary>The last unwritten dead letter of each share partition that this broker serves, for alerts.</summary>
public sealed class DeadLetterFailures
{
    private readonly ConcurrentDictionary<SharePartitionId, DeadLetterFailure> _failures = new();

    public IEnumerable<DeadLetterFailure> Current => _failures.Values;

    internal void ReportFailure(SharePartitionId id, DeadLetterFailure failure) => _failures[id] = failure;

    /// <summary>Forgets a partition's failure if its record lies in a range that needs no dead letters now.</summary>
    internal void ClearRange(SharePartitionId id, long first = 0, long last = long.MaxValue)
    {
        if (_failures.TryGetValue(id, out var failure) && first <= failure.Offset && failure.Offset <= last)
        {
            _failures.TryRemove(KeyValuePair.Create(id, failure));
        }
    }
}
