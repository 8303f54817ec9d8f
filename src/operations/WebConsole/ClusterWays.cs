using Milena.Client;
using Milena.Operations.Diagnostics;

namespace Milena.WebConsole;

/// <summary>How pages reach what they show. Everything that the console does goes one of these ways, so that a program can do it too.</summary>
/// <param name="Client">For topics, records and groups.</param>
/// <param name="Registry">Where schemas are served; null where they are not. So are the others.</param>
public sealed record ClusterWays(MilenaClient Client, Uri? Registry, Uri? Connect, Uri? Sql)
{
    /// <summary>Sends the requests to these services, where they ask for a login; null for the usual one. The console disposes it.</summary>
    public HttpMessageHandler? Handler { get; init; }

    /// <summary>Tells what is wrong with the cluster, and since when; null where the node does not watch it.</summary>
    public Func<IReadOnlyList<Alert>>? Alerts { get; init; }
}
