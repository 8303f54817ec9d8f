using System.Globalization;

namespace Milena.Sql.Parsing;

/// <summary>Parses the names, types and properties of ksqlDB's dialect.</summary>
/// <param name="types">The user-defined types.</param>
internal class Reader(string text, IReadOnlyDictionary<string, SqlType> types) : TokenReader(text, Lexer.Read(text))
{
    private static readonly HashSet<string> ReservedWords =
    [
        "ALL", "AND", "AS", "AT", "BEGINNING", "BETWEEN", "BY", "CASE", "CAST", "CONNECTOR", "CONNECTORS", "CREATE",
        "DELETE", "DESCRIBE",
        "DISTINCT", "DROP", "ELSE", "END", "EXISTS", "FALSE", "FROM", "FULL", "GROUP", "HAVING", "IN", "INNER",
        "INSERT", "INTO", "IS", "JOIN",
        "LEFT", "LIKE", "LIMIT", "LIST", "LOAD", "NOT", "NULL", "ON", "OR", "OUTER", "PRINT", "PROPERTIES", "QUERIES",
        "RENAME", "RIGHT", "RUN",
        "SCRIPT", "SELECT", "STREAM", "STREAMS", "TABLE", "TERMINATE", "THEN", "TOPIC", "TRUE", "UNSET", "VALUES",
        "WHEN", "WHERE", "WINDOW",
        "WITH", "WITHIN",
    ];

    /// <summary>
    /// Creates a syntax error at the current token. If the token is part of a known unsupported construct, the error
    /// names that construct instead of <paramref name="problem"/>.
    /// </summary>
    protected override SqlException Wrong(string problem) =>
        CreateErrorAtCurrentToken(UnsupportedSql.ExplainFailureAt(Tokens, TokenIndex) ?? $"{problem}.");

    protected SqlException CreateErrorAtCurrentToken(string message, string? state = null)
    {
        var (line, column) = Lexer.GetLineAndColumn(Text, Current.Start);
        return new SqlException($"line {line}, column {column}: {message}")
        {
            State = state,
            Position = Current.Start + 1,
        };
    }

    protected string ReadName(string what = "a name")
    {
        if (IsName)
        {
            return Take().Text;
        }

        if (Current.Kind == TokenKind.Word && UnsupportedSql.ExplainFailureAt(Tokens, TokenIndex) is null)
        {
            throw CreateErrorAtCurrentToken(
                $"{Current} is a word of the language; as {what} it needs back-ticks.", SqlError.ReservedName);
        }

        throw Wrong($"expected {what}, and found {Current}");
    }

    protected bool IsName => Current.Kind switch
    {
        TokenKind.QuotedName => true,
        TokenKind.Word => !ReservedWords.Contains(Current.Text),
        _ => false,
    };

    protected int ReadInteger()
    {
        if (Current.Kind != TokenKind.Integer
            || !int.TryParse(Current.Text, CultureInfo.InvariantCulture, out var number))
        {
            throw Wrong($"expected a whole number, and found {Current}");
        }

        Take();
        return number;
    }

    protected SqlType ReadType() => ReadNested(() =>
    {
        var type = ReadTypeWithoutSuffix();
        for (var depth = 1; Current.Is("ARRAY"); depth++)
        {
            if (depth > MaxDepth)
            {
                throw Wrong($"more than {MaxDepth} arrays are within each other");
            }

            Take();
            type = new ArrayType(type);
        }

        return type;
    });

    protected TimeSpan ReadDuration()
    {
        var number = ReadInteger();
        var unit = Take();
        return unit.Text.TrimEnd('S') switch
        {
            "DAY" => TimeSpan.FromDays(number),
            "HOUR" => TimeSpan.FromHours(number),
            "MINUTE" => TimeSpan.FromMinutes(number),
            "SECOND" => TimeSpan.FromSeconds(number),
            "MILLISECOND" => TimeSpan.FromMilliseconds(number),
            _ => throw Wrong($"expected a unit of time such as SECONDS, and found {unit}"),
        };
    }

    protected object? ReadLiteralValue()
    {
        var isNegative = TryTake("-");
        var sign = isNegative ? "-" : "";
        var token = Take();
        return token.Kind switch
        {
            TokenKind.Text when !isNegative => token.Text,
            TokenKind.Integer => long.Parse(sign + token.Text, CultureInfo.InvariantCulture),
            TokenKind.Decimal => decimal.Parse(sign + token.Text, CultureInfo.InvariantCulture),
            TokenKind.Double => double.Parse(sign + token.Text, CultureInfo.InvariantCulture),
            _ when token.Is("TRUE") => true,
            _ when token.Is("FALSE") => false,
            _ when token.Is("NULL") => null,
            _ => throw Wrong($"expected a value, and found {token}"),
        };
    }

    protected Dictionary<string, object?> ReadProperties()
    {
        var properties = new Dictionary<string, object?>(StringComparer.OrdinalIgnoreCase);
        Expect("(");
        do
        {
            var name = Current.Kind == TokenKind.Text ? Take().Text : ReadName("the name of a property");
            Expect("=");
            properties[name] = ReadLiteralValue();
        }
        while (TryTake(","));
        Expect(")");
        return properties;
    }

    private SqlType ReadTypeWithoutSuffix()
    {
        var name = Take();
        switch (name.Text)
        {
            case "ARRAY" when TryTake("<"):
                var item = ReadType();
                Expect(">");
                return new ArrayType(item);
            case "MAP" when TryTake("<"):
                var key = ReadType();
                Expect(",");
                var value = ReadType();
                Expect(">");
                return new MapType(key, value);
            case "STRUCT" when TryTake("<>"):
                return new StructType([]);
            case "STRUCT" when TryTake("<"):
                var fields = Current.Is(">") ? [] : ReadSeparated(() => (ReadName("the name of a field"), ReadType()));
                Expect(">");
                return new StructType(fields);
            case "DECIMAL" when TryTake("("):
                var precision = ReadInteger();
                Expect(",");
                var scale = ReadInteger();
                Expect(")");
                if (scale > precision || precision <= 0)
                {
                    throw Wrong(
                        $"DECIMAL({precision}, {scale}) needs at least one digit, and no more behind the point than in all");
                }

                return new DecimalType(precision, scale);
            default:
                return ReadNamedType(name);
        }
    }

    /// <summary>Resolves a built-in or user-defined type whose name was already read.</summary>
    private SqlType ReadNamedType(Token name)
    {
        var builtIn = name.Kind == TokenKind.Word ? SqlType.Find(name.Text) : null;
        var type = builtIn ?? types.GetValueOrDefault(name.Text);
        if (type is null)
        {
            throw new SqlException($"There is no type {name.Text}.{UnsupportedSql.ForType(name.Text)}");
        }

        if (type == SqlType.String && TryTake("("))
        {
            // The length is ignored.
            if (!TryTake("STRING"))
            {
                ReadInteger();
            }

            Expect(")");
        }

        return type;
    }
}
