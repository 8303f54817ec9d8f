namespace Milena.Benchmarks.Nexmark;

/// <summary>The results for one query. An engine's usage is null if the engine did not run the query.</summary>
internal sealed class QueryOutcome(NexmarkQuery query)
{
    public NexmarkQuery Query => query;

    public Usage? Milena { get; set; }

    public Usage? Flink { get; set; }

    public ResultDigest? MilenaResult { get; set; }

    public ResultDigest? FlinkResult { get; set; }

    /// <summary>The result of the same query as a pull query; null if Flink's result is the one to compare.</summary>
    public ResultDigest? PullResult { get; set; }

    /// <summary>How the result was checked, if it was right.</summary>
    public string? Check { get; private set; }

    public List<string> Failures { get; } = [];

    public void CompareResults()
    {
        var expected = FlinkResult ?? PullResult;
        if (MilenaResult is null || expected is null)
        {
            return;
        }

        var oracle = FlinkResult is null ? "the pull query" : "Flink";
        if (MilenaResult == expected)
        {
            Check = $"{MilenaResult.Rows} rows, equal to those of {oracle}";
        }
        else
        {
            Failures.Add($"Milena has {MilenaResult}, and {oracle} has {expected}.");
        }
    }
}
