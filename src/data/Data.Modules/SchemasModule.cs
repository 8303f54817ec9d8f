using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.SchemaRegistry;

namespace Milena.Data.Modules;

/// <summary>Provides the cluster's schemas to the broker's record validation and to modules added later.</summary>
public sealed class SchemasModule : NodeModule
{
    private const string SearchContexts = "milena.registry.search-contexts";

    public override IReadOnlyList<string> Keys => [SearchContexts];

    public override object ReadSettings(GivenSettings given) =>
        new SchemasSettings(given.Own.Flag(SearchContexts, @default: false));

    public override IEnumerable<string> StateTopics(NodeConfiguration configuration) =>
        [RegistryOptions.DefaultTopic, $"{RegistryOptions.DefaultTopic}_keys"];

    public override void AddTo(NodeContext node)
    {
        var schemas = node.Add(new SchemasService(node));
        node.Add(new RecordSchemas(schemas, node.Broker?.Metadata));
    }
}

/// <param name="SearchesContexts">See <see cref="RegistryOptions.SearchesContexts"/>.</param>
internal sealed record SchemasSettings(bool SearchesContexts);
