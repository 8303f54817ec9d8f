using Milena.SchemaRegistry.Api;
using Milena.Schemas;

namespace Milena.SchemaRegistry.Rules;

/// <summary>
/// Refuses a registration that would let a producer write plaintext where its subject's rules encrypt.
/// </summary>
/// <remarks>
/// Producers register the schema of their type, which has neither rules nor tags. A request with a <c>ruleSet</c> or an
/// id of its own comes from an administrator, who may stop encrypting by saying so.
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
                + "(use.latest.version), or register the schema with its tags and a ruleSet.");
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
        if (problem is null && comparesFields)
        {
            var latestCounts = CountFieldsByName(latestSchema, latestRules, ListEncryptedTags(latestRules));
            if (FindUntaggedField(latestCounts, schema, rules) is { } field)
            {
                problem = $"lacks the tag of the field '{field}'";
            }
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

    /// <summary>Checks a request with rules of its own, which replace those of the latest version.</summary>
    /// <exception cref="Http.RejectedException">A field has lost its tag or rule, probably by mistake.</exception>
    public static void RequireFieldsKept(
        SchemaReader reader, RegistryState state, SchemaRequest request, SchemaVersion version, ParsedSchema schema)
    {
        var latest = state.LiveVersionsOf(version.Subject).LastOrDefault();
        if (latest is null || request.RuleSet is null || request.SchemaTagsToRemove is { Count: > 0 }
            || SchemaRules.Of(latest.Metadata, latest.RuleSet) is not { Encrypts: true } latestRules)
        {
            return;
        }

        var rules = SchemaRules.Of(version.Metadata, version.RuleSet);
        var latestCounts = CountFieldsByName(reader.Read(state, latest), latestRules, ListEncryptedTags(latestRules));
        var field = FindUntaggedField(latestCounts, schema, rules);
        var loss = field is null ? null : $"the tag of the field '{field}', or its rule";
        if (EncryptsAllFields(latestRules) && !EncryptsAllFields(rules))
        {
            loss = "the rule that encrypts all fields";
        }

        if (loss is not null)
        {
            throw RegistryErrors.InvalidRules(
                $"Version {latest.Version} of '{version.Subject}' encrypts data, and this schema lacks {loss}. "
                + "Check its tags and its ruleSet, which replaces all rules. To stop encrypting, register with force=true.");
        }
    }

    /// <summary>Finds a misspelling that no earlier version shows: in a new field, or under inherited rules.</summary>
    /// <exception cref="Http.RejectedException">No rule has a field's tag, and one encrypts a similar tag.</exception>
    public static void RequireTagsSpelledAlike(SchemaVersion version, ParsedSchema schema)
    {
        if (SchemaRules.Of(version.Metadata, version.RuleSet) is not { Encrypts: true } rules)
        {
            return;
        }

        var encryptedTags = ListEncryptedTags(rules);
        var ruleTags = rules.DomainRules.SelectMany(rule => rule.Tags).ToList();
        var clearFields = FieldTags.List(schema, rules).Where(field => !field.Tags.Any(encryptedTags.Contains));
        foreach (var field in clearFields)
        {
            foreach (var tag in field.Tags.Except(ruleTags))
            {
                if (encryptedTags.Find(encrypted => HaveSameLetters(encrypted, tag)) is { } similar)
                {
                    throw RegistryErrors.InvalidRules(
                        $"The field '{field.Name}' has the tag {tag}, and the rules encrypt {similar}. "
                        + "Correct the tag. To leave the field in clear, register with force=true.");
                }
            }
        }
    }

    /// <summary>Ignores case, punctuation, order and repetition: PII is like piii, and unlike PCI.</summary>
    private static bool HaveSameLetters(string left, string right) =>
        left.ToUpperInvariant().Where(char.IsLetterOrDigit).ToHashSet()
            .SetEquals(right.ToUpperInvariant().Where(char.IsLetterOrDigit));

    /// <returns>The name of a field that only the latest version encrypts; null if there is none.</returns>
    private static string? FindUntaggedField(
        Dictionary<string, (int Encrypted, int Clear)> latestCounts, ParsedSchema schema, SchemaRules? rules)
    {
        if (EncryptsAllFields(rules))
        {
            return null;
        }

        // Fields share a name across namespaces, outer messages and alternatives. Adding or removing one changes only
        // one of the two counts, and losing a tag changes both.
        foreach (var (name, count) in CountFieldsByName(schema, rules, ListEncryptedTags(rules)))
        {
            var latestCount = latestCounts.GetValueOrDefault(name);
            if (count.Encrypted < latestCount.Encrypted && count.Clear > latestCount.Clear)
            {
                return name;
            }
        }

        return null;
    }

    private static Dictionary<string, (int Encrypted, int Clear)> CountFieldsByName(
        ParsedSchema schema, SchemaRules? rules, List<string> encryptedTags) =>
        FieldTags.List(schema, rules)
            .GroupBy(field => field.Name, field => field.Tags.Any(encryptedTags.Contains))
            .ToDictionary(
                fields => fields.Key,
                fields => (fields.Count(isEncrypted => isEncrypted), fields.Count(isEncrypted => !isEncrypted)));

    private static List<string> ListEncryptedTags(SchemaRules? rules) =>
        [.. rules?.Encrypting.SelectMany(rule => rule.Tags) ?? []];

    private static bool EncryptsAllFields(SchemaRules? rules) =>
        rules is not null && rules.Encrypting.Any(rule => rule.Tags.Count == 0);
}
