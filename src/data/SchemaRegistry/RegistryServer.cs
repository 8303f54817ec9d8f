using System.Net;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Http;
using Milena.SchemaRegistry.Api;
using Milena.Schemas;

namespace Milena.SchemaRegistry;

/// <summary>A schema registry on any Kafka-compatible cluster, with the HTTP interface of Confluent's.</summary>
/// <remarks>
/// It accepts requests at once, and serves them when it has read its topic. Any number of registries may run on one
/// cluster, and all may write.
/// </remarks>
public sealed class RegistryServer : IAsyncDisposable
{
    private static readonly string[] MediaTypes =
        ["application/vnd.schemaregistry.v1+json", "application/vnd.schemaregistry+json", "application/json"];

    private readonly LocalRegistry _registry;
    private readonly HttpHost _host;
    private readonly bool _ownsRegistry;

    private RegistryServer(LocalRegistry registry, HttpHost host, bool ownsRegistry)
    {
        _registry = registry;
        _host = host;
        _ownsRegistry = ownsRegistry;
    }

    public Uri Address => _host.Address;

    /// <inheritdoc cref="HttpHost.Routes"/>
    public IEnumerable<string> Routes => _host.Routes;

    /// <summary>The registry for use within this process. It lives as long as the server.</summary>
    public ISchemaRegistry Schemas => _registry;

    /// <summary>Lists what may give readers wrong values or leave data in clear, from the state in memory.</summary>
    public IReadOnlyList<Model.ServiceWarning> ListWarnings() =>
        [.. _registry.Hazards.List(_registry.Log.State), .. _registry.AmbiguousLookups.Notices];

    /// <summary>
    /// Counts the live subjects and distinct live schemas in memory, without catching up with the topic.
    /// </summary>
    public (int Subjects, int Schemas) Count()
    {
        var state = _registry.Log.State;
        var subjects = state.Subjects.Keys.Count(subject => state.LiveVersionsOf(subject).Any());
        var schemas = state.ById.Values.Count(versions => versions.Exists(version => !version.Deleted));
        return (subjects, schemas);
    }

    /// <param name="client">The cluster's client. The caller disposes it after the registry.</param>
    /// <exception cref="IOException">The address cannot be listened on.</exception>
    public static async Task<RegistryServer> StartAsync(
        IPEndPoint listen, MilenaClient client, RegistryOptions? options = null, ILoggerFactory? logs = null)
    {
        var server = await BindAsync(listen, options, logs);
        server.Open(client);
        return server;
    }

    /// <summary>
    /// Binds the address. Requests wait until <see cref="Open"/>, for no longer than
    /// <see cref="RegistryOptions.WriteTimeout"/>.
    /// </summary>
    /// <exception cref="IOException">The address cannot be listened on.</exception>
    public static async Task<RegistryServer> BindAsync(
        IPEndPoint listen, RegistryOptions? options = null, ILoggerFactory? logs = null)
    {
        logs ??= NullLoggerFactory.Instance;
        var registry = new LocalRegistry(options, logs);
        return new RegistryServer(
            registry, await StartHostAsync(listen, registry, logs, security: null), ownsRegistry: true);
    }

    /// <summary>Serves a registry that this process has already.</summary>
    /// <param name="registry">The caller opens it, and disposes it after the server.</param>
    /// <exception cref="IOException">The address cannot be listened on.</exception>
    public static async Task<RegistryServer> StartAsync(
        IPEndPoint listen, LocalRegistry registry, ILoggerFactory? logs = null, HttpSecurity? security = null) =>
        new(registry, await StartHostAsync(
            listen, registry, logs ?? NullLoggerFactory.Instance, security), ownsRegistry: false);

    /// <summary>Creates the topic if it is missing, reads it, and then serves requests. Call it once.</summary>
    /// <inheritdoc cref="StartAsync" path="/param[@name='client']"/>
    public void Open(MilenaClient client) => _registry.Log.Open(client, createTopic: true);

    public async ValueTask DisposeAsync()
    {
        await _host.DisposeAsync();
        if (_ownsRegistry)
        {
            await _registry.DisposeAsync();
        }
    }

    private static Task<HttpHost> StartHostAsync(
        IPEndPoint listen, LocalRegistry registry, ILoggerFactory logs, HttpSecurity? security) =>
        HttpHost.StartAsync(
            listen,
            new HttpApi("schema registry", MediaTypes, routes => MapEndpoints(routes, registry)),
            logs,
            security: security);

    private static void MapEndpoints(IEndpointRouteBuilder endpoints, LocalRegistry registry)
    {
        var routes = new RegistryRoutes(endpoints);
        var log = registry.Log;
        var cache = new ResponseCache(log);
        new SubjectEndpoints(log, registry.Reader, registry.Registration, cache).Map(routes);
        new SchemaEndpoints(log, registry.Reader, cache, registry.AmbiguousLookups).Map(routes);
        new SettingEndpoints(log).Map(routes);
        new CompatibilityEndpoints(log, registry.Compatibility).Map(routes);
        new KeyEndpoints(registry.Keys, log.Options, log.Logger).Map(routes);
        new ServerEndpoints(log).Map(routes);
    }
}
