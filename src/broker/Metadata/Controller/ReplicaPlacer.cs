using System.Collections.Immutable;
using Milena.Metadata.Image;

namespace Milena.Metadata.Controller;

/// <summary>
/// Chooses the brokers of new partitions. Leaders are assigned round-robin; followers are spread over racks and
/// brokers.
/// </summary>
public static class ReplicaPlacer
{
    /// <summary>
    /// Returns one list of broker ids per partition, with the preferred leader first. The brokers form a ring, and each
    /// partition's leader is the next broker in it. A partition's replicas are on distinct brokers, and on distinct
    /// racks as long as an unused rack remains.
    /// </summary>
    /// <param name="start">
    /// The ring position of the first partition's leader. It varies so that topics do not all start on the same broker.
    /// </param>
    public static ImmutableArray<ImmutableArray<int>> Place(
        IReadOnlyList<BrokerRegistration> brokers, int partitions, int replicationFactor, int start)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(replicationFactor, brokers.Count);
        var ring = AlternateRacks(brokers);
        var placed = ImmutableArray.CreateBuilder<ImmutableArray<int>>(partitions);
        for (var partition = 0; partition < partitions; partition++)
        {
            var leader = (start + partition) % ring.Count;
            // Followers are shifted further on each pass around the ring, so that the load of a failed broker spreads
            // over all other brokers.
            var shift = (start + partition) / ring.Count;
            placed.Add(ChooseReplicas(ring, leader, shift, replicationFactor));
        }

        return placed.ToImmutable();
    }

    private static ImmutableArray<int> ChooseReplicas(
        List<BrokerRegistration> ring, int leaderIndex, int shift, int replicationFactor)
    {
        var candidates = Enumerable.Range(0, ring.Count - 1)
            .Select(step => ring[(leaderIndex + 1 + ((step + shift) % (ring.Count - 1))) % ring.Count])
            .ToList();
        var chosen = new List<BrokerRegistration>(replicationFactor) { ring[leaderIndex] };
        while (chosen.Count < replicationFactor)
        {
            var next = candidates.FirstOrDefault(broker => chosen.All(registration => registration.Rack != broker.Rack))
                ?? candidates[0];
            chosen.Add(next);
            candidates.Remove(next);
        }

        return [.. chosen.Select(broker => broker.Id)];
    }

    private static List<BrokerRegistration> AlternateRacks(IReadOnlyList<BrokerRegistration> brokers)
    {
        var racks = brokers.GroupBy(broker => broker.Rack)
            .OrderBy(rack => rack.Key, StringComparer.Ordinal)
            .Select(rack => rack.ToList())
            .ToList();
        return Enumerable.Range(0, racks.Max(rack => rack.Count))
            .SelectMany(turn => racks.Where(rack => turn < rack.Count).Select(rack => rack[turn]))
            .ToList();
    }
}
