using System.Globalization;
using Milena.Sql.Parsing;

namespace Milena.Sql.Postgres.Parsing;

/// <summary>Parses expressions by precedence climbing.</summary>
internal partial class PgParser
{
    /// <summary>
    /// A chain of operators becomes a nested tree that is evaluated recursively, so longer chains would overflow the
    /// stack.
    /// </summary>
    private const int MaxOperators = 2000;

    private static readonly string[] IntervalFields = ["YEAR", "MONTH", "DAY", "HOUR", "MINUTE", "SECOND"];

    private int _operatorCount;
    private bool _isInExpression;

    /// <summary>Operator precedence levels, from lowest to highest.</summary>
    private enum Binding
    {
        None,
        Or,
        And,
        Not,
        Is,
        Comparison,
        Like,
        Other,
        Sum,
        Product,
        Power,
        Zone,
        Sign,
    }

    protected Expression ParseExpression() => ParseTighterThan(Binding.None);

    private static Expression NegateIf(bool isNegated, Expression expression) =>
        isNegated ? new Unary("NOT", expression) : expression;

    /// <summary>Reads an expression whose operators bind more tightly than <paramref name="outerBinding"/>.</summary>
    private Expression ParseTighterThan(Binding outerBinding) => ReadNested(() =>
    {
        var isNested = _isInExpression;
        _isInExpression = true;
        if (!isNested)
        {
            _operatorCount = 0;
        }

        var left = ParsePrefixExpression();
        for (var binding = PeekBinding(); binding > outerBinding; binding = PeekBinding())
        {
            CountOperator();
            left = ParseInfix(left, binding);

            // Comparisons are not associative: a < b < c is a syntax error.
            if (binding == Binding.Comparison && left is Binary && PeekBinding() == Binding.Comparison)
            {
                throw Wrong();
            }
        }

        _isInExpression = isNested;
        return left;
    });

    private void CountOperator()
    {
        if (_operatorCount >= MaxOperators)
        {
            throw Wrong(
                $"more than {MaxOperators} operators are in one expression; IN compares a value with many others");
        }

        _operatorCount++;
    }

    private Binding PeekBinding() => Current.Text switch
    {
        _ when Current.Kind is not (TokenKind.Word or TokenKind.Symbol) => Binding.None,
        "OR" => Binding.Or,
        "AND" => Binding.And,
        "IS" or "ISNULL" or "NOTNULL" => Binding.Is,
        "=" or "<>" or "<" or "<=" or ">" or ">=" => Binding.Comparison,
        "BETWEEN" or "IN" or "LIKE" or "ILIKE" => Binding.Like,
        "SIMILAR" when Peek().Is("TO") => Binding.Like,
        "NOT" when Peek() is { Kind: TokenKind.Word, Text: "BETWEEN" or "IN" or "LIKE" or "ILIKE" or "SIMILAR" } =>
            Binding.Like,
        "+" or "-" => Binding.Sum,
        "*" or "/" or "%" => Binding.Product,
        "^" => Binding.Power,
        "AT" when Peek().Is("TIME") => Binding.Zone,
        "OPERATOR" when Peek().Is("(") => Binding.Other,
        "=>" => Binding.None,
        _ => PgLexer.IsOperator(Current) ? Binding.Other : Binding.None,
    };

    private Expression ParseInfix(Expression left, Binding binding)
    {
        switch (binding)
        {
            case Binding.Or or Binding.And:
                return new Binary(Take().Text, left, ParseTighterThan(binding));
            case Binding.Is:
                return ParseIsTest(left);
            case Binding.Like:
                return ParsePredicate(left);
            case Binding.Zone:
                Expect("AT", "TIME", "ZONE");
                return new Call("TIMEZONE", [ParseTighterThan(binding), left]);
            default:
                var symbol = ParseOperator();
                return TryParseAnyOrAll(symbol, left) ?? new Binary(symbol, left, ParseTighterThan(binding));
        }
    }

    private string ParseOperator()
    {
        if (!TryTake("OPERATOR", "("))
        {
            return Take().Text;
        }

        TryTake("PG_CATALOG", ".");
        if (!PgLexer.IsOperator(Current))
        {
            throw Wrong();
        }

        var symbol = Take().Text;
        Expect(")");
        return symbol;
    }

    /// <returns>Null unless ANY or ALL follows.</returns>
    private Expression? TryParseAnyOrAll(string comparison, Expression left)
    {
        var isAll = TryTake("ALL", "(");
        if (!isAll && !TryTake("ANY", "(") && !TryTake("SOME", "("))
        {
            return null;
        }

        // "= ANY" means IN, and "<> ALL" means NOT IN.
        var membershipOperator = isAll ? "<>" : "=";
        Expression result;
        if (!IsQuery)
        {
            result = new Quantified(comparison, left, ParseExpression(), isAll);
        }
        else if (comparison == membershipOperator)
        {
            result = NegateIf(isAll, ParseInSubquery(left));
        }
        else
        {
            result = new Quantified(comparison, left, ParseSubqueryAsArray(left), isAll);
        }

        Expect(")");
        return result;
    }

    private Expression ParseInSubquery(Expression left)
    {
        if (left is RowOf)
        {
            return new Quantified("=", left, ParseSubqueryAsArray(left), IsAll: false);
        }

        return ParseSubquery(SubQueryKind.In, left);
    }

    /// <summary>
    /// Parses a subquery as an array whose items can be compared with <paramref name="left"/>. If
    /// <paramref name="left"/> is a row, the items are rows; otherwise they are single values.
    /// </summary>
    private SubQuery ParseSubqueryAsArray(Expression left)
    {
        var query = ParseSubquery(SubQueryKind.Array, null);
        if (left is not RowOf row)
        {
            return query;
        }

        var items = query.Query.Branches[0].First.Items;
        if (items.Count != row.Items.Count && !items.Any(item => item.IsAll))
        {
            throw CreateError(
                SqlError.SyntaxError, $"subquery has too {(items.Count > row.Items.Count ? "many" : "few")} columns");
        }

        // Wrap the query in one that combines its columns into a row: SELECT ROW(#0, #1, …) FROM (query).
        var names = row.Items.Select((_, index) => $"#{index}").ToList();
        var rows = CreateSelectAll(new SourceReference("", "#") { Query = query.Query, ColumnAliases = names }) with
        {
            Items =
            [
                new SelectItem(
                    new RowOf([.. names.Select(name => new ColumnReference("#", name))]), "row", IsAll: false, null),
            ],
        };
        return query with { Query = ToQueryExpression(rows), Text = $"ROWS {query.Text}" };
    }

    private SubQuery ParseSubquery(SubQueryKind kind, Expression? value)
    {
        var start = Current.Start;
        return new SubQuery(kind, value, ParseQueryExpression(), GetTextFrom(start));
    }

    private Expression ParseIsTest(Expression left)
    {
        if (!TryTake("IS"))
        {
            return CreateNullTest(left, isNot: Take().Is("NOTNULL"));
        }

        var isNot = TryTake("NOT");
        if (TryTake("DISTINCT", "FROM"))
        {
            return NegateIf(!isNot, new Binary("IS NOT DISTINCT", left, ParseTighterThan(Binding.Is)));
        }

        if (TryTake("TRUE") || TryTake("FALSE"))
        {
            return NegateIf(isNot, new Unary($"IS {PreviousToken.Text}", left));
        }

        if (!TryTake("NULL") && !TryTake("UNKNOWN"))
        {
            throw Wrong();
        }

        return CreateNullTest(left, isNot);
    }

    private static Expression CreateNullTest(Expression value, bool isNot)
    {
        // A row with both nulls and values is neither NULL nor NOT NULL. A plain name may stand for a source's row.
        if (isNot && value is RowOf or ColumnReference { Source: null })
        {
            return new Unary("IS NOT NULL", value);
        }

        return NegateIf(isNot, new IsNull(value));
    }

    private Expression ParsePredicate(Expression left)
    {
        var isNot = TryTake("NOT");
        if (TryTake("BETWEEN"))
        {
            var isSymmetric = !TryTake("ASYMMETRIC") && TryTake("SYMMETRIC");
            var low = ParseTighterThan(Binding.Like);
            Expect("AND");
            var high = ParseTighterThan(Binding.Like);
            if (isSymmetric)
            {
                return NegateIf(isNot, new Binary("BETWEEN SYMMETRIC", left, new RowOf([low, high])));
            }

            return NegateIf(isNot, new Between(left, low, high));
        }

        if (TryTake("IN"))
        {
            return NegateIf(
                isNot,
                ParseInParentheses(
                    () => IsQuery ? ParseInSubquery(left) : new In(left, ReadSeparated(ParseExpression))));
        }

        var isSimilar = TryTake("SIMILAR", "TO");
        var matchOperator = isSimilar ? "~" : ParseLikeOperator();
        var symbol = isNot ? "!" + matchOperator : matchOperator;
        if (!isSimilar && TryParseAnyOrAll(symbol, left) is { } quantified)
        {
            return quantified;
        }

        var pattern = ParseTighterThan(Binding.Like);
        List<Expression> parts = TryTake("ESCAPE") ? [pattern, ParseTighterThan(Binding.Like)] : [pattern];
        if (isSimilar)
        {
            pattern = new Call("SIMILAR_TO_ESCAPE", parts);
        }
        else if (parts.Count > 1)
        {
            pattern = new Call("LIKE_ESCAPE", parts);
        }

        return new Binary(symbol, left, pattern);
    }

    private string ParseLikeOperator()
    {
        if (TryTake("LIKE"))
        {
            return "~~";
        }

        if (TryTake("ILIKE"))
        {
            return "~~*";
        }

        throw Wrong();
    }

    private Expression ParsePrefixExpression()
    {
        if (TryTake("NOT"))
        {
            return new Unary("NOT", ParseTighterThan(Binding.Not));
        }

        // Parse the minus sign as part of the literal, because the absolute value of an integer type's minimum does not
        // fit that type.
        if (Current.Is("-") && Peek().Kind is TokenKind.Integer or TokenKind.Decimal && !Peek(2).Is("::"))
        {
            return CreateNumberLiteral(Take().Text + Take().Text);
        }

        if (Current.Is("-") || Current.Is("+"))
        {
            return new Unary(Take().Text, ParseTighterThan(Binding.Sign));
        }

        if (PeekBinding() == Binding.Other)
        {
            return new Unary(ParseOperator(), ParseTighterThan(Binding.Other));
        }

        return ParsePostfixExpression();
    }

    private Literal CreateNumberLiteral(string digits)
    {
        if (int.TryParse(digits, CultureInfo.InvariantCulture, out var integer))
        {
            return new Literal(integer);
        }

        if (long.TryParse(digits, CultureInfo.InvariantCulture, out var bigint))
        {
            return new Literal(bigint);
        }

        try
        {
            return new Literal(Decimals.Parse(digits));
        }
        catch (Exception e) when (e is OverflowException or FormatException)
        {
            throw CreateError(SqlError.NumericValueOutOfRange, "value overflows numeric format");
        }
    }

    private Expression ParsePostfixExpression()
    {
        var value = ParsePrimary();
        while (true)
        {
            if (TryTake("::"))
            {
                value = ParseCastTarget(value);
            }
            else if (TryTake("["))
            {
                var from = Current.Is(":") ? null : ParseExpression();
                if (TryTake(":"))
                {
                    var to = Current.Is("]") ? null : ParseExpression();
                    value = new Slice(value, from, to);
                }
                else
                {
                    value = new Subscript(value, from!);
                }

                Expect("]");
            }
            else if (!Peek().Is("*") && TryTake("."))
            {
                value = new Field(value, ParseLabel());
            }
            else if (TryTake("COLLATE"))
            {
                // Text is always ordered by code point, so only collations with that order are accepted.
                var name = ReadSeparated(ParseLabel, ".")[^1];
                if (name is not ("default" or "C" or "POSIX" or "ucs_basic" or "C.utf8"))
                {
                    throw CreateError(
                        SqlError.UndefinedObject, $"collation \"{name}\" for encoding \"UTF8\" does not exist");
                }
            }
            else
            {
                return value;
            }

            CountOperator();
        }
    }

    private Cast ParseCastTarget(Expression value)
    {
        var (type, modifier) = ParseTypeWithModifier();
        return new Cast(value, type) { Modifier = modifier };
    }

    private Expression ParsePrimary()
    {
        switch (Current.Kind)
        {
            case TokenKind.Text:
                return new Literal(Take().Text);
            case TokenKind.Integer or TokenKind.Decimal:
                return CreateNumberLiteral(Take().Text);
            case TokenKind.Parameter:
                if (!ushort.TryParse(Take().Text, CultureInfo.InvariantCulture, out var number) || number <= 0)
                {
                    throw CreateError(SqlError.UndefinedParameter, $"there is no parameter ${PreviousToken.Text}");
                }

                return new Parameter(number);
            case TokenKind.Symbol:
                return ParseInParentheses(ParseSubqueryOrRow);
            default:
                return TryParseKeywordExpression() ?? TryParseTypedLiteral() ?? ParseColumnOrCall();
        }
    }

    private Expression ParseSubqueryOrRow()
    {
        if (IsQuery)
        {
            return ParseSubquery(SubQueryKind.Value, null);
        }

        var items = ReadSeparated(ParseExpression);
        return items is [var single] ? single : new RowOf(items);
    }

    /// <returns>Null if the next token is not a keyword that starts an expression, such as CASE or CAST.</returns>
    private Expression? TryParseKeywordExpression()
    {
        var word = Current.Kind == TokenKind.Word ? Current.Text : "";
        var start = TokenIndex;
        var isCall = Peek().Is("(");
        Take();
        switch (word)
        {
            case "TRUE" or "FALSE":
                return new Literal(word == "TRUE");
            case "NULL":
                return new Literal(null);
            case "CASE":
                return ParseCaseBody();
            case "CAST":
                return ParseInParentheses(ParseCastArguments);
            case "ARRAY" when isCall:
                return ParseInParentheses(() => ParseSubquery(SubQueryKind.Array, null));
            case "ARRAY":
                return ParseArrayItems();
            case "EXISTS" when isCall:
                return ParseInParentheses(() => ParseSubquery(SubQueryKind.Exists, null));
            case "ROW" when isCall:
                return new RowOf(ParseInParentheses(() => ReadSeparated(ParseExpression)));
            case "CURRENT_TIMESTAMP" or "LOCALTIMESTAMP" or "LOCALTIME" or "CURRENT_TIME":
                return new Call(word, isCall ? [new Literal(ParseInParentheses(ParseInteger))] : []);
            case "CURRENT_DATE" or "CURRENT_USER" or "CURRENT_ROLE" or "SESSION_USER" or "USER":
            case "CURRENT_SCHEMA" when !isCall:
                return new Call(word, []);
            case "CURRENT_CATALOG":
                return new Call("CURRENT_DATABASE", []);
            default:
                TokenIndex = start;
                return null;
        }
    }

    private Cast ParseCastArguments()
    {
        var value = ParseExpression();
        if (!TryTake("AS"))
        {
            throw Wrong();
        }

        return ParseCastTarget(value);
    }

    private Expression ParseArrayItems()
    {
        Expect("[");
        var items = Current.Is("]") ? [] : ReadSeparated(ParseArrayItem);
        Expect("]");
        return new ArrayOf(items);
    }

    private Expression ParseArrayItem() => Current.Is("[") ? ReadNested(ParseArrayItems) : ParseExpression();

    private Case ParseCaseBody()
    {
        var value = Current.Is("WHEN") ? null : ParseExpression();
        var cases = new List<(Expression, Expression)>();
        do
        {
            Expect("WHEN");
            var when = ParseExpression();
            Expect("THEN");
            cases.Add((when, ParseExpression()));
        }
        while (Current.Is("WHEN"));
        var otherwise = TryTake("ELSE") ? ParseExpression() : null;
        Expect("END");
        return new Case(value, cases, otherwise);
    }

    /// <returns>Null unless a type and a string come next, as in <c>date '2026-05-01'</c>.</returns>
    private Cast? TryParseTypedLiteral()
    {
        var typeTokenCount = CountTypeNameTokens();
        if (!IsName || Peek(typeTokenCount).Kind != TokenKind.Text)
        {
            return null;
        }

        var (type, modifier) = ParseScalarType();
        if (Current.Kind != TokenKind.Text)
        {
            throw Wrong();
        }

        var literal = Take().Text;
        if (type == PgTypes.Interval && IntervalFields.Any(Current.Is))
        {
            var first = Take().Text;
            var last = TryTake("TO") ? ParseIntervalFieldAfter(first) : first;
            if (last == "SECOND" && Current.Is("("))
            {
                modifier = Math.Min(ParseInParentheses(ParseInteger), MaxFractionDigits);
            }

            literal = IntervalTexts.NormalizeQualifiedLiteral(literal, first, last);
        }

        // In a cast, char means char(1). Before a literal, it has no length limit.
        if (type == PgTypes.Bpchar && typeTokenCount == 1)
        {
            modifier = null;
        }

        return new Cast(new Literal(literal), type) { Modifier = modifier };
    }

    /// <summary>
    /// Counts the tokens of the type name at the current position, assuming that there is one, such as <c>timestamp(3)
    /// with time zone</c>.
    /// </summary>
    private int CountTypeNameTokens()
    {
        var count = Peek().Is("PRECISION") || Peek().Is("VARYING") ? 2 : 1;
        if (Peek(count).Is("(") && Peek(count + 1).Kind == TokenKind.Integer && Peek(count + 2).Is(")"))
        {
            count += 3;
        }

        var mayHaveZoneClause = Peek(count).Is("WITH") || Peek(count).Is("WITHOUT");
        if (mayHaveZoneClause && Peek(count + 1).Is("TIME"))
        {
            count += 3;
        }

        return count;
    }

    private string ParseIntervalFieldAfter(string first)
    {
        var smallerFields = IntervalFields.SkipWhile(field => field != first).Skip(1);
        if (!smallerFields.Any(Current.Is))
        {
            throw Wrong();
        }

        return Take().Text;
    }

    private Expression ParseColumnOrCall()
    {
        var isFunctionName = Peek().Is("(") && PgNames.IsFunctionName(Current.Text);
        if (!IsName && !isFunctionName)
        {
            throw Wrong();
        }

        var names = new List<string> { ParseLabel() };
        while (!Peek().Is("*") && TryTake("."))
        {
            names.Add(ParseLabel());
        }

        if (Current.Is("("))
        {
            if (names is not ([_] or ["pg_catalog" or "information_schema" or "public", _]))
            {
                throw CreateError(SqlError.InvalidSchemaName, $"schema \"{names[^2]}\" does not exist");
            }

            return ParseCallAfterName(names[^1].ToUpperInvariant());
        }

        // Within an expression, t.* is the whole row, like t.
        if (TryTake(".", "*"))
        {
            return new ColumnReference(null, names[^1]);
        }

        var source = names.Count > 1 ? names[^2] : null;
        return new ColumnReference(source, names[^1]);
    }
}
