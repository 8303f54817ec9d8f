namespace Milena.Streams;

/// <summary>Another application that writes to a topic.</summary>
/// <param name="KeepsTimes">Whether its output records keep the timestamps of its input records.</param>
internal sealed record UpstreamWriter(string ApplicationId, Topology Topology, bool KeepsTimes);

/// <summary>The other applications that an application's windows and joins wait for.</summary>
/// <param name="Topics">
/// The topics to wait for. The value is true if the application uses the topic's record timestamps as its event time.
/// </param>
/// <param name="WritersOf">
/// Returns the applications that currently write to a topic. Returns null if no application ever has, which means that
/// each partition is in the order in which a plain producer wrote it. Thread-safe.
/// </param>
internal sealed record Upstream(
    IReadOnlyDictionary<string, bool> Topics, Func<string, IReadOnlyList<UpstreamWriter>?> WritersOf);
