using Milena.Faults.Checking;
using Milena.Faults.Copying;
using Milena.Faults.Damage;
using Milena.Faults.Load;
using Milena.Faults.Nodes;
using Milena.Faults.Registries;
using Milena.Faults.Remade;
using Milena.Support;

namespace Milena.Faults.Kinds;

/// <summary>The cluster and loads that a fault is inflicted on, and its random generator.</summary>
/// <param name="acks">1 if the leader alone acknowledges writes, or -1 if it waits for the followers.</param>
/// <param name="remade">The workload that recreates topics and groups. Created on first use.</param>
/// <param name="registries">The schema registry workload. Started by the first fault that needs it.</param>
/// <param name="copying">The stream application workload. Started by the first fault that needs it.</param>
/// <param name="acknowledged">Returns the number of records acknowledged so far in all partitions.</param>
/// <param name="print">Receives a description of the fault before it's injected.</param>
/// <param name="reportViolation">Receives each violation and its partition, or -1 if there is none.</param>
public sealed class Scene(
    RealCluster cluster,
    string topic,
    int partitions,
    int acks,
    Random random,
    Lazy<RemadeLoad> remade,
    RegistryLoad registries,
    CopyLoad copying,
    Func<long> acknowledged,
    Action<string> print,
    Action<ViolationKind, int, string> reportViolation)
{
    private const int MinDownSeconds = 3;
    private const int MaxDownSeconds = 8;
    private const int NoLeader = -1;

    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(120);

    public RealCluster Cluster { get; } = cluster;

    public string Topic { get; } = topic;

    public Random Random { get; } = random;

    public RemadeLoad Remade => remade.Value;

    public RegistryLoad Registries { get; } = registries;

    public CopyLoad Copying { get; } = copying;

    public required LoadSettings Load { get; init; }

    /// <summary>The same for all faults of a campaign, so that every kind of file has its turn.</summary>
    public required DamageTargets Targets { get; init; }

    /// <summary>The topics of other workloads, which are reassigned together with <see cref="Topic"/>.</summary>
    public IReadOnlyList<string> OtherTopics { get; init; } = [];

    public bool LeadersAcknowledgeAlone => acks == 1;

    public long Acknowledged => acknowledged();

    public void Print(string what) => print(what);

    /// <summary>Prints a step of the fault.</summary>
    public void Note(string what) => Load.Print($"  {what}");

    public void ReportViolation(ViolationKind kind, int partition, string what) =>
        reportViolation(kind, partition, what);

    public int AnyPartition() => Random.Next(partitions);

    /// <summary>
    /// Waits for a leader. On an overloaded machine, a partition may briefly have none even without a fault.
    /// </summary>
    public int LeaderOf(int partition)
    {
        var leader = NoLeader;
        Wait.Until(
            () =>
            {
                leader = Cluster.Describe(Topic)[partition].LeaderId;
                return leader != NoLeader;
            },
            LeaderTimeout,
            () => $"partition {partition} has a leader");
        return leader;
    }

    /// <summary>Returns the leader and leader epoch of each partition, in partition order.</summary>
    public IReadOnlyList<(int Id, int Epoch)> Leaders() =>
        [.. Cluster.Describe(Topic).Select(partition => (partition.LeaderId, partition.LeaderEpoch))];

    /// <summary>A node that matters: some partition's leader or the controller.</summary>
    public (int Id, string Role) SomeLeader()
    {
        var partition = AnyPartition();
        return Random.Next(3) == 0
            ? (Cluster.Controller(), "the controller")
            : (LeaderOf(partition), $"leader of partition {partition}");
    }

    /// <summary>Returns the replicas of each partition, in partition order.</summary>
    public IReadOnlyList<IReadOnlyList<int>> Replicas() =>
        [.. Cluster.Describe(Topic).Select(partition => partition.ReplicaNodes)];

    /// <summary>Picks a random node, regardless of its role.</summary>
    public int AnyNode() => 1 + Random.Next(Cluster.Nodes.Count);

    /// <summary>Picks a random element.</summary>
    public T AnyOf<T>(IReadOnlyList<T> some) => some[Random.Next(some.Count)];

    /// <summary>Gets a description of all nodes for use in a message.</summary>
    public string Everybody => $"nodes 1 to {Cluster.Ids.Count}";

    public IEnumerable<int> Others(int id) => Cluster.Ids.Where(other => other != id);

    /// <summary>Picks a random duration in whole seconds; both bounds are inclusive.</summary>
    public TimeSpan Duration(int fromSeconds, int toSeconds) =>
        TimeSpan.FromSeconds(Random.Next(fromSeconds, toSeconds + 1));

    /// <summary>For how long a killed node stays away.</summary>
    public TimeSpan DownTime() => Duration(MinDownSeconds, MaxDownSeconds);

    /// <summary>Sleeps on purpose, to keep a fault in effect for this long.</summary>
    public static void Hold(TimeSpan time) => Thread.Sleep(time);
}
