using System.Globalization;
using Milena.Sql.Parsing;

namespace Milena.Sql.Postgres.Parsing;

/// <summary>
/// Parses the PostgreSQL dialect into the same syntax trees that the ksqlDB parser produces. This file contains the
/// entry points and the parsing of names and types.
/// </summary>
internal partial class PgParser(string text) : TokenReader(text, PgLexer.Read(text))
{
    // PostgreSQL's limits for type modifiers.
    private const int MaxFractionDigits = 6;
    private const int MaxCharacterLength = 10_485_760;
    private const int RealMantissaBits = 24;
    private const int DoubleMantissaBits = 53;

    /// <summary>Splits a script into statements. Semicolons and empty statements are dropped.</summary>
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
            var isInStatement = end > start;
            if (token.Is(";") || token.Kind == TokenKind.End)
            {
                if (isInStatement)
                {
                    statements.Add(text[start..end]);
                }

                start = end;
            }
            else
            {
                if (!isInStatement)
                {
                    start = token.Start;
                }

                end = token.End;
            }
        }

        return statements;
    }

    /// <exception cref="SqlException">The text is not one query.</exception>
    public static Select ParseSelect(string text)
    {
        var parser = new PgParser(text);
        var select = parser.ParseSelectStatement();
        parser.ExpectEnd();
        return select;
    }

    /// <returns>The type and its modifier (a length or a number of fractional digits), if any.</returns>
    /// <exception cref="SqlException">The text is not one type.</exception>
    public static (SqlType Type, int? Modifier) ParseType(string text)
    {
        var parser = new PgParser(text);
        var type = parser.ParseTypeWithModifier();
        parser.ExpectEnd();
        return type;
    }

    protected bool IsName =>
        Current.Kind == TokenKind.QuotedName || (Current.Kind == TokenKind.Word && PgNames.IsColumnName(Current.Text));

    /// <summary>
    /// Creates a syntax error. As in PostgreSQL, the message names only the offending token; <paramref name="problem"/>
    /// is reported only if it describes an exceeded limit.
    /// </summary>
    protected override SqlException Wrong(string problem)
    {
        var isLimitExceeded = problem.StartsWith("more than", StringComparison.Ordinal);
        return isLimitExceeded ? CreateError(SqlError.StatementTooComplex, problem) : Wrong();
    }

    /// <summary>Creates a syntax error at the current token.</summary>
    protected SqlException Wrong()
    {
        if (Current.Kind == TokenKind.End)
        {
            return CreateError(SqlError.SyntaxError, "syntax error at end of input");
        }

        return CreateError(SqlError.SyntaxError, $"syntax error at or near \"{Text[Current.Start..Current.End]}\"");
    }

    protected SqlException CreateError(string state, string message) =>
        new(message) { State = state, Position = Current.Start + 1 };

    protected SqlException CreateUnsupportedError(string what) =>
        CreateError(SqlError.FeatureNotSupported, UnsupportedFeatures.Describe(what));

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

    protected string ParseName()
    {
        if (!IsName)
        {
            throw Wrong();
        }

        return ParseLabel();
    }

    /// <summary>
    /// Parses a name at a position where keywords are also allowed as names, such as after AS or a dot.
    /// </summary>
    protected string ParseLabel() => Current.Kind switch
    {
        TokenKind.QuotedName => Take().Text,
        TokenKind.Word => Text[Current.Start..Take().End].ToLowerInvariant(),
        _ => throw Wrong(),
    };

    protected SqlType ParseTypeName() => ParseTypeWithModifier().Type;

    private T ParseInParentheses<T>(Func<T> read)
    {
        Expect("(");
        var result = read();
        Expect(")");
        return result;
    }

    private int ParseInteger()
    {
        if (Current.Kind != TokenKind.Integer
            || !int.TryParse(Current.Text, CultureInfo.InvariantCulture, out var number))
        {
            throw Wrong();
        }

        Take();
        return number;
    }

    protected (SqlType Type, int? Modifier) ParseTypeWithModifier()
    {
        var (type, modifier) = ParseScalarType();
        var isArray = TryTake("ARRAY");
        // As in PostgreSQL, the declared number and sizes of dimensions are ignored.
        while (TryTake("["))
        {
            isArray = true;
            if (Current.Kind == TokenKind.Integer)
            {
                TokenIndex++;
            }

            Expect("]");
        }

        return (isArray ? new ArrayType(type) : type, modifier);
    }

    private (SqlType Type, int? Modifier) ParseScalarType()
    {
        if (Peek().Is("."))
        {
            var schema = ParseLabel();
            if (schema is not ("pg_catalog" or "information_schema"))
            {
                throw CreateError(SqlError.UndefinedObject, $"schema \"{schema}\" has no types");
            }

            Take();
        }

        var start = Current.Start;
        var mayBeKeyword = Current.Kind == TokenKind.Word && (TokenIndex == 0 || !PreviousToken.Is("."));
        var name = ParseLabel() switch
        {
            "double" when mayBeKeyword && TryTake("PRECISION") => "float8",
            "character" or "char" when mayBeKeyword => TryTake("VARYING") ? "varchar" : "character",
            var label => label,
        };
        var sizes = Current.Is("(") ? ParseInParentheses(() => ReadSeparated(ParseInteger)) : [];
        if (name is "timestamp" or "time" && !TryTake("WITHOUT", "TIME", "ZONE") && TryTake("WITH", "TIME", "ZONE"))
        {
            name += "tz";
        }

        var type = PgTypes.Find(name)
            ?? throw new SqlException($"type \"{name}\" does not exist")
            {
                State = SqlError.UndefinedObject,
                Position = start + 1,
            };
        return ApplyTypeModifiers(type, name, sizes);
    }

    /// <param name="sizes">The numbers in parentheses after the type's name.</param>
    private (SqlType Type, int? Modifier) ApplyTypeModifiers(SqlType type, string name, List<int> sizes)
    {
        if (PgTypes.IsAbsent(type))
        {
            return (type, null);
        }

        if (sizes.Count == 0)
        {
            return (type, name == "character" ? 1 : null);
        }

        if (type == PgTypes.Numeric && sizes.Count <= 2)
        {
            var precision = sizes[0];
            var scale = sizes.ElementAtOrDefault(1);
            if (precision is >= 1 and <= Decimals.MaxDigits && scale <= precision)
            {
                return (new DecimalType(precision, scale), null);
            }
        }

        var hasLength = type == PgTypes.Varchar || type == PgTypes.Bpchar;
        var hasFractionalSeconds = PgTypes.IsTimestamp(type) || type == SqlType.Time || type == PgTypes.Interval;
        return sizes switch
        {
            [>= 1 and <= RealMantissaBits] when name == "float" => (PgTypes.Real, null),
            [>= 1 and <= DoubleMantissaBits] when name == "float" => (type, null),
            [>= 1 and <= MaxCharacterLength] when hasLength => (type, sizes[0]),
            [var digits] when hasFractionalSeconds => (type, Math.Min(digits, MaxFractionDigits)),
            _ => throw CreateError(
                SqlError.InvalidParameterValue, $"invalid type modifier for type {PgTypes.Display(type)}"),
        };
    }
}
