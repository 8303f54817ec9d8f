namespace Milena.Bench.Compare;

/// <summary>The resident memory of a new node that has had no request.</summary>
internal sealed class IdleMemoryRow(string name) : NewClusterRow(name)
{
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(10);

    public override Dictionary<string, double> MeasureRound(MeasuredCluster cluster, CompareOptions options)
    {
        cluster.StartNodes();
        cluster.LeaveIdle(IdleTime * options.Scale);
        return new() { [Units.Memory] = cluster.ResidentMebibytes };
    }
}
