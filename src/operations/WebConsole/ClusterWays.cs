using Milena.Client;
using Milena.Operations.Diagnostics;

namespace Milena.WebConsole;

/// <summary>The client and service addresses that pages use. The console does everything through these, so any program can do the same.</summary>
/// <param name="Client">For topics, records and groups.</param>
/// <param name="Registry">The schema registry's address; null if it is not served. The same applies to the other services.</param>
public sealed record ClusterWays(MilenaClient Client, Uri? Registry, Uri? Connect, Uri? Sql)
{
    /// <summary>The handler for requests to these services if they need a login; null for the default. The console disposes it.</summary>
    public HttpMessageHandler? Handler { get; init; }

    /// <summary>Returns the current alerts; null if the node does not watch the cluster.</summary>
    public Func<IReadOnlyList<Alert>>? Alerts { get; init; }
}
