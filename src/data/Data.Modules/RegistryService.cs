using System.Net;
using Milena.Host.Modules;
using Milena.Model;
using Milena.SchemaRegistry;

namespace Milena.Data.Modules;

/// <summary>Serves the schema registry over HTTP.</summary>
internal sealed class RegistryService(NodeContext node, SchemasService schemas)
    : OnDemandService(node, RegistryModule.Port)
{
    /// <summary>A delegate, so that asking for warnings does not load the registry's assembly.</summary>
    private Func<IEnumerable<ServiceWarning>>? _listWarnings;

    public override string Name => "schema-registry";

    public override IEnumerable<string> Routes => Server?.Routes ?? [];

    /// <summary>
    /// The topic is read early, so that metrics count its schemas and the first request need not wait.
    /// </summary>
    public override string? WorkTopic => RegistryOptions.DefaultTopic;

    /// <summary>Null until the server has started, or if the registry is disabled.</summary>
    public RegistryServer? Server { get; private set; }

    public override IEnumerable<ServiceWarning> ListServerWarnings() =>
        [.. base.ListServerWarnings(), .. _listWarnings?.Invoke() ?? []];

    /// <summary>
    /// Does not wait for the registry to read its topic, whose leader may be another node. Requests wait instead.
    /// </summary>
    protected override async Task StartServerAsync(IPEndPoint listen)
    {
        Server = await RegistryServer.StartAsync(listen, schemas.Open(), Node.Logs, Node.Http.Security);
        _listWarnings = Server.ListWarnings;
    }

    protected override Task<string?> FindConflictAsync(string? known) => Node.FindForeignRegistryAsync(Name, known);

    protected override async Task StopServerAsync()
    {
        if (Server is not null)
        {
            await Server.DisposeAsync();
        }
    }
}
