using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Milena.Platform;
using Milena.Security;

namespace Milena.Http;

/// <summary>What one port serves: the registry, for example.</summary>
/// <param name="Name">For log lines, such as <c>schema registry</c>.</param>
/// <param name="MediaTypes">
/// The media types that the API reads and writes, the preferred type first. If empty, the API responds in JSON and
/// ignores Content-Type and Accept. A route can override the list with <see cref="ServedTypes"/>.
/// </param>
/// <param name="Map">Adds the routes. Values in paths are read with <see cref="HttpPaths.PathValue"/>.</param>
public sealed record HttpApi(string Name, IReadOnlyList<string> MediaTypes, Action<IEndpointRouteBuilder> Map)
{
    /// <summary>Whether clients may also begin with HTTP/2, without TLS.</summary>
    public bool HasHttp2 { get; init; }

    /// <summary>
    /// Whether handlers run with the broker's priority and outside the services' memory budget, as health probes must.
    /// </summary>
    public bool IsOfBroker { get; init; }

    /// <summary>
    /// Whether authenticated clients need permissions on the cluster: Describe for GET and Alter for all else, unless a
    /// route has a <see cref="ClusterRight"/>. Other APIs check permissions themselves.
    /// </summary>
    public bool NeedsClusterRights { get; init; }

    /// <summary>The setup for server-rendered pages; null for an API for programs.</summary>
    /// <remarks>Paths of pages are decoded before routing, and errors are sent as plain text.</remarks>
    public PageHosting? Pages { get; init; }
}

/// <param name="AddServices">Adds the services that pages use.</param>
/// <param name="Use">Adds middleware between routing and the handler.</param>
public sealed record PageHosting(Action<IServiceCollection> AddServices, Action<IApplicationBuilder> Use)
{
    /// <summary>Adds middleware before routing and logins; null for none.</summary>
    public Action<IApplicationBuilder>? UseFirst { get; init; }

    /// <summary>The address of the pages at a reverse proxy, whose host name is allowed; null for none.</summary>
    public Uri? PublicUrl { get; init; }
}

/// <summary>
/// Endpoint metadata: the media types of a route or group of routes, if they differ from those of the whole API.
/// </summary>
/// <param name="MediaTypes">Those that the routes read and write, the preferred one first.</param>
public sealed record ServedTypes(params IReadOnlyList<string> MediaTypes);

/// <summary>
/// Endpoint metadata: the cluster permission that a route needs, in an API with
/// <see cref="HttpApi.NeedsClusterRights"/>.
/// </summary>
/// <param name="Operation">Null for a route that checks permissions itself.</param>
public sealed record ClusterRight(Operation? Operation);

/// <summary>
/// Endpoint metadata: the route needs no login. For probes, which reveal only whether a service works, and for routes
/// that authenticate their clients themselves.
/// </summary>
public sealed record OpenToEverybody;

/// <summary>
/// The limits of one port. A client that exceeds a limit is refused, and the others are still served.
/// </summary>
public sealed record HttpLimits
{
    /// <summary>Further connections are closed at once.</summary>
    public int MaxConnections { get; init; } = 1000;

    /// <summary>A larger body gets status 413.</summary>
    public long MaxBodyBytes { get; init; } = 16 << 20;

    /// <summary>The budget from which <see cref="RequestMemory"/> draws.</summary>
    public ServiceMemory Memory { get; init; } = ServiceMemory.OfProcess;

    /// <summary>Further requests within a second get status 429; null for no limit.</summary>
    public int? RequestsPerSecond { get; init; }

    /// <summary>How long running requests may continue when the host stops.</summary>
    public TimeSpan StopTimeout { get; init; } = TimeSpan.FromSeconds(5);
}
