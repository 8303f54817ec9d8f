using System.Collections.Immutable;
using Milena.Model;

namespace Milena.Network;

/// <summary>
/// The partitions in which a connection's last fetch was below the log start, until the client resets its offset.
/// Thread-safe.
/// </summary>
/// <remarks>
/// A client with <c>auto.offset.reset=latest</c> then asks for the log end, and would skip all records that remain. It
/// gets the log start. The fetch itself still fails, so a client that stops at a gap does so.
/// </remarks>
public sealed class OvertakenPartitions
{
    private ImmutableHashSet<TopicPartition> _partitions = [];

    public bool Contains(TopicPartition partition) => _partitions.Contains(partition);

    public void Add(TopicPartition partition) =>
        ImmutableInterlocked.Update(ref _partitions, static (partitions, added) => partitions.Add(added), partition);

    public void Remove(TopicPartition partition)
    {
        if (!_partitions.IsEmpty)
        {
            ImmutableInterlocked.Update(
                ref _partitions, static (partitions, removed) => partitions.Remove(removed), partition);
        }
    }
}
