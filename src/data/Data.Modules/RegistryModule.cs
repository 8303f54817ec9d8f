using Milena.Host.Modules;

namespace Milena.Data.Modules;

/// <summary>The role <c>registry</c>. It needs <see cref="SchemasModule"/>.</summary>
public sealed class RegistryModule : NodeModule
{
    public static ServicePort Port { get; } =
        new("registry", "schema registry", 8081, "the schema registry is served over HTTP");

    public override IReadOnlyList<ServicePort> Ports => [Port];

    public override void AddTo(NodeContext node)
    {
        var registry = node.Add(new RegistryService(node, node.Get<SchemasService>()));
        node.Add(new RegistryMetrics(registry));
        if (node.OwnBroker is null && node.Configuration.AddressOf(Port) is not null)
        {
            node.Add(new ServiceTopicMonitor(node, registry.Name, () => [registry.WorkTopic!]));
        }
    }
}
