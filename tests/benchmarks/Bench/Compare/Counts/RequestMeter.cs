using Milena.Platform;
using Milena.Support;

namespace Milena.Bench.Compare;

/// <summary>Counts what a node of this working copy does for each request of the rows.</summary>
/// <remarks>
/// Requests go one at a time, because the node's batching of concurrent ones depends on the machine's speed.
/// </remarks>
public sealed class RequestMeter
{
    /// <summary>How often <see cref="CountRequests"/> sends a request.</summary>
    internal const int Requests = WarmUpRequests + CountedRequests;

    private const int WarmUpRequests = 20;
    private const int CountedRequests = 100;

    private readonly MeasuredCluster _cluster;
    private readonly int _probePort;

    private RequestMeter(MeasuredCluster cluster, int probePort)
    {
        _cluster = cluster;
        _probePort = probePort;
    }

    /// <returns>The counts of each row that has requests, by the row's name.</returns>
    public static OrderedDictionary<string, RequestCounts> CountAllRows(CancellationToken stop)
    {
        var probePort = FreePorts.One();
        var variables = AllocationProbe.CreateVariables(probePort);
        variables[Invariant.Variable] = "0";
        variables["MILENA_DISK_RESERVE_BYTES"] = "0";

        // Recompiled code allocates less, and the machine's speed would decide when it is ready.
        variables["DOTNET_TieredCompilation"] = "0";

        // The node has an event loop for each core.
        variables["DOTNET_PROCESSOR_COUNT"] = "2";
        string[] settings = ["offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"];
        using var cluster = new MilenaCluster(SystemNames.Milena, NodeProcess.Program, nodes: 1, settings, stop)
        {
            Variables = variables,
        };
        cluster.AddTlsListeners();
        cluster.StartNodes();

        var meter = new RequestMeter(cluster, probePort);
        var counts = new OrderedDictionary<string, RequestCounts>();
        foreach (var row in Row.All.OfType<RequestRow>())
        {
            counts.Add(row.Name, row.CountRequests(cluster, meter, stop));
        }

        return counts;
    }

    /// <param name="exchange">Sends a request, and waits for its response.</param>
    /// <param name="requestsPerCall">More than 1 if each call has that many requests.</param>
    internal RequestCounts CountRequests(Action exchange, int requestsPerCall = 1)
    {
        using var probe = new AllocationProbe(_probePort);
        for (var request = 0; request < WarmUpRequests; request++)
        {
            exchange();
        }

        var processId = _cluster.GetProcessId(node: 0);
        var wakeCounters = ProcessCounters.ListEventCounters(processId);
        var costs = new List<RequestCost>();
        var before = ReadTotals(probe, processId, wakeCounters);
        while (costs.Count < CountedRequests)
        {
            exchange();
            var after = ReadTotals(probe, processId, wakeCounters);
            costs.Add(
                RequestCost.Combine([before, after], totals => (totals.Last() - totals.First()) / requestsPerCall));
            before = after;
        }

        return new RequestCounts(Low: FindPercentile(costs, 5), High: FindPercentile(costs, 75));
    }

    private static RequestCost FindPercentile(List<RequestCost> costs, int percent) =>
        RequestCost.Combine(costs, counts => counts.Order().ElementAt(costs.Count * percent / 100));

    private static RequestCost ReadTotals(AllocationProbe probe, int processId, List<string> wakeCounters)
    {
        var allocatedBytes = probe.ReadAllocatedBytes();
        var io = ProcessCounters.ReadIo(processId);

        // Waking an event loop is a write that adds 1 to its eventfd. Timing decides whether a loop needs waking.
        var wakeUps = wakeCounters.Sum(ProcessCounters.ReadEventCounter);
        return new RequestCost(
            allocatedBytes,
            io[ProcessCounters.ReadCalls],
            io[ProcessCounters.WriteCalls] - wakeUps,
            io[ProcessCounters.BytesRead]);
    }
}
