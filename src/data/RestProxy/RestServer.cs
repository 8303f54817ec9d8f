using System.Net;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.RestProxy.V2;
using Milena.RestProxy.V3;
using Milena.Schemas;
using Milena.Security;

namespace Milena.RestProxy;

/// <summary>Exposes a Kafka-compatible cluster over HTTP, with the API of Confluent's REST proxy.</summary>
public sealed class RestServer : IAsyncDisposable
{
    private readonly Upstream _upstream;
    private readonly ConsumerInstances _instances;
    private readonly HttpHost _host;

    private RestServer(Upstream upstream, ConsumerInstances instances, HttpHost host)
    {
        _upstream = upstream;
        _instances = instances;
        _host = host;
    }

    public Uri Address => _host.Address;

    /// <inheritdoc cref="HttpHost.Routes"/>
    public IEnumerable<string> Routes => _host.Routes;

    /// <summary>
    /// Binds the address. Requests wait until <see cref="Open"/>, for no longer than
    /// <see cref="RestOptions.StartTimeout"/>.
    /// </summary>
    /// <exception cref="IOException">The address cannot be listened on.</exception>
    public static async Task<RestServer> BindAsync(
        IPEndPoint listen, RestOptions? options = null, ILoggerFactory? logs = null, HttpSecurity? security = null)
    {
        logs ??= NullLoggerFactory.Instance;
        options ??= new RestOptions();
        var upstream = new Upstream(options);
        var instances = new ConsumerInstances(upstream, logs.CreateLogger("Milena.RestProxy"));
        var api = new HttpApi("REST proxy", ["application/json"], routes => MapEndpoints(routes, upstream, instances))
        {
            HasHttp2 = true,
        };
        var limits = new HttpLimits { RequestsPerSecond = options.RequestsPerSecond };
        var host = await HttpHost.StartAsync(listen, api, logs, limits, security);
        return new RestServer(upstream, instances, host);
    }

    /// <summary>Serves this cluster from now on. Called once.</summary>
    /// <param name="client">The cluster's client. The caller disposes it after the proxy.</param>
    /// <param name="schemas">The registry for formats that use schemas.</param>
    /// <param name="connect">
    /// Creates a client and a registry view with the rights of an authenticated user. The proxy disposes the client.
    /// Null if users do not log in.
    /// </param>
    public void Open(
        MilenaClient client,
        ISchemaRegistry schemas,
        Func<Requester, (MilenaClient Client, ISchemaRegistry Schemas)>? connect = null) =>
        _upstream.Open(client, schemas, connect);

    /// <summary>
    /// Ends all consumer instances: processed records are committed, and their groups continue without them. Other
    /// requests are served until <see cref="DisposeAsync"/>.
    /// </summary>
    public async Task EndInstancesAsync() => await _instances.DisposeAsync();

    public async ValueTask DisposeAsync()
    {
        // End the instances first, because that ends the requests that wait for records.
        await _instances.DisposeAsync();
        await _host.DisposeAsync();
        await _upstream.DisposeAsync();
    }

    private static void MapEndpoints(IEndpointRouteBuilder routes, Upstream upstream, ConsumerInstances instances)
    {
        V2Endpoints.Map(routes, upstream, instances);
        V3Endpoints.Map(routes, upstream);
    }
}
