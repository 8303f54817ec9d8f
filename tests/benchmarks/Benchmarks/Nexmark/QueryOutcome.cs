namespace Milena.Benchmarks.Nexmark;

/// <summary>What the benchmark has found for one query. A side that did not run it has no usage.</summary>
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
