namespace Milena.Bench.Idle;

/// <summary>The average resource usage of the nodes with one quorum role.</summary>
/// <param name="Nodes">The size of the cluster.</param>
/// <param name="Partitions">The partition count of the only topic, or 0 if there is no topic.</param>
/// <param name="Who">The quorum role ("leader", "voter" or "observer"), or "all".</param>
/// <param name="Count">The number of nodes with that role.</param>
/// <param name="Each">The average usage per node.</param>
internal sealed record IdleResult(int Nodes, int Partitions, string Who, int Count, NodeRates Each);

/// <summary>Grows a cluster step by step, and measures the resource usage of its idle nodes at each size.</summary>
internal sealed class IdleRuns(BenchOptions options, Action<IdleResult> report, CancellationToken stop)
{
    /// <exception cref="OperationCanceledException">Stopped; the nodes are gone.</exception>
    public async Task RunAsync()
    {
        using var cluster = new IdleCluster(options.Settings);
        foreach (var nodes in options.Nodes)
        {
            stop.ThrowIfCancellationRequested();
            await cluster.GrowToAsync(nodes);
            foreach (var partitions in options.Partitions)
            {
                await RunAsync(cluster, partitions);
            }
        }
    }

    private async Task RunAsync(IdleCluster cluster, int partitions)
    {
        if (partitions == 0)
        {
            await MeasureUsageAsync(cluster, partitions);
            return;
        }

        var adminOptions = options with
        {
            Bootstrap = cluster.Bootstrap,
            Replication = (short)Math.Min(options.Replication, cluster.Nodes.Count),
            Settings = []
        };
        using var broker = await Broker.ConnectAsync(adminOptions);
        await broker.WithTopicAsync(partitions, _ => MeasureUsageAsync(cluster, partitions));
    }

    private async Task MeasureUsageAsync(IdleCluster cluster, int partitions)
    {
        await Task.Delay(options.WarmUp, stop);
        var roles = cluster.ReadQuorumRoles();
        var before = ReadUsage(cluster);
        await Task.Delay(options.Duration, stop);
        var after = ReadUsage(cluster);
        var rates = cluster.Nodes.ToDictionary(node => node.Id, node => after[node.Id].Since(before[node.Id]));
        Report("all", rates.Values);
        foreach (var part in roles.GroupBy(node => node.Value, node => rates[node.Key]).OrderBy(part => part.Key))
        {
            Report(part.Key.ToString().ToLowerInvariant(), [.. part]);
        }

        void Report(string role, IReadOnlyCollection<NodeRates> nodeRates) =>
            report(new(cluster.Nodes.Count, partitions, role, nodeRates.Count, NodeRates.Mean(nodeRates)));
    }

    private static Dictionary<int, NodeUsage> ReadUsage(IdleCluster cluster)
    {
        var sockets = SocketCounters.Read(cluster.Nodes.SelectMany(node => node.Ports).ToDictionary());
        return cluster.Nodes.ToDictionary(node => node.Id, node => NodeUsage.Of(node.Process, sockets));
    }
}
