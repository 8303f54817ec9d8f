using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Connectors.Tests.Salesforce;

/// <summary>Parses a subset of SOQL, Salesforce's query language: SELECT from one type, WHERE and ORDER BY.</summary>
internal sealed partial class Soql
{
    private readonly Queue<string> _tokens;

    private Soql(string query) => _tokens = new Queue<string>(Words().Matches(query).Select(word => word.Value));

    public required string Type { get; init; }

    public required IReadOnlyList<string> Fields { get; init; }

    public Func<IReadOnlyDictionary<string, object?>, bool> Matches { get; private set; } = _ => true;

    public IReadOnlyList<string> Order { get; private set; } = [];

    public static Soql Parse(string query)
    {
        var shape = Shape().Match(query);
        Assert.True(shape.Success, query);
        var soql = new Soql(shape.Groups["where"].Value)
        {
            Type = shape.Groups["type"].Value,
            Fields = shape.Groups["fields"].Value.Split(','),
        };
        soql.Order = shape.Groups["order"].Success ? shape.Groups["order"].Value.Split(", ") : [];
        if (soql._tokens.Count > 0)
        {
            soql.Matches = soql.ParseOr();
            Assert.Empty(soql._tokens);
        }

        return soql;
    }

    public static int Compare(object? left, object? right) => (left, right) switch
    {
        (null, null) => 0,
        (null, _) => -1,
        (_, null) => 1,
        (string a, string b) => string.CompareOrdinal(a, b),
        (DateTimeOffset a, DateTimeOffset b) => a.CompareTo(b),
        _ => Convert.ToDouble(left, CultureInfo.InvariantCulture)
            .CompareTo(Convert.ToDouble(right, CultureInfo.InvariantCulture)),
    };

    private static object? ReadValue(string word) => word switch
    {
        "null" => null,
        "true" => true,
        "false" => false,
        ['\'', .., '\''] => Regex.Replace(word[1..^1], @"\\(.)", "$1"),
        _ when word.Contains('T', StringComparison.Ordinal) => DateTimeOffset.Parse(word, CultureInfo.InvariantCulture),
        _ => double.Parse(word, CultureInfo.InvariantCulture),
    };

    private Func<IReadOnlyDictionary<string, object?>, bool> ParseOr()
    {
        var result = ParseAnd();
        while (_tokens.TryPeek(out var word) && word == "OR")
        {
            _tokens.Dequeue();
            var left = result;
            var right = ParseAnd();
            result = record => left(record) || right(record);
        }

        return result;
    }

    private Func<IReadOnlyDictionary<string, object?>, bool> ParseAnd()
    {
        var result = ParseCondition();
        while (_tokens.TryPeek(out var word) && word == "AND")
        {
            _tokens.Dequeue();
            var left = result;
            var right = ParseCondition();
            result = record => left(record) && right(record);
        }

        return result;
    }

    private Func<IReadOnlyDictionary<string, object?>, bool> ParseCondition()
    {
        var word = _tokens.Dequeue();
        if (word == "(")
        {
            var inner = ParseOr();
            Assert.Equal(")", _tokens.Dequeue());
            return inner;
        }

        var comparison = _tokens.Dequeue();
        if (comparison == "IN")
        {
            Assert.Equal("(", _tokens.Dequeue());
            var values = new List<object?>();
            for (var next = _tokens.Dequeue(); next != ")"; next = _tokens.Dequeue())
            {
                if (next != ",")
                {
                    values.Add(ReadValue(next));
                }
            }

            return record => values.Any(value => Compare(record.GetValueOrDefault(word), value) == 0);
        }

        var wanted = ReadValue(_tokens.Dequeue());
        return record => (comparison, Compare(record.GetValueOrDefault(word), wanted)) switch
        {
            ("=", 0) or (">=", >= 0) or (">", > 0) or ("<", < 0) => true,
            _ => false,
        };
    }

    [GeneratedRegex(
        @"^SELECT (?<fields>[\w,]+) FROM (?<type>\w+)( WHERE (?<where>.*?))?( ORDER BY (?<order>[\w, ]+))?$",
        RegexOptions.ExplicitCapture)]
    private static partial Regex Shape();

    // A token is a quoted string, a name, number or date, an operator or a punctuation mark.
    [GeneratedRegex(@"'(?:\\.|[^'\\])*'|[\w.:+-]+|>=|[<>=(),]")]
    private static partial Regex Words();
}
