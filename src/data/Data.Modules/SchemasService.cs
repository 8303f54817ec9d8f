using Milena.Client;
using Milena.Host.Modules;
using Milena.Host.Remote;
using Milena.Host.Services;
using Milena.Http;
using Milena.SchemaRegistry;
using Milena.SchemaRegistry.Mirroring;
using Milena.Schemas;
using Milena.Schemas.Serdes;

namespace Milena.Data.Modules;

/// <summary>
/// The remote registries from which mirrors copy schemas. They are disposed after the local registry, which uses them.
/// </summary>
/// <remarks>
/// A node registers it as a <see cref="Lazy{T}"/>, because an implementation loads the registry's assembly.
/// </remarks>
public interface IRegistryMirrors : IDisposable
{
    IReadOnlyList<RegistryMirror> All();
}

/// <summary>
/// Gives the other services of this node access to the cluster's schemas. The schemas are loaded on first use.
/// </summary>
public sealed class SchemasService(NodeContext node) : INodeService
{
    private readonly Lock _gate = new();
    private volatile LocalRegistry? _registry;
    private MilenaClient? _client;
    private volatile bool _hasStopped;
    private volatile bool _servesOthers;
    private bool _isUsed;

    /// <summary>
    /// The client of the remote registry that is configured for a node without the broker role. Null if the node reads
    /// the schemas topic itself.
    /// </summary>
    private SchemaRegistryClient? _remote;
    private SchemaRegistryClient? _remoteCached;
    private SchemaRegistryClient? _remoteRevalidated;
    private HttpMessageHandler? _remoteHandler;

    public string Name => "schemas";

    public Task StartAsync(CancellationToken stopping)
    {
        if (node.Configuration.Remote is { } remote && remote.UrlOf(RemoteSettings.RegistryUrl) is { } url
            && node.Configuration.AddressOf(RegistryModule.Port) is null)
        {
            CreateRemoteClients(remote, url);
        }

        return Task.CompletedTask;
    }

    /// <summary>The registry for callers that need the latest version of a subject as it is now.</summary>
    /// <param name="caller">The user whose permissions apply; null for unrestricted access.</param>
    public ISchemaRegistry Current(HttpCaller? caller = null) => _remote ?? GetLocalRegistry(caller);

    /// <summary>
    /// The registry for callers that ask for the latest version with each record. They may get one that is a minute
    /// old.
    /// </summary>
    /// <inheritdoc cref="Current"/>
    public ISchemaRegistry Cached(HttpCaller? caller = null) => _remoteCached ?? GetLocalRegistry(caller);

    /// <summary>
    /// The registry for callers that look up a schema with each record, and must notice its deletion within about a
    /// second.
    /// </summary>
    /// <inheritdoc cref="Current"/>
    internal ISchemaRegistry Revalidated(HttpCaller? caller = null) => _remoteRevalidated ?? GetLocalRegistry(caller);

    /// <summary>Returns the local registry. The first call starts reading the cluster's schemas topic.</summary>
    /// <exception cref="RegistryException">The node is stopping.</exception>
    public LocalRegistry Open()
    {
        if (!_servesOthers)
        {
            _servesOthers = true;
        }

        return OpenForReading();
    }

    /// <summary>As <see cref="Open"/>, but does not make this node restore the topic after its deletion.</summary>
    internal LocalRegistry OpenForReading()
    {
        // No lock on this path: it runs for every record of topics that validate schemas.
        if (_registry is { } open && !_hasStopped)
        {
            return open;
        }

        lock (_gate)
        {
            if (_hasStopped)
            {
                throw new RegistryException(0, "The node stops.");
            }

            if (_registry is null)
            {
                _isUsed = true;
                var options = new RegistryOptions
                {
                    SearchesContexts = node.Configuration.SettingsOf<SchemasSettings>().SearchesContexts,
                    RestoresTopic = () => _servesOthers,
                    IdentitySlot = () => node.IdentitySlot,
                };
                if (node.Find<Lazy<IRegistryMirrors>>()?.Value is { } mirrors)
                {
                    options = options with { Mirrors = mirrors.All };
                }

                var registry = new LocalRegistry(options, node.Logs);
                _client = node.CreateClient("schema-registry");
                registry.Open(_client);
                _registry = registry;
            }

            return _registry;
        }
    }

    /// <summary>Stops before the listeners, because running requests still need the cluster.</summary>
    public Task StopAsync()
    {
        lock (_gate)
        {
            _hasStopped = true;
        }

        return _isUsed ? DisposeRegistriesAsync() : Task.CompletedTask;
    }

    /// <summary>A separate method, so that stopping a node that never used schemas loads no extra assembly.</summary>
    private async Task DisposeRegistriesAsync()
    {
        if (_registry is { } registry)
        {
            await registry.DisposeAsync();
        }

        node.Find<Lazy<IRegistryMirrors>>()?.Value.Dispose();
        if (_client is not null)
        {
            await _client.DisposeAsync();
        }

        _remote?.Dispose();
        _remoteCached?.Dispose();
        _remoteRevalidated?.Dispose();
        _remoteHandler?.Dispose();
    }

    private void CreateRemoteClients(RemoteSettings remote, Uri url)
    {
        _isUsed = true;
        _remoteHandler = remote.CreateHandler();
        // SQL fixes a stream's columns permanently from the latest version, so this client never caches that version.
        _remote = new SchemaRegistryClient(
            url.ToString(), new SchemaRegistryOptions { Handler = _remoteHandler, LatestMaxAge = TimeSpan.Zero });
        _remoteCached = new SchemaRegistryClient(
            url.ToString(), new SchemaRegistryOptions { Handler = _remoteHandler });
        _remoteRevalidated = new SchemaRegistryClient(
            url.ToString(),
            new SchemaRegistryOptions { Handler = _remoteHandler, RevalidateAfter = TimeSpan.FromSeconds(1) });
    }

    private ISchemaRegistry GetLocalRegistry(HttpCaller? caller) => caller is null ? Open() : Open().For(caller);
}
