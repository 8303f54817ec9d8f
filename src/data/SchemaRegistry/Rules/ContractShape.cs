using System.Text.Json;

namespace Milena.SchemaRegistry.Rules;

/// <summary>Refuses metadata and rules that no client could read back.</summary>
internal static class ContractShape
{
    private const int MaxNameLength = 64;

    private static readonly string[] MigrationModes = ["UPGRADE", "DOWNGRADE", "UPDOWN"];
    private static readonly string[] DataModes = ["WRITE", "READ", "WRITEREAD"];

    /// <exception cref="Http.RejectedException">
    /// The metadata does not have the structure that clients expect.
    /// </exception>
    public static void ValidateMetadata(JsonElement? metadata)
    {
        if (metadata is not { ValueKind: not JsonValueKind.Null } value)
        {
            return;
        }

        RequireWellFormed(value.ValueKind == JsonValueKind.Object, "metadata is no object");
        RequireUniqueNames(value, "metadata");
        foreach (var part in value.EnumerateObject().Where(part => part.Value.ValueKind != JsonValueKind.Null))
        {
            var isValid = part.Name switch
            {
                "properties" => IsMapOf(part.Value, IsScalar),
                "tags" => IsMapOf(part.Value, IsScalarList),
                "sensitive" => IsScalarList(part.Value),
                _ => true,
            };
            RequireWellFormed(
                isValid,
                $"metadata.{part.Name} has another shape: properties are texts by name, tags are lists of texts by path, "
                    + "and sensitive is a list of texts");
        }
    }

    /// <exception cref="Http.RejectedException">A rule is incomplete, or is in the wrong list.</exception>
    public static void ValidateRules(JsonElement? rules)
    {
        if (rules is not { ValueKind: not JsonValueKind.Null } value)
        {
            return;
        }

        RequireWellFormed(value.ValueKind == JsonValueKind.Object, "ruleSet is no object");
        RequireUniqueNames(value, "ruleSet");
        ValidateRuleList(value, "migrationRules", MigrationModes);
        ValidateRuleList(value, "domainRules", DataModes);
        ValidateRuleList(value, "encodingRules", DataModes);
    }

    private static void ValidateRuleList(JsonElement ruleSet, string list, string[] modes)
    {
        if (!ruleSet.TryGetProperty(list, out var rules) || rules.ValueKind == JsonValueKind.Null)
        {
            return;
        }

        var isListOfObjects = rules.ValueKind == JsonValueKind.Array
            && rules.EnumerateArray().All(rule => rule.ValueKind == JsonValueKind.Object);
        RequireWellFormed(isListOfObjects, $"ruleSet.{list} is no list of rules");
        var names = new HashSet<string>();
        foreach (var rule in rules.EnumerateArray())
        {
            var name = FindString(rule, "name") ?? throw RegistryErrors.InvalidRules($"A rule in {list} has no name.");
            if (!IsValidRuleName(name))
            {
                throw RegistryErrors.InvalidRules(
                    $"'{name}' is no name of a rule: it begins with a letter, and has up to {MaxNameLength} letters, digits, "
                        + "hyphens and underscores.");
            }

            if (!names.Add(name))
            {
                throw RegistryErrors.InvalidRules($"Two rules in {list} have the name '{name}'.");
            }

            ValidateRule(rule, name, list, modes);
        }
    }

    private static bool IsValidRuleName(string name)
    {
        if (name.Length is 0 or > MaxNameLength)
        {
            return false;
        }

        var hasValidStart = char.IsLetter(name[0]) || name[0] == '_';
        return hasValidStart && name.All(c => char.IsLetterOrDigit(c) || c is '_' or '-');
    }

    private static void ValidateRule(JsonElement rule, string name, string list, string[] modes)
    {
        if (FindString(rule, "type") is null)
        {
            throw RegistryErrors.InvalidRules($"The rule '{name}' has no type.");
        }

        var mode = FindString(rule, "mode") ?? "WRITEREAD";
        if (!modes.Contains(mode))
        {
            throw RegistryErrors.InvalidRules(
                $"The rule '{name}' has the mode {mode}. Rules in {list} have one of {string.Join(", ", modes)}.");
        }

        // Several actions are separated by a comma. Only a rule that runs in both directions may have more than one.
        if (mode is not ("WRITEREAD" or "UPDOWN")
            && (FindString(rule, "onSuccess") + FindString(rule, "onFailure")).Contains(','))
        {
            throw RegistryErrors.InvalidRules(
                $"The rule '{name}' has several actions, which only WRITEREAD and UPDOWN may have.");
        }
    }

    /// <summary>Refuses duplicate member names, because readers would disagree on which one applies.</summary>
    private static void RequireUniqueNames(JsonElement value, string path)
    {
        if (value.ValueKind == JsonValueKind.Array)
        {
            foreach (var element in value.EnumerateArray())
            {
                RequireUniqueNames(element, path);
            }
        }
        else if (value.ValueKind == JsonValueKind.Object)
        {
            var names = new HashSet<string>();
            foreach (var property in value.EnumerateObject())
            {
                RequireWellFormed(names.Add(property.Name), $"{path} has two members '{property.Name}'");
                RequireUniqueNames(property.Value, $"{path}.{property.Name}");
            }
        }
    }

    private static string? FindString(JsonElement rule, string name) =>
        rule.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    private static bool IsMapOf(JsonElement value, Func<JsonElement, bool> isValid) =>
        value.ValueKind == JsonValueKind.Object && value.EnumerateObject().All(property => isValid(property.Value));

    private static bool IsScalarList(JsonElement value) =>
        value.ValueKind == JsonValueKind.Array && value.EnumerateArray().All(IsScalar);

    private static bool IsScalar(JsonElement value) =>
        value.ValueKind is JsonValueKind.String or JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False;

    private static void RequireWellFormed(bool condition, string problem)
    {
        if (!condition)
        {
            throw RegistryErrors.Malformed(problem);
        }
    }
}
