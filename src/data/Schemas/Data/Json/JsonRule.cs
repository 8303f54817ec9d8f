using System.Text.RegularExpressions;

namespace Milena.Schemas;

/// <summary>The types of JSON Schema; an integer is also a number.</summary>
[Flags]
internal enum JsonTypes
{
    None = 0,
    Null = 1,
    Boolean = 2,
    Number = 4,
    Integer = 8,
    String = 16,
    Array = 32,
    Object = 64,
}

/// <summary>The parsed keywords of one schema. A keyword that is null or empty does not constrain the value.</summary>
internal sealed class JsonRule
{
    /// <summary>Whether this is the schema <c>false</c>, which accepts no value.</summary>
    public bool RejectsEverything { get; set; }

    public JsonTypes Types { get; set; }

    /// <summary>
    /// The values of <c>enum</c>, as keys from <see cref="JsonEquality"/>. <c>Const</c> holds such a key too.
    /// </summary>
    public HashSet<string>? Enum { get; set; }

    public string? Const { get; set; }

    public JsonNumber? Minimum { get; set; }

    public JsonNumber? Maximum { get; set; }

    public JsonNumber? ExclusiveMinimum { get; set; }

    public JsonNumber? ExclusiveMaximum { get; set; }

    public JsonNumber? MultipleOf { get; set; }

    public double MinLength { get; set; }

    public double MaxLength { get; set; } = double.PositiveInfinity;

    public JsonPattern? Pattern { get; set; }

    public double MinItems { get; set; }

    public double MaxItems { get; set; } = double.PositiveInfinity;

    public bool HasUniqueItems { get; set; }

    public JsonRule[] PrefixItems { get; set; } = [];

    /// <summary>The rule for the items that follow <see cref="PrefixItems"/>.</summary>
    public JsonRule? Items { get; set; }

    public JsonRule? Contains { get; set; }

    public double MinContains { get; set; } = 1;

    public double MaxContains { get; set; } = double.PositiveInfinity;

    public JsonRule? UnevaluatedItems { get; set; }

    public double MinProperties { get; set; }

    public double MaxProperties { get; set; } = double.PositiveInfinity;

    public string[] Required { get; set; } = [];

    public Dictionary<string, JsonRule> Properties { get; set; } = [];

    public (JsonPattern Pattern, JsonRule Rule)[] PatternProperties { get; set; } = [];

    public JsonRule? AdditionalProperties { get; set; }

    public JsonRule? PropertyNames { get; set; }

    public JsonRule? UnevaluatedProperties { get; set; }

    /// <summary>For each property, the other properties that an object must have if it has that property.</summary>
    public Dictionary<string, string[]> DependentRequired { get; set; } = [];

    public Dictionary<string, JsonRule> DependentSchemas { get; set; } = [];

    /// <summary>The schemas of <c>allOf</c>, and the targets of references.</summary>
    public JsonRule[] AllOf { get; set; } = [];

    public JsonRule[] AnyOf { get; set; } = [];

    public JsonRule[] OneOf { get; set; } = [];

    public JsonRule? Not { get; set; }

    public JsonRule? If { get; set; }

    public JsonRule? Then { get; set; }

    public JsonRule? Else { get; set; }
}

/// <summary>A regular expression in ECMAScript syntax, which JSON Schema uses.</summary>
internal sealed class JsonPattern
{
    /// <summary>Unicode categories: ECMAScript accepts long names, and .NET only short ones.</summary>
    private static readonly Dictionary<string, string> Categories = new()
    {
        ["\\p{Letter}"] = "\\p{L}",
        ["\\p{Uppercase_Letter}"] = "\\p{Lu}",
        ["\\p{Lowercase_Letter}"] = "\\p{Ll}",
        ["\\p{Number}"] = "\\p{N}",
        ["\\p{Decimal_Number}"] = "\\p{Nd}",
        ["\\p{Punctuation}"] = "\\p{P}",
        ["\\p{Symbol}"] = "\\p{S}",
        ["\\p{Separator}"] = "\\p{Z}",
    };

    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(200);

    private readonly string _text;
    private readonly Regex? _regex;

    /// <summary>
    /// Whether matching takes time proportional to the length of the string. Other patterns have a timeout.
    /// </summary>
    public bool IsLinear => _regex is null || _regex.Options.HasFlag(RegexOptions.NonBacktracking);

    public JsonPattern(string text)
    {
        _text = text;
        var translated = TranslateToDotNetSyntax(text);
        try
        {
            _regex = new Regex(translated, RegexOptions.NonBacktracking | RegexOptions.CultureInvariant);
        }
        catch (NotSupportedException)
        {
            // The pattern needs backtracking, for example for a lookahead.
            _regex = new Regex(translated, RegexOptions.CultureInvariant, Timeout);
        }
        catch (ArgumentException)
        {
            // The schema is already registered, so do not fail here. IsMatch throws when data needs this pattern.
        }
    }

    /// <exception cref="FormatException">The pattern is not understood, or takes too long.</exception>
    public bool IsMatch(string text) => IsMatch(text, retriesOnTimeout: true);

    private bool IsMatch(string text, bool retriesOnTimeout)
    {
        if (_regex is null)
        {
            throw new FormatException($"The pattern '{_text}' of the schema is not understood.");
        }

        try
        {
            return _regex.IsMatch(text);
        }
        catch (RegexMatchTimeoutException) when (retriesOnTimeout)
        {
            // The timeout measures wall-clock time, so a pause of the process may have caused it.
            return IsMatch(text, retriesOnTimeout: false);
        }
        catch (RegexMatchTimeoutException exception)
        {
            throw new FormatException($"The pattern '{_text}' of the schema takes too long.", exception);
        }
    }

    public override string ToString() => _text;

    /// <summary>
    /// Rewrites the constructs that match more in .NET than in ECMAScript. In .NET, <c>\d</c> and <c>\w</c> also match
    /// non-ASCII digits and letters, and <c>$</c> also matches before a final line feed.
    /// </summary>
    private static string TranslateToDotNetSyntax(string pattern)
    {
        var text = new System.Text.StringBuilder();
        var isInClass = false;
        for (var i = 0; i < pattern.Length; i++)
        {
            var c = pattern[i];
            if (c == '\\' && i + 1 < pattern.Length)
            {
                i++;
                text.Append(TranslateEscape(pattern[i], isInClass));
                continue;
            }

            text.Append(TranslateCharacter(c, isInClass));
            if (c == '[')
            {
                isInClass = true;
            }
            else if (c == ']')
            {
                isInClass = false;
            }
        }

        foreach (var (name, category) in Categories)
        {
            text.Replace(name, category);
        }

        return text.ToString();
    }

    private static string TranslateEscape(char escape, bool isInClass) => escape switch
    {
        'd' when isInClass => "0-9",
        'd' => "[0-9]",
        'D' when !isInClass => "[^0-9]",
        'w' when isInClass => "a-zA-Z0-9_",
        'w' => "[a-zA-Z0-9_]",
        'W' when !isInClass => "[^a-zA-Z0-9_]",
        _ => $"\\{escape}",
    };

    private static string TranslateCharacter(char c, bool isInClass) => c switch
    {
        '$' when !isInClass => "\\z",
        // In .NET, this bracket could begin a character class subtraction.
        '[' when isInClass => "\\[",
        _ => c.ToString(),
    };
}
