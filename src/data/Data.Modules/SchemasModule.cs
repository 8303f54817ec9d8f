using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.SchemaRegistry;

namespace Milena.Data.Modules;

/// <summary>Provides the cluster's schemas to the broker's record validation and to modules added later.</summary>
public sealed class SchemasModule : NodeModule
{
    private const string SearchContexts = "milena.registry.search-contexts";
    private const string StrictEncryption = "milena.registry.encryption.strict";

    public override IReadOnlyList<string> Keys => [SearchContexts, StrictEncryption];

    public override object ReadSettings(GivenSettings given) =>
        new SchemasSettings(
            given.Own.Flag(SearchContexts, @default: false), given.Own.Flag(StrictEncryption, @default: false));

    public override IEnumerable<string> StateTopics(NodeConfiguration configuration) =>
        [RegistryOptions.DefaultTopic, $"{RegistryOptions.DefaultTopic}_keys"];

    public override void AddTo(NodeContext node)
    {
        var schemas = node.Add(new SchemasService(node));
        var hasStrictEncryption = node.Configuration.SettingsOf<SchemasSettings>().HasStrictEncryption;
        node.Add(new RecordSchemas(schemas, hasStrictEncryption));
        if (!hasStrictEncryption)
        {
            node.Add(new LenientSetting(StrictEncryption));
        }
    }
}

/// <param name="SearchesContexts">See <see cref="RegistryOptions.SearchesContexts"/>.</param>
/// <param name="HasStrictEncryption">Whether schemas and records that miss their encryption are refused.</param>
internal sealed record SchemasSettings(bool SearchesContexts, bool HasStrictEncryption);
