namespace Milena.Bench.Compare;

/// <summary>What can be compared, as <c>--systems</c> and the results name it.</summary>
public static class SystemNames
{
    /// <summary>A minimal server that shows the lowest possible cost of serving a load.</summary>
    public const string Floor = "floor";
    public const string Kafka = "kafka";

    /// <summary>Another build of Milena.</summary>
    public const string Baseline = "baseline";
    public const string Milena = "milena";

    public static IReadOnlyList<string> All { get; } = [Floor, Kafka, Baseline, Milena];
}
