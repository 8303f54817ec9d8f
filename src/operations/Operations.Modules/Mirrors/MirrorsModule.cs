using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Host.Modules;
using Milena.Operations.Mirrors;
using Milena.Operations.Mirrors.Services;
using Milena.Platform;
using Milena.Security;
using Milena.Sql.Modules;

namespace Milena.Operations.Modules.Mirrors;

/// <summary>
/// Mirrors everything except records, on nodes with the broker role. Requires <see cref="SchemasModule"/>.
/// </summary>
public sealed class MirrorsModule : NodeModule
{
    public override void AddTo(NodeContext node)
    {
        if (node.Broker is { } broker)
        {
            node.Add(new MirrorsService(node, broker));
        }

        // The registry in a child process needs these too.
        if (node.OwnBroker?.Metadata is { } metadata)
        {
            node.Add(new Lazy<IRegistryMirrors>(() => new SourceRegistries(metadata, node.Get<SchemasService>())));
        }
    }

    /// <summary>
    /// Creates the copiers that depend on this node's other services. Each supervisor gets a new set.
    /// </summary>
    /// <param name="owner">The mirror's owner, who also owns the copied connectors and queries.</param>
    internal static IEnumerable<IMirrorCopier> CreateCopiers(NodeContext node, Requester? owner) =>
    [
        new SchemaCopier(GetSourceRegistries(node)),
        new ConnectorCopier(() => OpenWorker(node, owner)),
        new StatementCopier(
            node.Configuration.FindSettings<SqlSettings>()?.Values ?? new Dictionary<string, string>(),
            node.Get<SchemasService>().Open,
            owner),
    ];

    internal static SourceRegistries GetSourceRegistries(NodeContext node) =>
        (SourceRegistries)node.Get<Lazy<IRegistryMirrors>>().Value;

    /// <returns>
    /// A client of this node's Connect worker, with the rights of the mirror's owner. Null while there is no worker.
    /// </returns>
    private static HttpClient? OpenWorker(NodeContext node, Requester? owner)
    {
        if (node.EndpointOf(ConnectModule.Port.Key)?.Address is not { } address)
        {
            return null;
        }

        var handler = node.Http.HandlerFor(owner ?? NodeContext.RequesterOf(MirrorAuthorizer.ServiceName))
            ?? HttpClientFactory.CreateHandler(HttpHandlerOptions.RuntimeDefaults);
        return HttpClientFactory.CreateClient(handler, new HttpClientOptions { BaseAddress = address });
    }
}
