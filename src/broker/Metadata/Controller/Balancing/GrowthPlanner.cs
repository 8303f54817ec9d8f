using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>Plans the replicas that partitions lack for their <see cref="TargetReplicationFactor"/>.</summary>
/// <remarks>Lives for one decision of the balancer, which paces and supervises these moves like its others.</remarks>
internal sealed class GrowthPlanner
{
    private readonly MetadataImage _image;
    private readonly List<BrokerRegistration> _brokers;
    private readonly List<(TopicImage Topic, int Index, int Target)> _partitions;

    public GrowthPlanner(MetadataImage image, ControllerContext context)
    {
        _image = image;
        _brokers = [.. image.Brokers.Values.Where(broker => PartitionAssignment.AcceptsReplicas(image, broker))];
        _partitions = image.Brokers.Count > 1 ? FindGrowablePartitions(context) : [];
    }

    public bool IsDue => _partitions.Count > 0;

    /// <summary>The moves, those of the coordinators' topics first, because all clients depend on them.</summary>
    /// <param name="hasRoom">
    /// Whether a broker has room for a partition, by topic id and index. It is asked only when the next move is read.
    /// </param>
    public IEnumerable<PartitionMove> PlanMoves(Func<Guid, int, int, bool> hasRoom)
    {
        var partitions = _image.TopicsById.Values.SelectMany(topic => topic.Partitions).ToList();
        var replicasByBroker = partitions.SelectMany(partition => partition.Replicas).CountBy(id => id).ToDictionary();
        var leadersByBroker = partitions.CountBy(partition => partition.Replicas[0]).ToDictionary();
        foreach (var (topic, index, target) in _partitions.OrderBy(entry => !TopicNames.IsInternal(entry.Topic.Name)))
        {
            var current = topic.Partitions[index].Replicas;
            var candidates = _brokers.FindAll(
                broker => !current.Contains(broker.Id) && hasRoom(topic.Id, index, broker.Id));
            if (candidates.Count > 0)
            {
                var grown = AddReplicas(current, target, candidates, replicasByBroker);
                var ordered = SpreadLeadership(grown, added: grown[current.Length..], leadersByBroker);
                yield return new PartitionMove(topic.Id, topic.Name, index, current, ordered);
            }
        }
    }

    /// <summary>Makes an added replica the preferred leader, if that evens out the brokers' leaderships.</summary>
    private static ImmutableArray<int> SpreadLeadership(
        ImmutableArray<int> replicas, ImmutableArray<int> added, Dictionary<int, int> leadersByBroker)
    {
        var preferred = replicas[0];
        var candidate = added.MinBy(leadersByBroker.GetValueOrDefault);
        if (leadersByBroker.GetValueOrDefault(candidate) + 1 >= leadersByBroker[preferred])
        {
            return replicas;
        }

        leadersByBroker[preferred]--;
        leadersByBroker[candidate] = leadersByBroker.GetValueOrDefault(candidate) + 1;
        return replicas.Remove(candidate).Insert(0, candidate);
    }

    private List<(TopicImage Topic, int Index, int Target)> FindGrowablePartitions(ControllerContext context)
    {
        var partitions = new List<(TopicImage, int, int)>();
        foreach (var topic in _image.TopicsById.Values)
        {
            var target = TargetReplicationFactor.Of(_image, topic.Name, context);
            var reachable = Math.Min(target, _image.Brokers.Count);
            for (var index = 0; index < topic.Partitions.Length; index++)
            {
                if (topic.Partitions[index].Replicas.Length < reachable && CanGrow(topic.Partitions[index]))
                {
                    partitions.Add((topic, index, target));
                }
            }
        }

        return partitions;
    }

    /// <summary>A replica on a leaving broker moves first. It may need the only broker that is free.</summary>
    private bool CanGrow(PartitionRegistration partition) =>
        partition.Leader != PartitionRegistration.NoLeader
        && !Reassignment.IsInProgress(partition)
        && !partition.Replicas.Any(id => BalancerSettings.IsGoneOrLeaving(_image, id))
        && _brokers.Exists(broker => !partition.Replicas.Contains(broker.Id));

    /// <summary>Prefers the racks without a replica of the partition, then the brokers with fewest replicas.</summary>
    private ImmutableArray<int> AddReplicas(
        ImmutableArray<int> replicas,
        int target,
        List<BrokerRegistration> candidates,
        Dictionary<int, int> replicasByBroker)
    {
        while (replicas.Length < target && candidates.Count > 0)
        {
            var racks = replicas.Select(id => _image.Brokers[id].Rack).ToHashSet();
            var next = candidates.MinBy(
                broker => (racks.Contains(broker.Rack), replicasByBroker.GetValueOrDefault(broker.Id)))!;
            candidates.Remove(next);
            replicasByBroker[next.Id] = replicasByBroker.GetValueOrDefault(next.Id) + 1;
            replicas = replicas.Add(next.Id);
        }

        return replicas;
    }
}
