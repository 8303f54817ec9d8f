namespace Milena.Operations.Usage;

/// <summary>Information about a broker's process. It is exchanged between versions, so do not rename members.</summary>
/// <param name="Usage">The average resource usage over the last few seconds.</param>
public sealed record ProcessFacts(string Version, TimeSpan Uptime, ResourceUsage? Usage);
