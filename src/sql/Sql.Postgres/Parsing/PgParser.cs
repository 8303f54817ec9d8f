using System.Globalization;
using Milena.Sql.Parsing;

namespace Milena.Sql.Postgres.Parsing;

/// <summary>Reads PostgreSQL's dialect into the same syntax trees as ksqlDB's. This part has names and types.</summary>
internal partial class PgParser(string text) : TokenReader(text, PgLexer.Read(text))
{
    /// <summary>The texts of the statements, without their semicolons and without empty ones.</summary>
    /// <exception cref="SqlException">A string or comment is not terminated.</exception>
    public static List<string> Split(string text)
    {
        var statements = new List<string>();
        var start = 0;
        var end = 0;
        StatementBudget.Step(2 * Sizes.Of(text));
        foreach (var token in PgLexer.Scan(text))
        {
            StatementBudget.Step(token.Is(";") ? Sizes.Entry : 0);
            if (token.Is(";") || token.Kind == TokenKind.End)
            {
                statements.AddRange(end > start ? [text[start..end]] : []);
                start = end;
            }
            else
            {
                start = end > start ? start : token.Start;
                end = token.End;
            }
        }

        return statements;
    }

    /// <exception cref="SqlException">The text is not one query.</exception>
    public static Select ParseSelect(string text)
    {
        var parser = new PgParser(text);
        var select = parser.Selection();
        parser.ExpectEnd();
        return select;
    }

    /// <returns>With a length or a number of digits, if the type has one.</returns>
    /// <exception cref="SqlException">The text is not one type.</exception>
    public static (SqlType Type, int? Modifier) ParseType(string text)
    {
        var parser = new PgParser(text);
        var type = parser.TypeWithModifier();
        parser.ExpectEnd();
        return type;
    }

    protected bool IsName => Current.Kind == TokenKind.QuotedName || (Current.Kind == TokenKind.Word && PgNames.IsColumnName(Current.Text));

    /// <summary>PostgreSQL's syntax errors name only the token, so <paramref name="problem"/> is left out.</summary>
    protected override SqlException Wrong(string problem) => problem.StartsWith("more than", StringComparison.Ordinal)
        ? Rejected(SqlError.StatementTooComplex, problem)
        : Wrong();

    protected SqlException Wrong() => Rejected(
        SqlError.SyntaxError,
        Current.Kind == TokenKind.End ? "syntax error at end of input" : $"syntax error at or near \"{Text[Current.Start..Current.End]}\"");

    protected SqlException Rejected(string state, string message) => new(message) { State = state, Position = Current.Start + 1 };

    protected SqlException Missing(string what) => Rejected(SqlError.FeatureNotSupported, $"{what} is not supported");

    protected void ExpectEnd()
    {
        while (Current.Is(";"))
        {
            Take();
        }

        if (Current.Kind != TokenKind.End)
        {
            throw Wrong();
        }
    }

    protected string Name()
    {
        if (!IsName)
        {
            throw Wrong();
        }

        return Label();
    }

    /// <summary>Reads a name in a place where keywords are names too, such as after AS or a dot.</summary>
    protected string Label() => Current.Kind switch
    {
        TokenKind.QuotedName => Take().Text,
        TokenKind.Word => Text[Current.Start..Take().End].ToLowerInvariant(),
        _ => throw Wrong(),
    };

    protected SqlType Type() => TypeWithModifier().Type;

    private T InParentheses<T>(Func<T> read)
    {
        Expect("(");
        var result = read();
        Expect(")");
        return result;
    }

    private int WholeNumber()
    {
        if (Current.Kind != TokenKind.Integer || !int.TryParse(Current.Text, CultureInfo.InvariantCulture, out var read))
        {
            throw Wrong();
        }

        var number = read;
        Take();
        return number;
    }

    private (SqlType Type, int? Modifier) TypeWithModifier()
    {
        var (type, modifier) = SingleType();
        var isArray = TryTake("ARRAY");
        // As in PostgreSQL, the number and sizes of dimensions mean nothing.
        while (TryTake("["))
        {
            isArray = true;
            At += Current.Kind == TokenKind.Integer ? 1 : 0;
            Expect("]");
        }

        return (isArray ? new ArrayType(type) : type, modifier);
    }

    private (SqlType Type, int? Modifier) SingleType()
    {
        if (Peek().Is("."))
        {
            var schema = Label();
            if (schema is not ("pg_catalog" or "information_schema"))
            {
                throw Rejected(SqlError.UndefinedObject, $"schema \"{schema}\" has no types");
            }

            Take();
        }

        var start = Current.Start;
        var isWord = Current.Kind == TokenKind.Word && (At == 0 || !Before.Is("."));
        var name = Label() switch
        {
            "double" when isWord && TryTake("PRECISION") => "float8",
            "character" or "char" when isWord => TryTake("VARYING") ? "varchar" : "character",
            var label => label,
        };
        var sizes = Current.Is("(") ? InParentheses(() => List(WholeNumber)) : [];
        if (name is "timestamp" or "time" && !TryTake("WITHOUT", "TIME", "ZONE") && TryTake("WITH", "TIME", "ZONE"))
        {
            name += "tz";
        }

        var type = PgTypes.Find(name)
            ?? throw new SqlException($"type \"{name}\" does not exist") { State = SqlError.UndefinedObject, Position = start + 1 };
        return sizes switch
        {
            _ when PgTypes.IsAbsent(type) => (type, null),
            [] => (type, name == "character" ? 1 : null),
            [>= 1 and <= Decimals.MaxDigits, ..] and ([_] or [_, _]) when type == PgTypes.Numeric && sizes.ElementAtOrDefault(1) <= sizes[0] =>
                (new DecimalType(sizes[0], sizes.ElementAtOrDefault(1)), null),
            [>= 1 and <= 53 and var bits] when name == "float" => (bits <= 24 ? PgTypes.Real : type, null),
            [>= 1 and <= 10_485_760 and var length] when type == PgTypes.Varchar || type == PgTypes.Bpchar => (type, length),
            [var digits] when PgTypes.IsTimestamp(type) || type == SqlType.Time || type == PgTypes.Interval => (type, Math.Min(digits, 6)),
            _ => throw Rejected(SqlError.InvalidParameterValue, $"invalid type modifier for type {PgTypes.Display(type)}"),
        };
    }
}
