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
/// <param name="Type">
/// The language of the expression: CEL, CEL_FIELD, JSONATA, ENCRYPT, or a client's custom type.
/// </param>
/// <param name="Tags">The rule applies only to fields with one of these tags; empty for all fields.</param>
/// <param name="OnSuccess">
/// An action such as ERROR, NONE or DLQ, or two comma-separated actions if the rule runs in two modes. Null for no
/// action.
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
    /// <summary>
    /// Why the rule cannot be run; null if it is well-formed. Registries accept rules that clients do not understand.
    /// </summary>
    public string? Problem { get; init; }

    /// <summary>Whether the rule encrypts fields, or the whole data.</summary>
    public bool Encrypts => Type is "ENCRYPT" or "ENCRYPT_BY_OWNER" or "ENCRYPT_PAYLOAD";
}

/// <summary>
/// The rules of a schema (<c>ruleSet</c>), and the tags and properties from its metadata that the rules use.
/// </summary>
public sealed class SchemaRules
{
    private static readonly char[] PathSyntaxCharacters = ['$', '.', '*', '?', '[', ']'];

    private readonly Lazy<IReadOnlyList<(Regex Path, IReadOnlyList<string> Tags)>> _tagPatterns;

    private SchemaRules(JsonElement ruleSet, JsonElement metadata)
    {
        DomainRules = ReadEnabledRules(ruleSet, "domainRules", RuleMode.WriteRead);
        MigrationRules = ReadEnabledRules(ruleSet, "migrationRules", RuleMode.UpDown);
        EncodingRules = ReadEnabledRules(ruleSet, "encodingRules", RuleMode.WriteRead);
        Tags = ReadMembers(metadata, "tags").ToDictionary(tag => tag.Name, tag => ReadStrings(tag.Value));
        Properties = ReadMembers(metadata, "properties")
            .ToDictionary(property => property.Name, property => property.Value.ToString());
        _tagPatterns = new(() => [.. Tags.Select(tag => (CompilePathPattern(tag.Key), tag.Value))]);
    }

    /// <summary>The rules that run when data is written or read.</summary>
    public IReadOnlyList<SchemaRule> DomainRules { get; }

    /// <summary>The rules that run when data of one version is read as another version.</summary>
    public IReadOnlyList<SchemaRule> MigrationRules { get; }

    /// <summary>The rules that run on the encoded bytes.</summary>
    public IReadOnlyList<SchemaRule> EncodingRules { get; }

    /// <summary>The rules that encrypt data when it is written.</summary>
    public IEnumerable<SchemaRule> Encrypting =>
        DomainRules.Concat(EncodingRules).Where(rule => rule.Encrypts && rule.Mode != RuleMode.Read);

    /// <summary>Whether a rule encrypts data when it is written.</summary>
    public bool Encrypts => Encrypting.Any();

    /// <summary>Tags of fields by paths such as <c>shop.Order.*</c>.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Tags { get; }

    /// <summary>Default parameters for all rules. A rule's own parameters take precedence.</summary>
    public IReadOnlyDictionary<string, string> Properties { get; }

    /// <summary>
    /// A parameter such as <c>dlq.topic</c>, from the rule or else from the schema's metadata. Null if neither sets it.
    /// </summary>
    public string? ParameterOf(SchemaRule rule, string name) =>
        rule.Params.GetValueOrDefault(name) ?? Properties.GetValueOrDefault(name);

    /// <summary>The tags that the metadata gives a field.</summary>
    /// <param name="fullName">The field's name, qualified by its record: <c>shop.Order.price</c>.</param>
    public IEnumerable<string> TagsOf(string fullName) =>
        _tagPatterns.Value.Where(pattern => pattern.Path.IsMatch(fullName)).SelectMany(pattern => pattern.Tags);

    /// <summary>
    /// Checks whether another schema version would write as plaintext any data that these rules encrypt.
    /// </summary>
    /// <remarks>
    /// Searches the schemas' texts, which works for all three formats. It detects a schema without the tag, such as one
    /// derived from a type, but not a tag that only some fields have lost.
    /// </remarks>
    /// <returns>
    /// What the other version lacks, such as "has no rule that encrypts"; null if encryption is kept.
    /// </returns>
    public string? FindLostEncryption(ParsedSchema own, SchemaRules? otherRules, ParsedSchema other)
    {
        if (!Encrypts)
        {
            return null;
        }

        if (otherRules is not { Encrypts: true })
        {
            return "has no rule that encrypts";
        }

        foreach (var tag in Encrypting.SelectMany(rule => rule.Tags))
        {
            if (HasTag(own, tag) && !otherRules.HasTag(other, tag))
            {
                return $"has no field with the tag '{tag}'";
            }
        }

        return null;
    }

    /// <summary>Finds a rule that encrypts nothing, because no field of the schema has any of its tags.</summary>
    public SchemaRule? FindUnusedEncryption(ParsedSchema schema) =>
        Encrypting.FirstOrDefault(rule => rule.Tags.Count > 0 && !rule.Tags.Any(tag => HasTag(schema, tag)));

    /// <summary>Whether any data is encrypted. A rule that a subject inherits may select no field.</summary>
    internal bool EncryptsDataOf(ParsedSchema schema) =>
        Encrypting.Any(rule => rule.Tags.Count == 0 || rule.Tags.Any(tag => HasTag(schema, tag)));

    /// <summary>Reads the rules from the JSON that registries store.</summary>
    /// <returns>Null if there is no rule for clients to run, as with almost all schemas.</returns>
    public static SchemaRules? Of(JsonElement? metadata, JsonElement? ruleSet)
    {
        if (ruleSet is not { ValueKind: JsonValueKind.Object } set
            || ReadString(set, "enableAt") is not (null or "ALL" or "CLIENT"))
        {
            return null;
        }

        var metadataObject = metadata is { ValueKind: JsonValueKind.Object } json ? json : default;
        var rules = new SchemaRules(set, metadataObject);
        var ruleCount = rules.DomainRules.Count + rules.MigrationRules.Count + rules.EncodingRules.Count;
        return ruleCount > 0 ? rules : null;
    }

    /// <summary>Reads only the tags and properties; null if there is no metadata.</summary>
    internal static SchemaRules? OfMetadata(JsonElement? metadata) =>
        metadata is { ValueKind: JsonValueKind.Object } json ? new(default, json) : null;

    /// <summary>
    /// Whether the tag occurs in the schema's text, or the metadata puts the tag on a path whose names all occur there.
    /// </summary>
    private bool HasTag(ParsedSchema schema, string tag)
    {
        if (schema.Mentions($"\"{tag}\""))
        {
            return true;
        }

        var taggedPaths = Tags.Where(entry => entry.Value.Contains(tag)).Select(entry => entry.Key);
        return taggedPaths.Any(path => HasAllNamesOfPath(schema, path));
    }

    private static bool HasAllNamesOfPath(ParsedSchema schema, string path)
    {
        var names = path.Split(PathSyntaxCharacters).Where(segment => !segment.All(char.IsAsciiDigit));
        return names.All(schema.Mentions);
    }

    /// <summary>In a path, <c>*</c> matches any text without a dot, and <c>**</c> matches any text.</summary>
    private static Regex CompilePathPattern(string path)
    {
        var escaped = Regex.Escape(path.Replace("**.*", "**", StringComparison.Ordinal));
        var pattern = escaped
            .Replace(@"\*\*", ".*", StringComparison.Ordinal)
            .Replace(@"\*", "[^.]*", StringComparison.Ordinal)
            .Replace(@"\?", "[^.]", StringComparison.Ordinal);
        return new Regex($@"\A{pattern}\z", RegexOptions.NonBacktracking | RegexOptions.CultureInvariant);
    }

    private static List<SchemaRule> ReadEnabledRules(JsonElement ruleSet, string listName, RuleMode defaultMode)
    {
        if (!TryGetMember(ruleSet, listName, JsonValueKind.Array, out var rules))
        {
            return [];
        }

        return rules.EnumerateArray()
            .Where(rule => rule.ValueKind == JsonValueKind.Object)
            .Select(rule => ReadRule(rule, defaultMode))
            .Where(rule => !rule.Disabled)
            .ToList();
    }

    private static SchemaRule ReadRule(JsonElement rule, RuleMode defaultMode)
    {
        var kindName = ReadString(rule, "kind") ?? nameof(RuleKind.Transform);
        if (!Enum.TryParse<RuleKind>(kindName, ignoreCase: true, out var kind))
        {
            kind = RuleKind.Condition;
        }

        var modeName = ReadString(rule, "mode") ?? defaultMode.ToString();
        if (!Enum.TryParse<RuleMode>(modeName, ignoreCase: true, out var mode))
        {
            mode = defaultMode;
        }

        // Compare the names, because parsing also accepts numbers and lists.
        string? problem = null;
        if (!kind.ToString().Equals(kindName, StringComparison.OrdinalIgnoreCase))
        {
            problem = $"There is no kind of rules '{kindName}'.";
        }
        else if (!mode.ToString().Equals(modeName, StringComparison.OrdinalIgnoreCase))
        {
            problem = $"There is no mode of rules '{modeName}'.";
        }

        var tags = rule.TryGetProperty("tags", out var tagsJson) ? ReadStrings(tagsJson) : [];
        return new SchemaRule(
            ReadString(rule, "name") ?? "",
            ReadString(rule, "doc"),
            kind,
            mode,
            ReadString(rule, "type")?.ToUpperInvariant() ?? "",
            tags,
            ReadMembers(rule, "params").ToDictionary(member => member.Name, member => member.Value.ToString()),
            ReadString(rule, "expr"),
            ReadString(rule, "onSuccess"),
            ReadString(rule, "onFailure"),
            Disabled: TryGetMember(rule, "disabled", JsonValueKind.True, out _))
        {
            Problem = problem,
        };
    }

    private static IEnumerable<JsonProperty> ReadMembers(JsonElement json, string name)
    {
        if (!TryGetMember(json, name, JsonValueKind.Object, out var value))
        {
            return [];
        }

        return value.EnumerateObject().DistinctBy(member => member.Name);
    }

    private static IReadOnlyList<string> ReadStrings(JsonElement json) =>
        json.ValueKind == JsonValueKind.Array ? [.. json.EnumerateArray().Select(element => element.ToString())] : [];

    private static string? ReadString(JsonElement json, string name) =>
        TryGetMember(json, name, JsonValueKind.String, out var value) ? value.GetString() : null;

    private static bool TryGetMember(JsonElement json, string name, JsonValueKind kind, out JsonElement value)
    {
        value = default;
        return json.ValueKind == JsonValueKind.Object
            && json.TryGetProperty(name, out value)
            && value.ValueKind == kind;
    }
}
