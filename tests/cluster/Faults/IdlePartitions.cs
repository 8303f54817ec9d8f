using System.Diagnostics;
using System.Globalization;
using Milena.Faults.Nodes;

namespace Milena.Faults;

/// <summary>
/// Enlarges a cluster with idle partitions of three replicas each. Faults are still measured on the load topic.
/// </summary>
internal sealed class IdlePartitions
{
    private const int PartitionsPerTopic = 250;
    private const double BytesPerMebibyte = 1 << 20;

    private readonly RealCluster _cluster;
    private readonly Action<string> _print;
    private readonly List<string> _topics = [];

    /// <summary>
    /// Creates the partitions, restarts all nodes cleanly, and prints each step's duration and the nodes' memory use.
    /// </summary>
    /// <param name="count">0: nothing is done.</param>
    /// <param name="print">Takes a line for each step.</param>
    public IdlePartitions(RealCluster cluster, int count, Action<string> print)
    {
        _cluster = cluster;
        _print = print;
        if (count > 0)
        {
            PrintMemoryUse("without idle partitions");
            RunAndPrintDuration($"{count} idle partitions made and in sync", () => CreateIdleTopics(count));
            PrintMemoryUse($"with {count} idle partitions");
            RunAndPrintDuration(
                "all nodes stopped in order", () => Parallel.ForEach(cluster.Nodes, node => node.Stop()));
            RunAndPrintDuration("all nodes started", () => cluster.Start());
            RunAndPrintDuration("in sync", WaitUntilAllInSync);
            PrintMemoryUse("after the start");
        }
    }

    /// <exception cref="TimeoutException">The replicas didn't get in sync in time.</exception>
    public void WaitUntilAllInSync() => _topics.ForEach(_cluster.WaitUntilAllInSync);

    private void CreateIdleTopics(int count)
    {
        for (var made = 0; made < count; made += PartitionsPerTopic)
        {
            _topics.Add(string.Create(CultureInfo.InvariantCulture, $"idle-{_topics.Count}"));
            _cluster.CreateTopic(_topics[^1], Math.Min(PartitionsPerTopic, count - made));
            // On a busy machine, creating a topic can briefly drop a broker, and two brokers would reject the next
            // topic with three replicas.
            _cluster.WaitUntilAllInSync(_topics[^1]);
        }
    }

    private void RunAndPrintDuration(string what, Action act)
    {
        var clock = Stopwatch.StartNew();
        act();
        _print(string.Create(CultureInfo.InvariantCulture, $"{what} after {clock.Elapsed.TotalSeconds:F1} s"));
    }

    private void PrintMemoryUse(string when) => _print(string.Create(
        CultureInfo.InvariantCulture,
        $"memory of each node {when}, in MiB: {string.Join(", ", _cluster.Nodes.Select(node => Math.Round(node.MemoryBytes / BytesPerMebibyte)))}"));
}
