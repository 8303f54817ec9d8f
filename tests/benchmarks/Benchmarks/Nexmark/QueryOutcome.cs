namespace Milena.Benchmarks.Nexmark;

/// <summary>The results for one query. An engine's usage is null if the engine did not run the query.</summary>
internal sealed class QueryOutcome(NexmarkQuery query)
{
    public NexmarkQuery Query => query;

    public Usage? Milena { get; set; }

    public Usage? Flink { get; set; }

    public ResultDigest? FlinkResult { get; set; }

    /// <summary>How the result was checked, if it was right.</summary>
    public string? Check { get; set; }

    public List<string> Failures { get; } = [];
}
