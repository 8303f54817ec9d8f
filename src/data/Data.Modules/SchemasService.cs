using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Metadata.Image;
using Milena.Host.Mirrors;
using Milena.SchemaRegistry;
using Milena.Schemas;

namespace Milena.Data.Modules;

/// <summary>The schemas of the cluster, for the other services of this node. Nothing is read before one of them asks.</summary>
/// <param name="connect">Makes a client of this node.</param>
internal sealed class SchemasService(Func<MilenaClient> connect, RegistryOptions options, MetadataStore metadata, ILoggerFactory logs) : INodeService
{
    public const string ServiceName = "schemas";

    private readonly Lock _gate = new();
    private volatile LocalRegistry? _registry;
    private MilenaClient? _client;
    private SourceRegistries? _sources;
    private volatile bool _hasStopped;

    public string Name => ServiceName;

    public IReadOnlyList<string> After => [KafkaListenersService.ServiceName];

    public SourceRegistries Sources => LazyInitializer.EnsureInitialized(ref _sources, () => new SourceRegistries(metadata, Open));

    public Task StartAsync(CancellationToken stopping) => Task.CompletedTask;

    /// <summary>The registry, which begins to read its topic with the first call.</summary>
    /// <exception cref="RegistryException">The node stops.</exception>
    public LocalRegistry Open()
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
                var registry = new LocalRegistry(options with { Mirrors = Sources.All }, logs);
                registry.Open(_client = connect());
                _registry = registry;
            }

            return _registry;
        }
    }

    /// <summary>Stops before the listeners, because running requests still need the cluster.</summary>
    public async Task StopAsync()
    {
        lock (_gate)
        {
            _hasStopped = true;
        }

        await (_registry?.DisposeAsync() ?? ValueTask.CompletedTask);
        _sources?.Dispose();
        await (_client?.DisposeAsync() ?? ValueTask.CompletedTask);
    }
}
