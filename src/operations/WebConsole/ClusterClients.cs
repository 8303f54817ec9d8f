using Milena.Client;
using Milena.Operations.Diagnostics;
using Milena.Operations.Groups;
using Milena.Operations.Records.Masking;
using Milena.Security;

namespace Milena.WebConsole;

/// <summary>
/// The client and service addresses that pages use. The console uses only these interfaces, so anything it does is also
/// available to other programs.
/// </summary>
/// <param name="Client">For topics, records and groups.</param>
/// <param name="Registry">
/// The schema registry's address; null if it is not served. The same applies to the other services.
/// </param>
public sealed record ClusterClients(MilenaClient Client, Uri? Registry, Uri? Connect, Uri? Sql)
{
    /// <summary>
    /// The handler for requests to these services if they need a login; null for the default. The console disposes it.
    /// </summary>
    public HttpMessageHandler? Handler { get; init; }

    /// <summary>
    /// Gets the node's health report, like <see cref="ClusterMonitor.GetHealthAsync"/>. If null, the console runs the
    /// health checks itself.
    /// </summary>
    public Func<TimeSpan, CancellationToken, Task<HealthReport>>? Judge { get; init; }

    /// <summary>The node's history of all groups' lag. If null, only a group's open page takes samples.</summary>
    public LagHistory? Lags { get; init; }

    /// <summary>The masking rules for this user; null if nothing is masked.</summary>
    public MaskRules? Masks { get; init; }

    /// <summary>The name of the user that has logged in; null where the console asks for no login.</summary>
    public string? User { get; init; }

    /// <summary>
    /// The cluster's authorizer, and the requester that the client acts as; null to ask the brokers for authorized
    /// operations.
    /// </summary>
    /// <remarks>
    /// The authorizer also knows rights on prefixes and on names that do not exist yet, which Kafka's protocol does not
    /// report.
    /// </remarks>
    public (IAuthorizer Authorizer, Requester Requester)? Rules { get; init; }

    /// <summary>
    /// Whether the console offers and sends no changes. The client must then use a <see cref="ReadOnlyTransport"/>.
    /// </summary>
    public bool IsReadOnly { get; init; }
}
