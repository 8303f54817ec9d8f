using System.Globalization;
using Milena.Sql.Parsing;

namespace Milena.Sql.Postgres.Parsing;

/// <summary>Operators and values.</summary>
internal partial class PgParser
{
    /// <summary>A chain of operators becomes a nested tree that is evaluated recursively, so longer chains would overflow the stack.</summary>
    private const int MaxOperators = 2000;

    private static readonly string[] IntervalFields = ["YEAR", "MONTH", "DAY", "HOUR", "MINUTE", "SECOND"];

    private int _operators;
    private bool _isWithin;

    /// <summary>How tightly operators bind, the weakest first.</summary>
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

    protected Expression Expression() => Tighter(Binding.None);

    private static Expression Negated(bool isNegated, Expression expression) => isNegated ? new Unary("NOT", expression) : expression;

    /// <summary>Reads an expression whose operators bind more tightly than <paramref name="outerBinding"/>.</summary>
    private Expression Tighter(Binding outerBinding) => Nested(() =>
    {
        var isNested = _isWithin;
        _isWithin = true;
        if (!isNested)
        {
            _operators = 0;
        }

        var left = Prefixed();
        for (var binding = NextBinding(); binding > outerBinding; binding = NextBinding())
        {
            CountOperator();
            left = Infix(left, binding);

            // Comparisons are not associative: a < b < c is a syntax error.
            if (binding == Binding.Comparison && left is Binary && NextBinding() == Binding.Comparison)
            {
                throw Wrong();
            }
        }

        _isWithin = isNested;
        return left;
    });

    private void CountOperator()
    {
        if (_operators >= MaxOperators)
        {
            throw Wrong($"more than {MaxOperators} operators are in one expression; IN compares a value with many others");
        }

        _operators++;
    }

    private Binding NextBinding() => Current.Text switch
    {
        _ when Current.Kind is not (TokenKind.Word or TokenKind.Symbol) => Binding.None,
        "OR" => Binding.Or,
        "AND" => Binding.And,
        "IS" or "ISNULL" or "NOTNULL" => Binding.Is,
        "=" or "<>" or "<" or "<=" or ">" or ">=" => Binding.Comparison,
        "BETWEEN" or "IN" or "LIKE" or "ILIKE" => Binding.Like,
        "SIMILAR" when Peek().Is("TO") => Binding.Like,
        "NOT" when Peek() is { Kind: TokenKind.Word, Text: "BETWEEN" or "IN" or "LIKE" or "ILIKE" or "SIMILAR" } => Binding.Like,
        "+" or "-" => Binding.Sum,
        "*" or "/" or "%" => Binding.Product,
        "^" => Binding.Power,
        "AT" when Peek().Is("TIME") => Binding.Zone,
        "OPERATOR" when Peek().Is("(") => Binding.Other,
        "=>" => Binding.None,
        _ => PgLexer.IsOperator(Current) ? Binding.Other : Binding.None,
    };

    private Expression Infix(Expression left, Binding binding)
    {
        switch (binding)
        {
            case Binding.Or or Binding.And:
                return new Binary(Take().Text, left, Tighter(binding));
            case Binding.Is:
                return Test(left);
            case Binding.Like:
                return Predicate(left);
            case Binding.Zone:
                Expect("AT", "TIME", "ZONE");
                return new Call("TIMEZONE", [Tighter(binding), left]);
            default:
                var sign = Operator();
                return Quantification(sign, left) ?? new Binary(sign, left, Tighter(binding));
        }
    }

    private string Operator()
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

        var sign = Take().Text;
        Expect(")");
        return sign;
    }

    /// <returns>Null unless ANY or ALL follows.</returns>
    private Expression? Quantification(string sign, Expression left)
    {
        var isAll = TryTake("ALL", "(");
        if (!isAll && !TryTake("ANY", "(") && !TryTake("SOME", "("))
        {
            return null;
        }

        // "= ANY" means IN, and "<> ALL" means NOT IN.
        var membershipSign = isAll ? "<>" : "=";
        Expression result;
        if (!IsQuery)
        {
            result = new Quantified(sign, left, Expression(), isAll);
        }
        else if (sign == membershipSign)
        {
            result = Negated(isAll, InQuery(left));
        }
        else
        {
            result = new Quantified(sign, left, ItemsOfQuery(left), isAll);
        }

        Expect(")");
        return result;
    }

    private Expression InQuery(Expression left)
    {
        if (left is RowOf)
        {
            return new Quantified("=", left, ItemsOfQuery(left), IsAll: false);
        }

        return SubQuery(SubQueryKind.In, left);
    }

    /// <summary>Reads a query as an array of what can be compared with <paramref name="left"/>: values, or rows.</summary>
    private SubQuery ItemsOfQuery(Expression left)
    {
        var query = SubQuery(SubQueryKind.Array, null);
        if (left is not RowOf row)
        {
            return query;
        }

        var items = query.Query.Branches[0].First.Items;
        if (items.Count != row.Items.Count && !items.Any(item => item.IsAll))
        {
            throw Rejected(SqlError.SyntaxError, $"subquery has too {(items.Count > row.Items.Count ? "many" : "few")} columns");
        }

        // Wrap the query in one that combines its columns into a row: SELECT ROW(#0, #1, …) FROM (query).
        var names = row.Items.Select((_, index) => $"#{index}").ToList();
        var rows = AllOf(new SourceReference("", "#") { Query = query.Query, ColumnAliases = names }) with
        {
            Items = [new SelectItem(new RowOf([.. names.Select(name => new ColumnReference("#", name))]), "row", IsAll: false, null)],
        };
        return query with { Query = Whole(rows), Text = $"ROWS {query.Text}" };
    }

    private SubQuery SubQuery(SubQueryKind kind, Expression? value)
    {
        var start = Current.Start;
        return new SubQuery(kind, value, QueryExpression(), TextFrom(start));
    }

    private Expression Test(Expression left)
    {
        if (!TryTake("IS"))
        {
            return Negated(Take().Is("NOTNULL"), new IsNull(left));
        }

        var isNot = TryTake("NOT");
        if (TryTake("DISTINCT", "FROM"))
        {
            return Negated(!isNot, new Binary("IS NOT DISTINCT", left, Tighter(Binding.Is)));
        }

        if (TryTake("TRUE") || TryTake("FALSE"))
        {
            return Negated(isNot, new Unary($"IS {Before.Text}", left));
        }

        if (!TryTake("NULL") && !TryTake("UNKNOWN"))
        {
            throw Wrong();
        }

        // A row with both nulls and values is neither NULL nor NOT NULL.
        if (isNot && left is RowOf)
        {
            return new Unary("IS NOT NULL", left);
        }

        return Negated(isNot, new IsNull(left));
    }

    private Expression Predicate(Expression left)
    {
        var isNot = TryTake("NOT");
        if (TryTake("BETWEEN"))
        {
            var isSymmetric = !TryTake("ASYMMETRIC") && TryTake("SYMMETRIC");
            var low = Tighter(Binding.Like);
            Expect("AND");
            var high = Tighter(Binding.Like);
            if (isSymmetric)
            {
                return Negated(isNot, new Binary("BETWEEN SYMMETRIC", left, new RowOf([low, high])));
            }

            return Negated(isNot, new Between(left, low, high));
        }

        if (TryTake("IN"))
        {
            return Negated(isNot, InParentheses(() => IsQuery ? InQuery(left) : new In(left, List(Expression))));
        }

        var isSimilar = TryTake("SIMILAR", "TO");
        var matchSign = isSimilar ? "~" : ParseLikeOperator();
        var sign = isNot ? "!" + matchSign : matchSign;
        if (!isSimilar && Quantification(sign, left) is { } quantified)
        {
            return quantified;
        }

        var pattern = Tighter(Binding.Like);
        List<Expression> parts = TryTake("ESCAPE") ? [pattern, Tighter(Binding.Like)] : [pattern];
        if (isSimilar)
        {
            pattern = new Call("SIMILAR_TO_ESCAPE", parts);
        }
        else if (parts.Count > 1)
        {
            pattern = new Call("LIKE_ESCAPE", parts);
        }

        return new Binary(sign, left, pattern);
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

    private Expression Prefixed()
    {
        if (TryTake("NOT"))
        {
            return new Unary("NOT", Tighter(Binding.Not));
        }

        // The sign is part of a number, because the smallest integers have no positive counterpart.
        if (Current.Is("-") && Peek().Kind is TokenKind.Integer or TokenKind.Decimal && !Peek(2).Is("::"))
        {
            return Number(Take().Text + Take().Text);
        }

        if (Current.Is("-") || Current.Is("+"))
        {
            return new Unary(Take().Text, Tighter(Binding.Sign));
        }

        if (NextBinding() == Binding.Other)
        {
            return new Unary(Operator(), Tighter(Binding.Other));
        }

        return Suffixed();
    }

    private Literal Number(string digits)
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
            throw Rejected(SqlError.NumericValueOutOfRange, "value overflows numeric format");
        }
    }

    private Expression Suffixed()
    {
        var value = Primary();
        while (true)
        {
            if (TryTake("::"))
            {
                value = CastTo(value);
            }
            else if (TryTake("["))
            {
                var from = Current.Is(":") ? null : Expression();
                if (TryTake(":"))
                {
                    var to = Current.Is("]") ? null : Expression();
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
                value = new Field(value, Label());
            }
            else if (TryTake("COLLATE"))
            {
                // Texts are always ordered by their code points.
                var name = List(Label, ".")[^1];
                if (name is not ("default" or "C" or "POSIX" or "ucs_basic" or "C.utf8"))
                {
                    throw Rejected(SqlError.UndefinedObject, $"collation \"{name}\" for encoding \"UTF8\" does not exist");
                }
            }
            else
            {
                return value;
            }

            CountOperator();
        }
    }

    private Cast CastTo(Expression value)
    {
        var (type, modifier) = TypeWithModifier();
        return new Cast(value, type) { Modifier = modifier };
    }

    private Expression Primary()
    {
        switch (Current.Kind)
        {
            case TokenKind.Text:
                return new Literal(Take().Text);
            case TokenKind.Integer or TokenKind.Decimal:
                return Number(Take().Text);
            case TokenKind.Parameter:
                if (!ushort.TryParse(Take().Text, CultureInfo.InvariantCulture, out var number) || number <= 0)
                {
                    throw Rejected(SqlError.UndefinedParameter, $"there is no parameter ${Before.Text}");
                }

                return new Parameter(number);
            case TokenKind.Symbol:
                return InParentheses(ParseSubqueryOrRow);
            default:
                return Keyword() ?? TypedLiteral() ?? NameOrCall();
        }
    }

    private Expression ParseSubqueryOrRow()
    {
        if (IsQuery)
        {
            return SubQuery(SubQueryKind.Value, null);
        }

        var items = List(Expression);
        return items is [var single] ? single : new RowOf(items);
    }

    /// <returns>Null unless a value begins that a keyword introduces.</returns>
    private Expression? Keyword()
    {
        var word = Current.Kind == TokenKind.Word ? Current.Text : "";
        var start = At;
        var isCall = Peek().Is("(");
        Take();
        switch (word)
        {
            case "TRUE" or "FALSE":
                return new Literal(word == "TRUE");
            case "NULL":
                return new Literal(null);
            case "CASE":
                return CaseRest();
            case "CAST":
                return InParentheses(ParseCastArguments);
            case "ARRAY" when isCall:
                return InParentheses(() => SubQuery(SubQueryKind.Array, null));
            case "ARRAY":
                return ArrayItems();
            case "EXISTS" when isCall:
                return InParentheses(() => SubQuery(SubQueryKind.Exists, null));
            case "ROW" when isCall:
                return new RowOf(InParentheses(() => List(Expression)));
            case "CURRENT_TIMESTAMP" or "LOCALTIMESTAMP" or "LOCALTIME" or "CURRENT_TIME":
                return new Call(word, isCall ? [new Literal(InParentheses(WholeNumber))] : []);
            case "CURRENT_DATE" or "CURRENT_USER" or "CURRENT_ROLE" or "SESSION_USER" or "USER":
            case "CURRENT_SCHEMA" when !isCall:
                return new Call(word, []);
            case "CURRENT_CATALOG":
                return new Call("CURRENT_DATABASE", []);
            default:
                At = start;
                return null;
        }
    }

    private Cast ParseCastArguments()
    {
        var value = Expression();
        if (!TryTake("AS"))
        {
            throw Wrong();
        }

        return CastTo(value);
    }

    private Expression ArrayItems()
    {
        Expect("[");
        var items = Current.Is("]") ? [] : List(ParseArrayItem);
        Expect("]");
        return new ArrayOf(items);
    }

    private Expression ParseArrayItem() => Current.Is("[") ? Nested(ArrayItems) : Expression();

    private Case CaseRest()
    {
        var value = Current.Is("WHEN") ? null : Expression();
        var cases = new List<(Expression, Expression)>();
        do
        {
            Expect("WHEN");
            var when = Expression();
            Expect("THEN");
            cases.Add((when, Expression()));
        }
        while (Current.Is("WHEN"));
        var otherwise = TryTake("ELSE") ? Expression() : null;
        Expect("END");
        return new Case(value, cases, otherwise);
    }

    /// <returns>Null unless a type and a string come next, as in <c>date '2026-05-01'</c>.</returns>
    private Cast? TypedLiteral()
    {
        var typeTokenCount = CountTypeNameTokens();
        if (!IsName || Peek(typeTokenCount).Kind != TokenKind.Text)
        {
            return null;
        }

        var (type, modifier) = SingleType();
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
                modifier = Math.Min(InParentheses(WholeNumber), MaxFractionDigits);
            }

            literal = IntervalTexts.OfFields(literal, first, last);
        }

        // In a cast, char means char(1). Before a literal, it has no length limit.
        if (type == PgTypes.Bpchar && typeTokenCount == 1)
        {
            modifier = null;
        }

        return new Cast(new Literal(literal), type) { Modifier = modifier };
    }

    /// <summary>How many tokens a type would have if it began here, as in <c>timestamp(3) with time zone</c>.</summary>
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

    private Expression NameOrCall()
    {
        var isFunctionName = Peek().Is("(") && PgNames.IsFunctionName(Current.Text);
        if (!IsName && !isFunctionName)
        {
            throw Wrong();
        }

        var names = new List<string> { Label() };
        while (!Peek().Is("*") && TryTake("."))
        {
            names.Add(Label());
        }

        if (Current.Is("("))
        {
            if (names is not ([_] or ["pg_catalog" or "information_schema" or "public", _]))
            {
                throw Rejected(SqlError.InvalidSchemaName, $"schema \"{names[^2]}\" does not exist");
            }

            return CallRest(names[^1].ToUpperInvariant());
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
