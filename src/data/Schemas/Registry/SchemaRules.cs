using System.Text.Json;
using System.Text.RegularExpressions;

namespace Milena.Schemas;

/// <summary>When a rule runs.</summary>
public enum RuleMode
{
    /// <summary>When data of an older version is migrated to this one.</summary>
    Upgrade,

    /// <summary>When data of this version is migrated to an older one.</summary>
    Downgrade,

    /// <summary>When data is migrated in either direction.</summary>
    UpDown,

    /// <summary>When a record is written.</summary>
    Write,

    /// <summary>When a record is read.</summary>
    Read,

    /// <summary>When a record is written, and when it is read.</summary>
    WriteRead,
}

/// <summary>Whether a rule transforms the data or checks a condition on it.</summary>
public enum RuleKind
{
    /// <summary>The rule's result replaces the data.</summary>
    Transform,

    /// <summary>The rule fails unless its result is true.</summary>
    Condition,
}

/// <summary>One rule of a schema, as it is registered.</summary>
/// <param name="Type">The language of the expression: CEL, CEL_FIELD, JSONATA, ENCRYPT, or a client's custom type.</param>
/// <param name="Tags">The rule applies only to fields with one of these tags; empty for all fields.</param>
/// <param name="OnSuccess">
/// An action such as ERROR, NONE or DLQ, or two comma-separated actions if the rule runs in two modes. Null for no action.
/// </param>
/// <param name="OnFailure">The action on failure, in the same form; null for ERROR.</param>
public sealed record SchemaRule(
    string Name,
    string? Doc,
    RuleKind Kind,
    RuleMode Mode,
    string Type,
    IReadOnlyList<string> Tags,
    IReadOnlyDictionary<string, string> Params,
    string? Expr,
    string? OnSuccess,
    string? OnFailure,
    bool Disabled)
{
    /// <summary>Why the rule cannot be run; null if it is well-formed. Registries accept rules that clients do not understand.</summary>
    public string? Problem { get; init; }

    /// <summary>Whether the rule encrypts fields, or the whole data.</summary>
    public bool Encrypts => Type is "ENCRYPT" or "ENCRYPT_BY_OWNER" or "ENCRYPT_PAYLOAD";
}

/// <summary>The rules of a schema (<c>ruleSet</c>), and the tags and properties from its metadata that the rules use.</summary>
public sealed class SchemaRules
{
    private static readonly char[] PathMarks = ['$', '.', '*', '?', '[', ']'];

    private readonly Lazy<IReadOnlyList<(Regex Path, IReadOnlyList<string> Tags)>> _patterns;

    private SchemaRules(JsonElement ruleSet, JsonElement metadata)
    {
        DomainRules = RulesOf(ruleSet, "domainRules", RuleMode.WriteRead);
        MigrationRules = RulesOf(ruleSet, "migrationRules", RuleMode.UpDown);
        EncodingRules = RulesOf(ruleSet, "encodingRules", RuleMode.WriteRead);
        Tags = MembersOf(metadata, "tags").ToDictionary(tag => tag.Name, tag => TextsOf(tag.Value));
        Properties = MembersOf(metadata, "properties").ToDictionary(property => property.Name, property => property.Value.ToString());
        _patterns = new(() => [.. Tags.Select(tag => (PatternOf(tag.Key), tag.Value))]);
    }

    /// <summary>The rules that run when data is written or read.</summary>
    public IReadOnlyList<SchemaRule> DomainRules { get; }

    /// <summary>The rules that run when data of one version is read as another version.</summary>
    public IReadOnlyList<SchemaRule> MigrationRules { get; }

    /// <summary>The rules that run on the encoded bytes.</summary>
    public IReadOnlyList<SchemaRule> EncodingRules { get; }

    /// <summary>The rules that encrypt data when it is written.</summary>
    public IEnumerable<SchemaRule> Encrypting => DomainRules.Concat(EncodingRules).Where(rule => rule.Encrypts && rule.Mode != RuleMode.Read);

    /// <summary>Whether a rule encrypts data when it is written.</summary>
    public bool Encrypts => Encrypting.Any();

    /// <summary>Tags of fields by paths such as <c>shop.Order.*</c>.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Tags { get; }

    /// <summary>Default parameters for all rules. A rule's own parameters take precedence.</summary>
    public IReadOnlyDictionary<string, string> Properties { get; }

    /// <summary>A parameter such as <c>dlq.topic</c>, from the rule or else from the schema's metadata. Null if neither sets it.</summary>
    public string? ParameterOf(SchemaRule rule, string name) => rule.Params.GetValueOrDefault(name) ?? Properties.GetValueOrDefault(name);

    /// <summary>The tags that the metadata gives a field.</summary>
    /// <param name="fullName">The field's name, qualified by its record: <c>shop.Order.price</c>.</param>
    public IEnumerable<string> TagsOf(string fullName) =>
        _patterns.Value.Where(pattern => pattern.Path.IsMatch(fullName)).SelectMany(pattern => pattern.Tags);

    /// <summary>Finds out whether another version would write in clear what these rules encrypt in their own schema.</summary>
    /// <remarks>A search in the texts serves all three formats. It notices a derived schema, and not a tag that only some fields have lost.</remarks>
    /// <returns>What the other version lacks, such as "has no rule that encrypts"; null for nothing.</returns>
    public string? FindLostEncryption(ParsedSchema own, SchemaRules? otherRules, ParsedSchema other) => !Encrypts ? null
        : otherRules is not { Encrypts: true } ? "has no rule that encrypts"
        : Encrypting.SelectMany(rule => rule.Tags).FirstOrDefault(tag => HasTag(own, tag) && !otherRules.HasTag(other, tag)) is { } lost
            ? $"has no field with the tag '{lost}'"
        : null;

    /// <summary>Reads the rules from the JSON that registries store.</summary>
    /// <returns>Null if there is no rule for clients to run, as with almost all schemas.</returns>
    public static SchemaRules? Of(JsonElement? metadata, JsonElement? ruleSet)
    {
        if (ruleSet is not { ValueKind: JsonValueKind.Object } set || TextOf(set, "enableAt") is not (null or "ALL" or "CLIENT"))
        {
            return null;
        }

        var rules = new SchemaRules(set, metadata is { ValueKind: JsonValueKind.Object } about ? about : default);
        return rules.DomainRules.Count + rules.MigrationRules.Count + rules.EncodingRules.Count > 0 ? rules : null;
    }

    /// <summary>Reads only the tags and properties; null if there is no metadata.</summary>
    internal static SchemaRules? OfMetadata(JsonElement? metadata) =>
        metadata is { ValueKind: JsonValueKind.Object } about ? new(default, about) : null;

    /// <summary>Whether the schema has the tag, or all names of a path to which the metadata gives it.</summary>
    private bool HasTag(ParsedSchema schema, string tag) =>
        schema.Mentions($"\"{tag}\"")
        || Tags.Any(path => path.Value.Contains(tag) && path.Key.Split(PathMarks).All(name => name.All(char.IsAsciiDigit) || schema.Mentions(name)));

    /// <summary>In a path, <c>*</c> matches any text without a dot, and <c>**</c> matches any text.</summary>
    private static Regex PatternOf(string path) => new(
        $@"\A{Regex.Escape(path.Replace("**.*", "**", StringComparison.Ordinal))
            .Replace(@"\*\*", ".*", StringComparison.Ordinal)
            .Replace(@"\*", "[^.]*", StringComparison.Ordinal)
            .Replace(@"\?", "[^.]", StringComparison.Ordinal)}\z",
        RegexOptions.NonBacktracking | RegexOptions.CultureInvariant);

    private static List<SchemaRule> RulesOf(JsonElement set, string list, RuleMode usual) =>
        set.ValueKind == JsonValueKind.Object && set.TryGetProperty(list, out var rules) && rules.ValueKind == JsonValueKind.Array
            ? [.. rules.EnumerateArray().Where(rule => rule.ValueKind == JsonValueKind.Object)
                .Select(rule => RuleOf(rule, usual)).Where(rule => !rule.Disabled)]
            : [];

    private static SchemaRule RuleOf(JsonElement rule, RuleMode usual)
    {
        var kind = TextOf(rule, "kind") ?? nameof(RuleKind.Transform);
        var mode = TextOf(rule, "mode") ?? usual.ToString();
        return new SchemaRule(
            TextOf(rule, "name") ?? "",
            TextOf(rule, "doc"),
            Enum.TryParse<RuleKind>(kind, ignoreCase: true, out var knownKind) ? knownKind : RuleKind.Condition,
            Enum.TryParse<RuleMode>(mode, ignoreCase: true, out var knownMode) ? knownMode : usual,
            TextOf(rule, "type")?.ToUpperInvariant() ?? "",
            rule.TryGetProperty("tags", out var tags) ? TextsOf(tags) : [],
            MembersOf(rule, "params").ToDictionary(member => member.Name, member => member.Value.ToString()),
            TextOf(rule, "expr"),
            TextOf(rule, "onSuccess"),
            TextOf(rule, "onFailure"),
            rule.TryGetProperty("disabled", out var disabled) && disabled.ValueKind == JsonValueKind.True)
        {
            Problem = !knownKind.ToString().Equals(kind, StringComparison.OrdinalIgnoreCase) ? $"There is no kind of rules '{kind}'."
                : !knownMode.ToString().Equals(mode, StringComparison.OrdinalIgnoreCase) ? $"There is no mode of rules '{mode}'."
                : null,
        };
    }

    private static IEnumerable<JsonProperty> MembersOf(JsonElement json, string name) =>
        json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.Object
            ? value.EnumerateObject().DistinctBy(member => member.Name)
            : [];

    private static IReadOnlyList<string> TextsOf(JsonElement json) =>
        json.ValueKind == JsonValueKind.Array ? [.. json.EnumerateArray().Select(element => element.ToString())] : [];

    private static string? TextOf(JsonElement json, string name) =>
        json.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;
}
