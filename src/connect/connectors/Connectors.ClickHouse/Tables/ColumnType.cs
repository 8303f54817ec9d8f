namespace Milena.Connectors.ClickHouse;

/// <summary>The type of a column, as <c>system.columns</c> writes it: <c>Array(Nullable(Decimal(18, 4)))</c>.</summary>
/// <param name="Name">Its first word.</param>
/// <param name="Arguments">The arguments in its parentheses.</param>
internal sealed record ColumnType(string Name, IReadOnlyList<string> Arguments, bool IsNullable)
{
    /// <summary>
    /// The types of an array's elements, a map's keys and values, or a tuple's elements, with their names if they have
    /// any.
    /// </summary>
    public IReadOnlyList<(string? Name, ColumnType Type)> Parts { get; private init; } = [];

    public static ColumnType Parse(string text)
    {
        var parenthesis = text.IndexOf('(');
        var name = parenthesis < 0 ? text : text[..parenthesis];
        var arguments = parenthesis < 0 ? [] : SplitArguments(text[(parenthesis + 1)..^1]);
        return name switch
        {
            // These wrappers say how a value is stored, not what type it has.
            "Nullable" => Parse(arguments[0]) with { IsNullable = true },
            "LowCardinality" => Parse(arguments[0]),
            "SimpleAggregateFunction" => Parse(arguments[^1]),
            "Array" or "Map" =>
                new ColumnType(name, arguments, IsNullable: false)
                {
                    Parts = [.. arguments.Select(argument => ((string?)null, Parse(argument)))],
                },
            "Tuple" =>
                new ColumnType(name, arguments, IsNullable: false) { Parts = [.. arguments.Select(ParseElement)] },
            _ => new ColumnType(name, arguments, IsNullable: false),
        };
    }

    private static (string? Name, ColumnType Type) ParseElement(string text)
    {
        // "price Decimal(18, 4)" has a name, "Decimal(18, 4)" has none.
        var quoteEnd = text[0] == '`' ? text.IndexOf('`', 1) + 1 : 0;
        var space = text.IndexOf(' ', quoteEnd);
        var hasName = space > 0 && (quoteEnd > 0 || !text.AsSpan(0, space).Contains('('));
        if (!hasName)
        {
            return (null, Parse(text));
        }

        return (text[..space].Trim('`'), Parse(text[(space + 1)..]));
    }

    /// <summary>Splits at commas outside parentheses and quotes.</summary>
    private static List<string> SplitArguments(string text)
    {
        var parts = new List<string>();
        var depth = 0;
        var from = 0;
        var isQuoted = false;
        for (var i = 0; i < text.Length; i++)
        {
            switch (text[i])
            {
                case '\\' when isQuoted:
                    i++;
                    break;
                case '\'':
                    isQuoted = !isQuoted;
                    break;
                case '(' when !isQuoted:
                    depth++;
                    break;
                case ')' when !isQuoted:
                    depth--;
                    break;
                case ',' when !isQuoted && depth == 0:
                    parts.Add(text[from..i].Trim());
                    from = i + 1;
                    break;
            }
        }

        parts.Add(text[from..].Trim());
        return parts;
    }
}
