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
    /// <exception cref="Http.RejectedException">The version encrypts less than the newest one.</exception>
    public static SchemaVersion RequireEncryptionKept(
        SchemaReader reader, RegistryState state, SchemaRequest request, SchemaVersion version)
    {
        var isFromAdministrator = request.RuleSet is not null || request.Id >= 0;
        if (isFromAdministrator)
        {
            return version;
        }

        if (FindLostEncryption(reader, state, version) is { } problem)
        {
            throw RegistryErrors.InvalidRules(
                $"{problem}, so its records would be written in clear. Write with the newest version "
                + "(use.latest.version), or register the schema with a ruleSet of its own.");
        }

        return version;
    }

    /// <returns>A clause that says what a version encrypts less than its subject's newest; null if nothing.</returns>
    public static string? FindLostEncryption(SchemaReader reader, RegistryState state, SchemaVersion version)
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

        var problem = latestRules.FindLostEncryption(
            reader.Read(state, latest), SchemaRules.Of(version.Metadata, version.RuleSet), reader.Read(state, version));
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
}
