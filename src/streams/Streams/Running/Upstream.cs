namespace Milena.Streams;

/// <summary>Another application that writes to a topic.</summary>
/// <param name="KeepsTimes">Whether its results have the times of the records that they come from.</param>
internal sealed record UpstreamWriter(string ApplicationId, Topology Topology, bool KeepsTimes);

/// <summary>The other applications that an application's windows and joins wait for.</summary>
/// <param name="Topics">
/// The topics that are waited for, each with whether the application's times are the timestamps of its records.
/// </param>
/// <param name="WritersOf">
/// Returns the applications that write to any topic now; null if none ever has, so that each partition is in the order
/// of its producer. Thread-safe.
/// </param>
internal sealed record Upstream(
    IReadOnlyDictionary<string, bool> Topics, Func<string, IReadOnlyList<UpstreamWriter>?> WritersOf);
