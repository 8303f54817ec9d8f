using System.Diagnostics;
using System.Globalization;
using Milena.Faults.Checking;
using Milena.Faults.Nodes;
using Milena.Support;

namespace Milena.Faults.Remade;

/// <summary>
/// Small topics beside the load that are deleted and made again under their names while nodes are harmed.
/// </summary>
public sealed class RemadeTopics
{
    private const int Count = 16;

    /// <summary>The number of topics recreated in parallel, so that even short startup phases are hit.</summary>
    private const int TopicsPerRound = 4;

    /// <summary>
    /// The number of topics that require all replicas to be in sync. With one node down, they reject writes but must
    /// remain fully readable.
    /// </summary>
    private const int StrictCount = 4;

    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(30);

    private readonly RealCluster _cluster;
    private readonly Action<ViolationKind, string> _reportViolation;
    private readonly List<RemadeTopic> _topics;
    private readonly List<RemadeTopic> _strictTopics;
    private int _next;

    /// <summary>Makes all topics.</summary>
    /// <param name="reportViolation">Takes what the cluster did wrong.</param>
    public RemadeTopics(
        RealCluster cluster, Stopwatch clock, Random random, Action<ViolationKind, string> reportViolation)
    {
        _cluster = cluster;
        _reportViolation = reportViolation;
        _topics = [.. Enumerable.Range(0, Count).Select(index => Topic("remade", index, minInSync: 2))];
        _strictTopics =
        [
            .. Enumerable.Range(0, StrictCount).Select(index => Topic("strict", index, RealCluster.Replicas)),
        ];
        Parallel.ForEach(All, topic => topic.Remake());

        RemadeTopic Topic(string kind, int index, int minInSync) =>
            new(cluster, string.Create(CultureInfo.InvariantCulture, $"{kind}-{index}"), minInSync, clock, new Random(
                random.Next()));
    }

    private List<RemadeTopic> All => [.. _topics, .. _strictTopics];

    /// <summary>Deletes the next topics and makes them again.</summary>
    public void RemakeNext()
    {
        Parallel.ForEach(_topics.GetRange(_next, TopicsPerRound), topic => topic.RemakeAndDeleteRecords());
        _next = (_next + TopicsPerRound) % Count;
    }

    /// <summary>Every topic shows all that is acknowledged, in time, also while a node is away.</summary>
    public void CheckReadable()
    {
        var missing = All;
        var areAllReadable = Wait.TryUntil(
            () =>
            {
                missing = missing.FindAll(topic => !topic.IsReadable());
                return missing.Count == 0;
            },
            ReadTimeout);
        if (!areAllReadable)
        {
            _reportViolation(
                ViolationKind.Unavailable,
                $"not all that was acknowledged can be read within {ReadTimeout.TotalSeconds} s of {string.Join(", ", missing.Select(topic => topic.Name))}");
        }
    }

    /// <summary>
    /// Looks for every record, with all nodes there. A topic that is not as it should be is made again, so that each
    /// mistake counts once.
    /// </summary>
    public void Check()
    {
        All.ForEach(topic => _cluster.WaitUntilAllInSync(topic.Name));
        CheckReadable();
        foreach (var topic in All)
        {
            var violations = topic.Check();
            foreach (var kind in violations.GroupBy(violation => violation.Kind))
            {
                _reportViolation(kind.Key, $"{topic.Name}: {kind.First().Text}; {kind.Count()} such in all");
            }

            if (violations.Count > 0)
            {
                topic.Remake();
            }
        }
    }
}
