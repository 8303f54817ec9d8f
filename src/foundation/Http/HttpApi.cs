using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Milena.Security;

namespace Milena.Http;

/// <summary>What one port serves: the registry, for example.</summary>
/// <param name="Name">For log lines, such as <c>schema registry</c>.</param>
/// <param name="MediaTypes">
/// Those that the API reads and writes, the preferred one first; empty where it answers in JSON whatever a client sends and accepts. A route that has others says so with a
/// <see cref="ServedTypes"/>.
/// </param>
/// <param name="Map">Adds the routes. Values in paths are read with <see cref="HttpPaths.PathValue"/>.</param>
public sealed record HttpApi(string Name, IReadOnlyList<string> MediaTypes, Action<IEndpointRouteBuilder> Map)
{
    /// <summary>Whether clients may also begin with HTTP/2, without TLS.</summary>
    public bool HasHttp2 { get; init; }

    /// <summary>
    /// Whether clients that log in need rights on the cluster: Describe for GET, and Alter for all else, unless a route says otherwise with a <see cref="ClusterRight"/>. Other APIs look
    /// at rights themselves.
    /// </summary>
    public bool NeedsClusterRights { get; init; }

    /// <summary>What pages need that are made on the server; null for an API for programs.</summary>
    /// <remarks>Paths of pages are routed decoded, and what no route takes is answered in plain text.</remarks>
    public PageHosting? Pages { get; init; }
}

/// <param name="AddServices">Adds what the pages are given.</param>
/// <param name="Use">Adds steps between the choice of a route and its handling.</param>
public sealed record PageHosting(Action<IServiceCollection> AddServices, Action<IApplicationBuilder> Use);

/// <summary>The media types of some routes, where they are not those of the whole API: metadata of endpoints or of a group of them.</summary>
/// <param name="MediaTypes">Those that the routes read and write, the preferred one first.</param>
public sealed record ServedTypes(params IReadOnlyList<string> MediaTypes);

/// <summary>What clients need to be allowed on the cluster for some routes of an API with <see cref="HttpApi.NeedsClusterRights"/>: metadata of endpoints.</summary>
/// <param name="Operation">Null for a route that looks at rights itself.</param>
public sealed record ClusterRight(Operation? Operation);

/// <summary>Lets clients use a route without a login: metadata of endpoints. For probes, which tell nothing but whether a service works, and for routes that know their clients themselves.</summary>
public sealed record OpenToEverybody;

/// <summary>Bounds of one port. A client that exceeds one hears so, and the others are served on.</summary>
public sealed record HttpLimits
{
    /// <summary>Further connections are closed at once.</summary>
    public int MaxConnections { get; init; } = 1000;

    /// <summary>A larger body is answered with status 413.</summary>
    public long MaxBodyBytes { get; init; } = 16 << 20;

    /// <summary>Further requests within a second are answered with status 429; null for no limit.</summary>
    public int? RequestsPerSecond { get; init; }

    /// <summary>How long requests may take that are under way when the host stops.</summary>
    public TimeSpan StopTimeout { get; init; } = TimeSpan.FromSeconds(5);
}
