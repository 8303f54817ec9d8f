using Milena.SchemaRegistry.Api;
using Milena.Schemas;

namespace Milena.SchemaRegistry.Rules;

/// <summary>
/// Refuses a registration that would let a producer write plaintext where its subject's rules encrypt.
/// </summary>
/// <remarks>
/// Producers register the schema of their type, which has neither rules nor tags. A request with a <c>ruleSet</c> or an
/// id of its own comes from an administrator, and is not checked.
/// </remarks>
internal static class EncryptionGuard
{
    /// <param name="request">As the client sent it.</param>
    /// <param name="version">The version that the registration finds or adds.</param>
    /// <param name="isNew">
    /// Only a new version is compared field by field, so that the producers of an older one can still restart after
    /// one more field has got a tag.
    /// </param>
    /// <exception cref="Http.RejectedException">The version encrypts less than the newest one.</exception>
    public static SchemaVersion RequireEncryptionKept(
        SchemaReader reader, RegistryState state, SchemaRequest request, SchemaVersion version, bool isNew = false)
    {
        var isFromAdministrator = request.RuleSet is not null || request.Id >= 0;
        if (isFromAdministrator)
        {
            return version;
        }

        var removesTagsOnPurpose = request.SchemaTagsToRemove is { Count: > 0 };
        if (FindLostEncryption(reader, state, version, comparesFields: isNew && !removesTagsOnPurpose) is { } problem)
        {
            throw RegistryErrors.InvalidRules(
                $"{problem}, so its records would be written in clear. Write with the newest version "
                + "(use.latest.version), or register the schema with a ruleSet of its own.");
        }

        return version;
    }

    /// <returns>A clause that says what a version encrypts less than its subject's newest; null if nothing.</returns>
    public static string? FindLostEncryption(
        SchemaReader reader, RegistryState state, SchemaVersion version, bool comparesFields = true)
    {
        var latest = state.LiveVersionsOf(version.Subject).LastOrDefault();
        if (latest?.RuleSet is null || latest.Version == version.Version)
        {
            return null;
        }

        var latestRules = SchemaRules.Of(latest.Metadata, latest.RuleSet);
        if (latestRules is not { Encrypts: true })
        {
            return null;
        }

        var latestSchema = reader.Read(state, latest);
        var schema = reader.Read(state, version);
        var rules = SchemaRules.Of(version.Metadata, version.RuleSet);
        var problem = latestRules.FindLostEncryption(latestSchema, rules, schema);
        if (comparesFields && rules is not null)
        {
            problem ??= FindUntaggedField(latestSchema, latestRules, schema, rules);
        }

        if (problem is null)
        {
            return null;
        }

        return $"Version {latest.Version} of '{version.Subject}' encrypts data, and this schema {problem}";
    }

    /// <summary>Checks the request's own rules. Those that a subject inherits may be meant for other schemas.</summary>
    /// <exception cref="Http.RejectedException">A rule encrypts nothing, probably for a misspelled tag.</exception>
    public static void RequireTagsUsed(SchemaRequest request, SchemaVersion version, ParsedSchema schema)
    {
        if (SchemaRules.Of(version.Metadata, request.RuleSet)?.FindUnusedEncryption(schema) is { } rule)
        {
            throw RegistryErrors.InvalidRules(
                $"The rule '{rule.Name}' would encrypt nothing: no field has the tag {string.Join(" or ", rule.Tags)}. "
                + "Correct the tag, or remove the rule.");
        }
    }

    /// <returns>A clause that names a field which only the latest version encrypts; null if there is none.</returns>
    private static string? FindUntaggedField(
        ParsedSchema latest, SchemaRules latestRules, ParsedSchema schema, SchemaRules rules)
    {
        var encryptsAllFields = rules.Encrypting.Any(rule => rule.Tags.Count == 0);
        if (encryptsAllFields)
        {
            return null;
        }

        // Fields share a name across namespaces, outer messages and alternatives. Adding or removing one changes only
        // one of the two counts, and losing a tag changes both.
        var latestCounts = CountFieldsByName(latest, latestRules);
        foreach (var (name, count) in CountFieldsByName(schema, rules))
        {
            var latestCount = latestCounts.GetValueOrDefault(name);
            if (count.Encrypted < latestCount.Encrypted && count.Clear > latestCount.Clear)
            {
                return $"lacks the tag of the field '{name}'";
            }
        }

        return null;
    }

    private static Dictionary<string, (int Encrypted, int Clear)> CountFieldsByName(
        ParsedSchema schema, SchemaRules rules) =>
        FieldTags.List(schema, rules)
            .GroupBy(field => field.Name, field => HasEncryptedTag(field, rules))
            .ToDictionary(
                fields => fields.Key,
                fields => (fields.Count(isEncrypted => isEncrypted), fields.Count(isEncrypted => !isEncrypted)));

    private static bool HasEncryptedTag(FieldTags field, SchemaRules rules) =>
        rules.Encrypting.Any(rule => rule.Tags.Any(field.Tags.Contains));
}
