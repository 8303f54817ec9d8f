namespace Milena.Bench.Compare;

/// <summary>What a node does for one request.</summary>
/// <param name="ReadCalls">System calls that read a file. <c>sendfile</c> also counts as a write.</param>
/// <param name="BytesRead">From files, also if they are in the page cache.</param>
public sealed record RequestCost(double AllocatedBytes, double ReadCalls, double WriteCalls, double BytesRead)
{
    /// <summary>Applies a function to each count of some costs.</summary>
    public static RequestCost Combine(IReadOnlyList<RequestCost> costs, Func<IEnumerable<double>, double> combine) =>
        new(
            combine(costs.Select(cost => cost.AllocatedBytes)),
            combine(costs.Select(cost => cost.ReadCalls)),
            combine(costs.Select(cost => cost.WriteCalls)),
            combine(costs.Select(cost => cost.BytesRead)));
}

/// <summary>The costs of many equal requests.</summary>
/// <param name="Lowest">
/// Each count's lowest value. The node's timers only add to a count, so a slow machine does not raise this one.
/// </param>
/// <param name="UpperQuartile">Where a race decides between two paths, this is usually the costlier one.</param>
public sealed record RequestCounts(RequestCost Lowest, RequestCost UpperQuartile);
