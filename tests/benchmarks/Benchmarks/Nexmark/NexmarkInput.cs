namespace Milena.Benchmarks.Nexmark;

/// <summary>What both engines read.</summary>
/// <param name="Sample">Warms an engine up, and gives the results that are compared.</param>
/// <param name="Measured">Is read once for each query, and its results are not kept.</param>
internal sealed record NexmarkInput(EventGenerator Sample, EventGenerator Measured);
