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

    /// <summary>Reads an expression whose operators bind more tightly than <paramref name="than"/>.</summary>
    private Expression Tighter(Binding than) => Nested(() =>
    {
        var isWithin = _isWithin;
        _isWithin = true;
        _operators = isWithin ? _operators : 0;
        var left = Prefixed();
        while (NextBinding() is var binding && binding > than)
        {
            CountOperator();
            left = Infix(left, binding);
            if (binding == Binding.Comparison && left is Binary && NextBinding() == Binding.Comparison)
            {
                throw Wrong();
            }
        }

        _isWithin = isWithin;
        return left;
    });

    private void CountOperator()
    {
        if (_operators >= MaxOperators)
        {
            throw Wrong($"more than {MaxOperators} operators are in one expression; IN compares a value with many others");
        }

        _operators = _operators + 1;
    }

    private Binding NextBinding() => Current.Kind is not (TokenKind.Word or TokenKind.Symbol) ? Binding.None : Current.Text switch
    {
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

        var result = !IsQuery ? new Quantified(sign, left, Expression(), isAll)
            : sign == (isAll ? "<>" : "=") ? Negated(isAll, InQuery(left))
            : new Quantified(sign, left, ItemsOfQuery(left), isAll);
        Expect(")");
        return result;
    }

    private Expression InQuery(Expression left) =>
        left is RowOf ? new Quantified("=", left, ItemsOfQuery(left), IsAll: false) : SubQuery(SubQueryKind.In, left);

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
        return TryTake("DISTINCT", "FROM") ? Negated(!isNot, new Binary("IS NOT DISTINCT", left, Tighter(Binding.Is)))
            : TryTake("TRUE") || TryTake("FALSE") ? Negated(isNot, new Unary($"IS {Before.Text}", left))
            : !TryTake("NULL") && !TryTake("UNKNOWN") ? throw Wrong()
            // A row with both nulls and values is neither NULL nor NOT NULL.
            : isNot && left is RowOf ? new Unary("IS NOT NULL", left)
            : Negated(isNot, new IsNull(left));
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
            return Negated(isNot, isSymmetric ? new Binary("BETWEEN SYMMETRIC", left, new RowOf([low, high])) : new Between(left, low, high));
        }

        if (TryTake("IN"))
        {
            return Negated(isNot, InParentheses(() => IsQuery ? InQuery(left) : new In(left, List(Expression))));
        }

        var isSimilar = TryTake("SIMILAR", "TO");
        var sign = (isNot ? "!" : "") + (isSimilar ? "~" : TryTake("LIKE") ? "~~" : TryTake("ILIKE") ? "~~*" : throw Wrong());
        if (!isSimilar && Quantification(sign, left) is { } quantified)
        {
            return quantified;
        }

        var pattern = Tighter(Binding.Like);
        List<Expression> parts = TryTake("ESCAPE") ? [pattern, Tighter(Binding.Like)] : [pattern];
        return new Binary(sign, left, isSimilar ? new Call("SIMILAR_TO_ESCAPE", parts) : parts.Count > 1 ? new Call("LIKE_ESCAPE", parts) : pattern);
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

        return Current.Is("-") || Current.Is("+") ? new Unary(Take().Text, Tighter(Binding.Sign))
            : NextBinding() == Binding.Other ? new Unary(Operator(), Tighter(Binding.Other))
            : Suffixed();
    }

    private Literal Number(string digits)
    {
        try
        {
            return int.TryParse(digits, CultureInfo.InvariantCulture, out var small) ? new Literal(small)
                : long.TryParse(digits, CultureInfo.InvariantCulture, out var large) ? new Literal(large)
                : new Literal(Decimals.Parse(digits));
        }
        catch (Exception e) when (e is OverflowException or FormatException)
        {
            throw Rejected(SqlError.NumericValueOutOfRange, "value overflows numeric format");
        }
    }

    private Expression Suffixed()
    {
        for (var value = Primary(); ; CountOperator())
        {
            if (TryTake("::"))
            {
                value = CastTo(value);
            }
            else if (TryTake("["))
            {
                var from = Current.Is(":") ? null : Expression();
                value = TryTake(":") ? new Slice(value, from, Current.Is("]") ? null : Expression()) : new Subscript(value, from!);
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
                return InParentheses(() =>
                    IsQuery ? SubQuery(SubQueryKind.Value, null) : List(Expression) switch { [var single] => single, var items => new RowOf(items) });
            default:
                return Keyword() ?? TypedLiteral() ?? NameOrCall();
        }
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
                return InParentheses(() => Expression() is var value && TryTake("AS") ? CastTo(value) : throw Wrong());
            case "ARRAY":
                return isCall ? InParentheses(() => SubQuery(SubQueryKind.Array, null)) : ArrayItems();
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

    private Expression ArrayItems()
    {
        Expect("[");
        var items = Current.Is("]") ? [] : List(() => Current.Is("[") ? Nested(ArrayItems) : Expression());
        Expect("]");
        return new ArrayOf(items);
    }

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
        var ahead = Peek().Is("PRECISION") || Peek().Is("VARYING") ? 2 : 1;
        ahead += Peek(ahead).Is("(") && Peek(ahead + 1).Kind == TokenKind.Integer && Peek(ahead + 2).Is(")") ? 3 : 0;
        ahead += (Peek(ahead).Is("WITH") || Peek(ahead).Is("WITHOUT")) && Peek(ahead + 1).Is("TIME") ? 3 : 0;
        if (!IsName || Peek(ahead).Kind != TokenKind.Text)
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
            var last = !TryTake("TO") ? first
                : IntervalFields.SkipWhile(field => field != first).Skip(1).Any(Current.Is) ? Take().Text
                : throw Wrong();
            modifier = last == "SECOND" && Current.Is("(") ? Math.Min(InParentheses(WholeNumber), 6) : modifier;
            literal = IntervalTexts.OfFields(literal, first, last);
        }

        return new Cast(new Literal(literal), type) { Modifier = type == PgTypes.Bpchar && ahead == 1 ? null : modifier };
    }

    private Expression NameOrCall()
    {
        var names = new List<string> { IsName || (Peek().Is("(") && PgNames.IsFunctionName(Current.Text)) ? Label() : throw Wrong() };
        while (!Peek().Is("*") && TryTake("."))
        {
            names.Add(Label());
        }

        if (Current.Is("("))
        {
            return names is [_] or ["pg_catalog" or "information_schema" or "public", _]
                ? CallRest(names[^1].ToUpperInvariant())
                : throw Rejected(SqlError.InvalidSchemaName, $"schema \"{names[^2]}\" does not exist");
        }

        // Within an expression, t.* is the whole row, like t.
        return TryTake(".", "*") ? new ColumnReference(null, names[^1]) : new ColumnReference(names.Count > 1 ? names[^2] : null, names[^1]);
    }
}
