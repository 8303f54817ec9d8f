using System.Globalization;

namespace Milena.Sql.Parsing;

/// <summary>Reads expressions. Operators bind as in ksqlDB: OR, AND, NOT, comparisons, + and -, then * / and %, then signs.</summary>
internal abstract class ExpressionReader(string text, IReadOnlyDictionary<string, SqlType> types) : Reader(text, types)
{
    private static readonly string[] Comparisons = ["=", "<>", "!=", "<", "<=", ">", ">="];

    /// <summary>Functions whose first argument is a time unit such as MINUTES, and not a column.</summary>
    private static readonly string[] FunctionsOfUnits = ["DATEADD", "DATESUB", "TIMEADD", "TIMESUB", "TIMESTAMPADD", "TIMESTAMPSUB"];

    /// <summary>A chain of operators becomes a nested tree that is evaluated recursively, so longer chains would overflow the stack.</summary>
    private const int MaxOperators = 2000;

    private static readonly string[] Units = ["MILLISECOND", "SECOND", "MINUTE", "HOUR", "DAY"];

    private bool _isWithin;
    private int _operators;

    protected Expression Expression()
    {
        var isWithin = _isWithin;
        _isWithin = true;
        _operators = isWithin ? _operators : 0;
        var expression = Nested(Or);
        _isWithin = isWithin;
        return expression;
    }

    /// <summary>Reads a query that stands in parentheses.</summary>
    protected abstract QueryExpression SubQuery();

    /// <summary>Called for a construct that only pull queries support.</summary>
    protected abstract void Ends(string what);

    private Binary Joined(string sign, Expression left, Expression right)
    {
        CountOperator();
        return new Binary(sign, left, right);
    }

    private void CountOperator()
    {
        if (_operators >= MaxOperators)
        {
            throw Wrong($"an expression has more than {MaxOperators} operators; IN compares a value with many others");
        }

        _operators = _operators + 1;
    }

    private Expression Or()
    {
        var left = And();
        while (TryTake("OR"))
        {
            left = Joined("OR", left, And());
        }

        return left;
    }

    private Expression And()
    {
        var left = Not();
        while (TryTake("AND"))
        {
            left = Joined("AND", left, Not());
        }

        return left;
    }

    private Expression Not() => TryTake("NOT") ? new Unary("NOT", Nested(Not)) : Predicate();

    private Expression Predicate()
    {
        var value = Sum();
        foreach (var comparison in Comparisons)
        {
            if (TryTake(comparison))
            {
                return new Binary(comparison == "!=" ? "<>" : comparison, value, Sum());
            }
        }

        if (TryTake("IS"))
        {
            var isNot = TryTake("NOT");
            if (TryTake("DISTINCT", "FROM"))
            {
                return Negated(!isNot, new Binary("IS NOT DISTINCT", value, Sum()));
            }

            Expect("NULL");
            return Negated(isNot, new IsNull(value));
        }

        var isNegated = TryTake("NOT");
        if (TryTake("BETWEEN"))
        {
            var low = Sum();
            Expect("AND");
            return Negated(isNegated, new Between(value, low, Sum()));
        }

        if (TryTake("IN"))
        {
            Expect("(");
            if (IsQuery)
            {
                return Negated(isNegated, SubQuery(SubQueryKind.In, value));
            }

            var values = List(Expression);
            Expect(")");
            return Negated(isNegated, new In(value, values));
        }

        if (TryTake("LIKE"))
        {
            var pattern = Sum();
            var escape = TryTake("ESCAPE") ? Take() : default;
            return escape.Text is null or { Length: 1 }
                ? Negated(isNegated, new Like(value, pattern, escape.Text?[0]))
                : throw Wrong("ESCAPE takes one character");
        }

        if (isNegated)
        {
            throw Wrong($"expected BETWEEN, IN or LIKE behind NOT, and found {Current}");
        }

        return value;
    }

    private static Expression Negated(bool isNegated, Expression expression) => isNegated ? new Unary("NOT", expression) : expression;

    private Expression Sum()
    {
        var left = Product();
        while (Current.Is("+") || Current.Is("-") || Current.Is("||"))
        {
            left = Joined(Take().Text, left, Product());
        }

        return left;
    }

    private Expression Product()
    {
        var left = Sign();
        while (Current.Is("*") || Current.Is("/") || Current.Is("%"))
        {
            left = Joined(Take().Text, left, Sign());
        }

        return left;
    }

    private Expression Sign()
    {
        if (TryTake("-"))
        {
            // The sign is part of a whole number, because the smallest ones have no positive counterpart.
            return Current.Kind == TokenKind.Integer ? WholeLiteral($"-{Take().Text}") : Nested(Sign) switch
            {
                Literal { Value: int number } => new Literal(-number),
                Literal { Value: long number } => new Literal(-number),
                Literal { Value: (decimal or WideDecimal) and var number } => new Literal(Decimals.Negate(number)),
                Literal { Value: double number } => new Literal(-number),
                var operand => new Unary("-", operand),
            };
        }

        return TryTake("+") ? Nested(Sign) : Suffixed();
    }

    private Literal WholeLiteral(string text) => int.TryParse(text, CultureInfo.InvariantCulture, out var small) ? new Literal(small)
        : long.TryParse(text, CultureInfo.InvariantCulture, out var large) ? new Literal(large)
        : throw Rejected($"invalid numeric literal: {text} is no BIGINT, and needs a point to be a DECIMAL.", SqlError.NumericValueOutOfRange);

    private Expression Suffixed()
    {
        var value = Primary();
        while (true)
        {
            if (TryTake("["))
            {
                CountOperator();
                value = new Subscript(value, Sum());
                Expect("]");
            }
            else if (Current.Is("->") && !Peek().Is("*"))
            {
                CountOperator();
                Take();
                value = new Field(value, Name("the name of a field"));
            }
            else
            {
                return value;
            }
        }
    }

    private Expression Primary()
    {
        var token = Current;
        switch (token.Kind)
        {
            case TokenKind.Text:
                return new Literal(Take().Text);
            case TokenKind.Integer:
                return WholeLiteral(Take().Text);
            case TokenKind.Decimal:
                if (Take().Text.Length > Decimals.MaxDigits)
                {
                    throw Wrong($"a number has at most {Decimals.MaxDigits} digits");
                }

                return new Literal(Decimals.Parse(token.Text));
            case TokenKind.Double:
                Take();
                var real = double.Parse(token.Text, CultureInfo.InvariantCulture);
                if (!double.IsFinite(real))
                {
                    throw Rejected($"number overflows DOUBLE: {token.Text}.", SqlError.NumericValueOutOfRange);
                }

                return new Literal(real);
        }

        if (TryTake("EXISTS", "("))
        {
            return SubQuery(SubQueryKind.Exists, null);
        }

        if (TryTake("("))
        {
            if (IsQuery)
            {
                return SubQuery(SubQueryKind.Value, null);
            }

            var inner = Expression();
            Expect(")");
            return inner;
        }

        if (TryTake("TRUE"))
        {
            return new Literal(true);
        }

        if (TryTake("FALSE"))
        {
            return new Literal(false);
        }

        if (TryTake("NULL"))
        {
            return new Literal(null);
        }

        if (TryTake("CASE"))
        {
            return CaseRest();
        }

        if (TryTake("CAST", "("))
        {
            var value = Expression();
            Expect("AS");
            var type = Type();
            Expect(")");
            return new Cast(value, type);
        }

        if (TryTake("ARRAY", "["))
        {
            var items = Current.Is("]") ? [] : List(Expression);
            Expect("]");
            return new ArrayOf(items);
        }

        if (TryTake("MAP", "("))
        {
            var entries = Current.Is(")") ? [] : List(() => Entry(Expression));
            Expect(")");
            return new MapOf(entries);
        }

        if (TryTake("STRUCT", "("))
        {
            var fields = Current.Is(")") ? [] : List(() => Entry(() => Name("the name of a field")));
            Expect(")");
            return new StructOf(fields);
        }

        return NameOrCall();
    }

    private bool IsQuery => Current.Is("SELECT") || Current.Is("WITH");

    /// <summary>Reads a subquery whose opening parenthesis was already read.</summary>
    private SubQuery SubQuery(SubQueryKind kind, Expression? value)
    {
        var start = Current.Start;
        var query = SubQuery();
        var text = TextFrom(start);
        Expect(")");
        return new SubQuery(kind, value, query, text);
    }

    private (T Key, Expression Value) Entry<T>(Func<T> key)
    {
        var name = key();
        Expect(":=");
        return (name, Expression());
    }

    private Expression CaseRest()
    {
        var value = Current.Is("WHEN") ? null : Expression();
        var cases = new List<(Expression, Expression)>();
        while (TryTake("WHEN"))
        {
            var when = Expression();
            Expect("THEN");
            cases.Add((when, Expression()));
        }

        var otherwise = TryTake("ELSE") ? Expression() : null;
        Expect("END");
        if (cases.Count <= 0)
        {
            throw Wrong("CASE needs at least one WHEN");
        }

        return new Case(value, cases, otherwise);
    }

    private Expression NameOrCall()
    {
        // Some keywords are also function names.
        if (!IsName && !Peek().Is("("))
        {
            throw Wrong($"expected a value, and found {Current}");
        }

        var name = Take().Text;
        if (Current.Kind == TokenKind.Text && name is "DATE" or "TIME" or "TIMESTAMP" && Current.Kind == TokenKind.Text)
        {
            return new Cast(new Literal(Take().Text), SqlType.Find(name)!);
        }

        if (TryTake("("))
        {
            var isDistinct = TryTake("DISTINCT");
            if (isDistinct)
            {
                Ends($"{name}(DISTINCT …)");
            }

            var arguments = Current.Is(")") ? [] : TryTake("*") ? [new Star()] : List(Argument);
            Expect(")");
            if (name == "COUNT" && arguments.Count == 0)
            {
                arguments = [new Star()];
            }

            return new Call(
                name,
                arguments is [ColumnReference { Source: null } unit, _, _] && FunctionsOfUnits.Contains(name)
                        && Units.Contains(unit.Name.TrimEnd('S'))
                    ? [new Literal(unit.Name), arguments[1], arguments[2]]
                    : arguments)
            { IsDistinct = isDistinct };
        }

        return TryTake(".")
            ? new ColumnReference(name, Name("the name of a column"))
            : new ColumnReference(null, name) { IsInDoubleQuotes = Text[Before.Start] == '"' };
    }

    private Expression Argument()
    {
        if (Current.Is("(") && IsLambda())
        {
            Take();
            var parameters = List(() => Name("the name of a parameter"));
            Expect(")", "=>");
            return new Lambda(parameters, Expression());
        }

        if (IsName && Peek().Is("=>"))
        {
            var parameter = Name();
            Expect("=>");
            return new Lambda([parameter], Expression());
        }

        return Expression();
    }

    private bool IsLambda()
    {
        var ahead = 1;
        while (!Peek(ahead).Is(")") && Peek(ahead).Kind != TokenKind.End)
        {
            ahead++;
        }

        return Peek(ahead + 1).Is("=>");
    }
}
