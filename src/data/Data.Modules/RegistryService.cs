using Microsoft.Extensions.Logging;
using Milena.SchemaRegistry;

namespace Milena.Data.Modules;

/// <summary>Serves the schema registry over HTTP.</summary>
internal sealed class RegistryService(HttpPort port, SchemasService schemas, NodeHttp http, ILoggerFactory logs) : INodeService
{
    public string Name => "schema-registry";

    public IReadOnlyList<string> After => [HttpPortsService.ServiceName, SchemasService.ServiceName];

    /// <summary>Null until it runs, and where it is switched off.</summary>
    public RegistryServer? Server { get; private set; }

    /// <summary>Does not wait until the registry has read its topic, which another node may lead: requests do.</summary>
    public async Task StartAsync(CancellationToken stopping) =>
        Server = await port.BindAsync(address => RegistryServer.StartAsync(address, schemas.Open(), logs, http.Security));

    public async Task StopAsync() => await (Server?.DisposeAsync() ?? ValueTask.CompletedTask);
}
