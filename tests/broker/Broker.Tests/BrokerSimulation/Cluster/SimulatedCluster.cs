using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Storage;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>The nodes of a run and their network.</summary>
internal sealed class SimulatedCluster
{
    public const string ClusterId = "AAAAAAAAAAAAAAAAAAAAAQ";
    public const short ReplicationFactor = 3;

    private const int FirstVoterCount = 3;
    private const int FirstClientMachineId = 100;

    private readonly List<Machine> _clientMachines = [];

    public SimulatedCluster(SimulationLoop loop, ClusterOptions options)
    {
        World = loop.World;
        Network = new SimulatedNetwork(loop);
        Options = options;
        Nodes = [.. Enumerable.Range(1, options.NodeCount).Select(id => new SimulatedNode(this, id))];
        FirstVoters = VoterSet.Of(Nodes.Take(FirstVoterCount).Select(node => node.AsVoter));
    }

    /// <inheritdoc cref="SimulationLoop.World"/>
    public SimulatedProcess World { get; }

    public SimulatedNetwork Network { get; }

    public ClusterOptions Options { get; }

    public IReadOnlyList<SimulatedNode> Nodes { get; }

    public IReadOnlyList<Machine> ClientMachines => _clientMachines;

    public VoterSet FirstVoters { get; }

    /// <summary>Once this is true, each workload does one more operation and ends.</summary>
    public bool HaveFaultsEnded { get; set; }

    public IEnumerable<SimulatedBroker> RunningBrokers => Nodes.Select(node => node.Broker).OfType<SimulatedBroker>();

    /// <summary>The newest metadata that a running broker has.</summary>
    public MetadataImage NewestImage =>
        RunningBrokers.Select(broker => broker.Metadata.Store.Current).MaxBy(image => image.Offset)
        ?? MetadataImage.Empty;

    /// <summary>The quorum as the running broker with the highest epoch sees it; null if none runs.</summary>
    public QuorumStatus? NewestQuorumStatus =>
        RunningBrokers.Select(broker => broker.Metadata.Quorum.Status).MaxBy(status => status.Epoch);

    public SimulatedNode NodeOf(int id) => Nodes[id - 1];

    public void StartNodes()
    {
        foreach (var node in Nodes)
        {
            node.StartProcess();
        }
    }

    /// <summary>The logs of all replicas of a partition, by their brokers' processes.</summary>
    /// <exception cref="ViolationException">A replica does not run.</exception>
    public Dictionary<SimulatedProcess, Log> GetLogs(SimulatedPartition partition)
    {
        var logs = RunningBrokers
            .Where(broker => broker.FindLog(partition) is not null)
            .ToDictionary(broker => broker.Process, broker => broker.FindLog(partition)!);
        if (logs.Count < ReplicationFactor)
        {
            throw new ViolationException($"{partition} has {logs.Count} running replicas.");
        }

        return logs;
    }

    public SimulatedClient CreateClient(string name)
    {
        var machine = new Machine(FirstClientMachineId + _clientMachines.Count);
        _clientMachines.Add(machine);
        return new SimulatedClient(this, new SimulatedProcess(World.Loop, machine, name));
    }

    /// <returns>Null if every broker serves, and every replica is intact and in its ISR.</returns>
    public string? FindMissingRedundancy()
    {
        var image = NewestImage;
        foreach (var node in Nodes)
        {
            var isUnfenced = image.Brokers.GetValueOrDefault(node.Id) is { Fenced: false };
            if (node.Broker is not { IsServing: true } broker || !isUnfenced)
            {
                return $"broker {node.Id} does not serve";
            }

            if (broker.Replicas.Logs.All.FirstOrDefault(log => log.Repair.IsNeeded) is { } damaged)
            {
                return $"{damaged.TopicPartition} is damaged on broker {node.Id}";
            }
        }

        foreach (var topic in image.TopicsById.Values)
        {
            foreach (var (index, partition) in topic.Partitions.Index())
            {
                if (partition.Isr.Length < partition.Replicas.Length)
                {
                    return $"{topic.Name}-{index} has the leader {partition.Leader}, the replicas "
                        + $"[{string.Join(' ', partition.Replicas)}] and the ISR [{string.Join(' ', partition.Isr)}]";
                }
            }
        }

        return null;
    }
}
