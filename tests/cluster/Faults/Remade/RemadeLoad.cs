using System.Diagnostics;
using Milena.Faults.Checking;
using Milena.Faults.Nodes;

namespace Milena.Faults.Remade;

/// <summary>
/// Topics and groups that are deleted and recreated with the same names. Once a fault has used them, they are checked
/// after every fault.
/// </summary>
public sealed class RemadeLoad
{
    private readonly RemadeGroups _groups;

    /// <param name="topic">The topic for which the groups commit offsets.</param>
    /// <param name="reportViolation">Called for each violation that is found.</param>
    public RemadeLoad(
        RealCluster cluster,
        string topic,
        Stopwatch clock,
        Random random,
        Action<ViolationKind, string> reportViolation)
    {
        Topics = new RemadeTopics(cluster, clock, random, reportViolation);
        _groups = new RemadeGroups(cluster.Client, topic, clock, random);
        _groups.Change();
    }

    public RemadeTopics Topics { get; }

    /// <summary>Fetched offsets that contradict what the groups committed or deleted.</summary>
    public IEnumerable<Violation> CommitViolations => _groups.Violations;

    /// <summary>
    /// Checks topics and groups, then changes the groups again. Call it after a fault, when all nodes run.
    /// </summary>
    public void Check()
    {
        Topics.Check();
        _groups.Check();
        _groups.Change();
    }
}
