using System.IO.Enumeration;
using System.Text.RegularExpressions;
using Milena.Security.Rules;

namespace Milena.Operations.Records.Masking;

/// <summary>The rules for masking record fields, selected by schema tag or by topic and field name.</summary>
public sealed partial class MaskRules
{
    /// <summary>The placeholder shown instead of masked data.</summary>
    public const string Sign = "•••";

    private readonly List<(string Topics, FieldRule Field)> _fields = [];

    /// <param name="tags">The schema tags to mask, such as <c>PII</c>. They are case-insensitive.</param>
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
            .. _fields.Where(rule => Matches(rule.Topics, topic) || Matches(rule.Topics, FindOrigin(topic)))
                .Select(rule => rule.Field),
        ];

    /// <summary>The topic itself, or the source of the dead letters that a broker keeps in it.</summary>
    internal static string FindOrigin(string topic) => DefaultDeadLetterTopics.FindSource(topic) ?? topic;

    private static bool Matches(string pattern, string topic) =>
        FileSystemName.MatchesSimpleExpression(pattern, topic, ignoreCase: false);

    /// <summary>
    /// Matches a topic pattern, a colon, and a dotted field path without wildcards, brackets or "$.".
    /// </summary>
    [GeneratedRegex(@"^(?<topics>[A-Za-z0-9._*-]+) *: *(?<field>(?!\$\.)[^.*\[\];:]+(\.[^.*\[\];:]+)*)$")]
    private static partial Regex Rule();
}

/// <summary>A field name or dotted path that matches at any depth of a record.</summary>
/// <remarks>
/// Matching ignores case, <c>_</c> and <c>-</c>, because Protobuf shows <c>card_number</c> as <c>cardNumber</c>.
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
        MasksWholePart = Part is not null && names.Length == 1;
    }

    /// <summary><c>key</c>, <c>value</c> or <c>headers</c>; null if the rule applies to all three.</summary>
    public string? Part { get; }

    /// <summary>Whether the rule masks the entire key, value or headers instead of one field.</summary>
    public bool MasksWholePart { get; }

    public static string Normalize(string name) =>
        name.Replace("_", "", StringComparison.Ordinal).Replace("-", "", StringComparison.Ordinal).ToLowerInvariant();

    /// <param name="path">
    /// The full path of normalized names, each preceded by a dot, such as <c>.value.card.number</c>.
    /// </param>
    public bool MatchesPath(string path) => path.EndsWith(_pathSuffix, StringComparison.Ordinal);

    /// <summary>
    /// Whether a text may be JSON with the field in it, as some connectors write whole documents into one string.
    /// </summary>
    public bool MayBeIn(string text) =>
        text.Contains('{') && Normalize(text).Contains(_lastName, StringComparison.Ordinal);
}
