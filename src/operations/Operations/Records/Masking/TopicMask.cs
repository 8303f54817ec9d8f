using Milena.Schemas;

namespace Milena.Operations.Records.Masking;

/// <summary>The masking rules that apply to one topic.</summary>
internal sealed class TopicMask(PartMask key, PartMask value, List<FieldRule> headers)
{
    private const int LifetimeMs = 10_000;

    private readonly long _loadedAtMs = Environment.TickCount64;

    public PartMask Key => key;

    public PartMask Value => value;

    /// <summary>
    /// Whether the mask must be reloaded, because the tags in the topic's newest schemas may have changed.
    /// </summary>
    public bool IsOutdated => Environment.TickCount64 - _loadedAtMs > LifetimeMs;

    public static async Task<TopicMask> LoadAsync(
        string topic, MaskRules rules, ISchemaRegistry? registry, CancellationToken cancellation)
    {
        var fields = rules.GetFieldRules(topic);
        var keyMask = await LoadPartMaskAsync("key").ConfigureAwait(false);
        var valueMask = await LoadPartMaskAsync("value").ConfigureAwait(false);
        return new TopicMask(keyMask, valueMask, GetPartRules("headers"));

        List<FieldRule> GetPartRules(string part) => fields.FindAll(field => (field.Part ?? part) == part);

        async Task<PartMask> LoadPartMaskAsync(string part)
        {
            const string unknown = "All is masked, because the tags of the topic's schema cannot be read";
            if (rules.Tags.Count > 0 && registry is null)
            {
                return new PartMask(
                    part, fields: [], rules.Tags, newest: null, $"{unknown}: this node has no schema registry.");
            }

            try
            {
                // Load the newest schema. Adding a tag creates a new version, but the tag must also apply to records
                // written with older versions.
                RegisteredSchema? newest = null;
                if (rules.Tags.Count > 0)
                {
                    var origin = MaskRules.FindOrigin(topic);
                    newest = await RecordWriter.FindSchemaAsync(registry, origin, part == "key", cancellation)
                        .ConfigureAwait(false);
                }

                return new PartMask(part, GetPartRules(part), rules.Tags, newest, problem: null);
            }
            catch (Exception e) when (e is RegistryException or InvalidSchemaException)
            {
                return new PartMask(part, fields: [], rules.Tags, newest: null, $"{unknown}: {e.Message}");
            }
        }
    }

    public ShownHeader Apply(ShownHeader header)
    {
        var isMasked = headers.Exists(rule =>
            rule.MasksWholePart
                || rule.MatchesPath($".headers.{FieldRule.Normalize(header.Name)}")
                || rule.MayBeIn(header.Value ?? ""));
        return isMasked ? header with { Value = MaskRules.Sign } : header;
    }
}
