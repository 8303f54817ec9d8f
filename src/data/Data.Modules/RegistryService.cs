using Milena.Host.Modules;
using Milena.Host.Services;
using Milena.SchemaRegistry;

namespace Milena.Data.Modules;

/// <summary>Serves the schema registry over HTTP.</summary>
internal sealed class RegistryService(NodeContext node, SchemasService schemas) : INodeService, IServiceEndpoint
{
    public string Name => "schema-registry";

    public ServicePort Port => RegistryModule.Port;

    public Uri? Address => Server?.Address;

    public IEnumerable<string> Routes => Server?.Routes ?? [];

    /// <summary>Null until it runs, and where it is switched off.</summary>
    public RegistryServer? Server { get; private set; }

    /// <summary>Does not wait until the registry has read its topic, which another node may lead: requests do.</summary>
    public async Task StartAsync(CancellationToken stopping) =>
        Server = await node.PortOf(Port).BindAsync(address => RegistryServer.StartAsync(address, schemas.Open(), node.Logs, node.Http.Security));

    public async Task StopAsync() => await (Server?.DisposeAsync() ?? ValueTask.CompletedTask);
}
