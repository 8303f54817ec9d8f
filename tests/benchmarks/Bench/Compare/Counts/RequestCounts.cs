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
/// <param name="Low">
/// Each count's 5th percentile. The node's timers add to some requests only, so a slow machine does not raise it.
/// </param>
/// <param name="High">The 75th percentile. Where a race chooses a path, this is usually the costlier one.</param>
public sealed record RequestCounts(RequestCost Low, RequestCost High);
