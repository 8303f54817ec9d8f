using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.SchemaRegistry.Api;

namespace Milena.SchemaRegistry.Rules;

/// <summary>
/// Metadata and rules of schemas. What a request omits is taken from the previous version and from the settings.
/// </summary>
internal static class DataContract
{
    /// <summary>
    /// A property of the metadata that holds the number of the version. Registered schemas may lack it.
    /// </summary>
    private const string VersionProperty = "confluent:version";
    private const string Properties = "properties";

    private static readonly JsonElement Empty = JsonDocument.Parse("{}").RootElement;

    /// <summary>Completes a request with the inherited, default and override metadata and rules.</summary>
    /// <param name="latest">The newest version of the subject.</param>
    /// <param name="newVersion">Null for a schema that is only looked up.</param>
    public static SchemaRequest Complete(
        SchemaRequest request, SubjectConfig config, SchemaVersion? latest, int? newVersion)
    {
        var metadata = AsObjectOrNull(request.Metadata) ?? latest?.Metadata;
        metadata = MergeMetadata(config.DefaultMetadata, metadata);
        metadata = MergeMetadata(metadata, config.OverrideMetadata);

        var rules = AsObjectOrNull(request.RuleSet) ?? latest?.RuleSet;
        rules = MergeRules(config.DefaultRuleSet, rules);
        rules = MergeRules(rules, config.OverrideRuleSet);

        if (newVersion is { } version)
        {
            var tracksVersion = request.Version is not (null or 0) || FindVersionProperty(metadata) is not null;
            if (tracksVersion)
            {
                metadata = WithVersion(metadata, version);
            }
        }

        return request with { Metadata = metadata, RuleSet = rules };
    }

    /// <summary>
    /// Whether a schema that is looked up has the same metadata and rules as a version. The version property may be
    /// missing on one side.
    /// </summary>
    public static bool IsSame(SchemaVersion schema, SchemaVersion version)
    {
        var requestedNumber = FindVersionProperty(schema.Metadata);
        var requestHasNumber = requestedNumber is not null;
        var storedHasNumber = FindVersionProperty(version.Metadata) is not null;
        if (requestHasNumber == storedHasNumber)
        {
            return AreContractsEqual(schema.Metadata, schema.RuleSet, version.Metadata, version.RuleSet);
        }

        if (requestHasNumber && requestedNumber != version.Version.ToString(CultureInfo.InvariantCulture))
        {
            return false;
        }

        return AreContractsEqual(
            WithoutVersion(schema.Metadata), schema.RuleSet, WithoutVersion(version.Metadata), version.RuleSet);
    }

    public static JsonElement WithVersion(JsonElement? metadata, int version)
    {
        var properties = new JsonObject { [VersionProperty] = version.ToString(CultureInfo.InvariantCulture) };
        var versionMetadata = ToElement(new JsonObject { [Properties] = properties });
        return MergeMetadata(metadata, versionMetadata)!.Value;
    }

    /// <summary>Merges rules. A newer rule replaces an older one of the same name.</summary>
    public static JsonElement? MergeRules(JsonElement? older, JsonElement? newer) =>
        MergeObjects(older, newer, (old, added) =>
        {
            var names = added.OfType<JsonObject>().Select(GetRuleName).ToHashSet();
            return
            [
                .. old.Where(rule => rule is not JsonObject jsonObject || !names.Contains(GetRuleName(jsonObject))),
                .. added,
            ];
        });

    /// <param name="names">The names of the rules to remove.</param>
    public static JsonElement? WithoutRules(JsonElement? rules, IReadOnlyCollection<string> names)
    {
        if (AsObjectOrNull(rules) is not { } present)
        {
            return null;
        }

        var ruleSet = ToObject(present);
        foreach (var (kind, list) in ruleSet.ToList())
        {
            if (list is JsonArray array)
            {
                var remainingRules = array.Where(
                    node => node is not JsonObject rule || !names.Contains(GetRuleName(rule)));
                ruleSet[kind] = CloneToArray(remainingRules);
            }
        }

        return ToElement(ruleSet);
    }

    /// <summary>A property of the metadata; null where there is none.</summary>
    public static string? FindProperty(JsonElement? metadata, string name)
    {
        if (AsObjectOrNull(metadata) is not { } value
            || !value.TryGetProperty(Properties, out var properties)
            || properties.ValueKind != JsonValueKind.Object)
        {
            return null;
        }

        return properties.TryGetProperty(name, out var property) ? property.ToString() : null;
    }

    private static JsonElement? MergeMetadata(JsonElement? older, JsonElement? newer) =>
        MergeObjects(older, newer, (old, added) => [.. old.Concat(added).DistinctBy(node => node?.ToString())]);

    /// <summary>
    /// Merges two objects: nested objects member by member, and lists with <paramref name="mergeLists"/>.
    /// </summary>
    private static JsonElement? MergeObjects(
        JsonElement? older, JsonElement? newer, Func<JsonArray, JsonArray, IEnumerable<JsonNode?>> mergeLists)
    {
        if (AsObjectOrNull(older) is not { } old || AsObjectOrNull(newer) is not { } added)
        {
            return AsObjectOrNull(newer) ?? AsObjectOrNull(older);
        }

        var merged = ToObject(old);
        foreach (var (name, value) in ToObject(added))
        {
            merged[name] = (merged[name], value) switch
            {
                (JsonObject left, JsonObject right) => MergeMembers(left, right),
                (JsonArray left, JsonArray right) => CloneToArray(mergeLists(left, right)),
                _ => value?.DeepClone(),
            };
        }

        return ToElement(merged);
    }

    private static JsonObject MergeMembers(JsonObject older, JsonObject newer)
    {
        var members = older.Where(pair => !newer.ContainsKey(pair.Key)).Concat(newer);
        return new JsonObject(members.Select(pair => KeyValuePair.Create(pair.Key, pair.Value?.DeepClone())));
    }

    private static JsonArray CloneToArray(IEnumerable<JsonNode?> nodes) =>
        new([.. nodes.Select(node => node?.DeepClone())]);

    private static string? FindVersionProperty(JsonElement? metadata) => FindProperty(metadata, VersionProperty);

    /// <returns>Never null, so that metadata with only the version property equals no metadata.</returns>
    private static JsonElement WithoutVersion(JsonElement? metadata)
    {
        if (FindVersionProperty(metadata) is null)
        {
            return AsObjectOrNull(metadata) ?? Empty;
        }

        var copy = ToObject(metadata!.Value);
        copy[Properties]!.AsObject().Remove(VersionProperty);
        return ToElement(copy);
    }

    private static bool AreContractsEqual(
        JsonElement? metadata, JsonElement? rules, JsonElement? otherMetadata, JsonElement? otherRules) =>
        (AsObjectOrNull(metadata), AsObjectOrNull(rules), AsObjectOrNull(otherMetadata), AsObjectOrNull(otherRules))
            is (null, null, null, null)
            || SchemaGuid.Of(metadata, rules) == SchemaGuid.Of(otherMetadata, otherRules);

    private static string? GetRuleName(JsonObject rule) => rule["name"]?.ToString();

    private static JsonElement? AsObjectOrNull(JsonElement? element) =>
        element is { ValueKind: JsonValueKind.Object } ? element : null;

    private static JsonObject ToObject(JsonElement element) => element.Deserialize(RegistryJson.Relaxed.JsonObject)!;

    private static JsonElement ToElement(JsonObject value) =>
        JsonSerializer.SerializeToElement(value, RegistryJson.Relaxed.JsonObject);
}
