using Milena.Model;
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
        var totals = new List<RequestCost>();
        for (var request = 0; request < Requests; request++)
        {
            exchange();
            totals.Add(ReadTotals(probe));
        }

        var costs = totals.Zip(totals.Skip(1), (before, after) => Subtract(before, after, requestsPerCall))
            .TakeLast(CountedRequests)
            .ToList();
        return new RequestCounts(
            Lowest: RequestCost.Combine(costs, counts => counts.Min()),
            UpperQuartile: RequestCost.Combine(costs, counts => counts.Order().ElementAt(costs.Count * 3 / 4)));
    }

    private static RequestCost Subtract(RequestCost before, RequestCost after, int requests) =>
        RequestCost.Combine([before, after], totals => (totals.Last() - totals.First()) / requests);

    private RequestCost ReadTotals(AllocationProbe probe) => new(
        probe.ReadAllocatedBytes(),
        _cluster.SumIoCounter(ProcessCounters.ReadCalls),
        _cluster.SumIoCounter(ProcessCounters.WriteCalls),
        _cluster.SumIoCounter(ProcessCounters.BytesRead));
}
