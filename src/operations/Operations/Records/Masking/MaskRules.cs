using System.IO.Enumeration;
using System.Text.RegularExpressions;

namespace Milena.Operations.Records.Masking;

/// <summary>What a reader may not see of records: fields that a schema tags, and fields of topics.</summary>
public sealed partial class MaskRules
{
    /// <summary>Stands in the place of what is masked.</summary>
    public const string Sign = "•••";

    private readonly List<(string Topics, FieldRule Field)> _fields = [];

    /// <param name="tags">Tags of fields in schemas, such as <c>PII</c>. Case does not count.</param>
    /// <param name="fields">Rules of the form <c>TOPIC:FIELD</c>, such as <c>orders*:card.number</c>.</param>
    /// <exception cref="FormatException">A rule has another form.</exception>
    public MaskRules(IEnumerable<string> tags, IEnumerable<string> fields)
    {
        Tags = new HashSet<string>(tags, StringComparer.OrdinalIgnoreCase);
        foreach (var rule in fields)
        {
            // A rule that can match nothing would silently leave its field unmasked.
            var match = Rule().Match(rule);
            if (!match.Success)
            {
                throw new FormatException(
                    $"'{rule}' is no rule. Write TOPIC:FIELD, such as orders*:card.number. A field has no * and no [], and counts at any depth.");
            }

            _fields.Add((match.Groups["topics"].Value, new FieldRule(match.Groups["field"].Value)));
        }
    }

    internal HashSet<string> Tags { get; }

    /// <summary>False if no record of the topic can have a masked field.</summary>
    public bool MayConcern(string topic) => Tags.Count > 0 || GetFieldRules(topic).Count > 0;

    internal List<FieldRule> GetFieldRules(string topic) =>
        [
            .. _fields.Where(rule => FileSystemName.MatchesSimpleExpression(rule.Topics, topic, ignoreCase: false))
                .Select(rule => rule.Field),
        ];

    [GeneratedRegex(@"^(?<topics>[A-Za-z0-9._*-]+) *: *(?<field>(?!\$\.)[^.*\[\];:]+(\.[^.*\[\];:]+)*)$")]
    private static partial Regex Rule();
}

/// <summary>The name of a field, or several with dots between them, at any depth of a record.</summary>
/// <remarks>
/// Case, <c>_</c> and <c>-</c> do not count, because Protobuf shows <c>card_number</c> as <c>cardNumber</c>.
/// </remarks>
internal sealed class FieldRule
{
    private readonly string _pathSuffix;
    private readonly string _lastName;

    public FieldRule(string path)
    {
        var names = Normalize(path).Split('.');
        _pathSuffix = $".{Normalize(path)}";
        _lastName = names[^1];
        Part = names[0] is "key" or "value" or "headers" ? names[0] : null;
        IsWhole = Part is not null && names.Length == 1;
    }

    /// <summary><c>key</c>, <c>value</c> or <c>headers</c>; null for a rule of all three.</summary>
    public string? Part { get; }

    /// <summary>Whether the rule names a part and no field of it.</summary>
    public bool IsWhole { get; }

    public static string Normalize(string name) =>
        name.Replace("_", "", StringComparison.Ordinal).Replace("-", "", StringComparison.Ordinal).ToLowerInvariant();

    /// <param name="path">
    /// The <see cref="Normalize"/> names from the part on, each after a dot: <c>.value.card.number</c>.
    /// </param>
    public bool MatchesPath(string path) => path.EndsWith(_pathSuffix, StringComparison.Ordinal);

    /// <summary>
    /// Whether a text may be JSON with the field in it, as some connectors write whole documents into one string.
    /// </summary>
    public bool MayBeIn(string text) =>
        text.Contains('{') && Normalize(text).Contains(_lastName, StringComparison.Ordinal);
}
