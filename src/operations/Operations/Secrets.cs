using System.Text.Json.Nodes;
using Milena.Platform;

namespace Milena.Operations;

/// <summary>The <see cref="Redactor"/> of plans, exports and diagnostics. Thread-safe.</summary>
public sealed class Secrets
{
    public const string Hidden = Redactor.HiddenInPlans;

    private readonly Redactor _redactor = new(Hidden);

    /// <inheritdoc cref="Redactor.IsSecret"/>
    public static bool IsSecret(string name, string value, bool isDeclared = false) =>
        Redactor.IsSecret(name, value, isDeclared);

    /// <summary>
    /// Finds the secrets in a schema's rule parameters and in its metadata properties, which rules use as defaults.
    /// </summary>
    /// <param name="json">The rule set or the metadata; null for none.</param>
    public static IEnumerable<string> InSchemaPart(string? json)
    {
        if (json is null || JsonNode.Parse(json) is not JsonObject part)
        {
            return [];
        }

        var declared = (part["sensitive"] as JsonArray ?? []).Select(name => name?.ToString()).ToList();
        var rules = part.SelectMany(list => list.Value as JsonArray ?? []);
        var ruleParameters = rules.Select(rule => (rule as JsonObject)?["params"]);
        return ruleParameters.Append(part["properties"])
            .SelectMany(settings => settings as JsonObject ?? [])
            .Where(
                pair => pair.Value is not null
                    && IsSecret(pair.Key, pair.Value.ToString(), declared.Contains(pair.Key)))
            .Select(pair => pair.Value!.ToString());
    }

    public void Add(string? secret) => _redactor.Add(secret);

    /// <inheritdoc cref="Redactor.Hide"/>
    public string Hide(string text) => _redactor.Hide(text);

    public static string Quoted(string? value) => value is null or "" || value != value.Trim() ? $"'{value}'" : value;
}
