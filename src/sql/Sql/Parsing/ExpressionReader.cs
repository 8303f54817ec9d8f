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
        var isNested = _isWithin;
        _isWithin = true;
        if (!isNested)
        {
            _operators = 0;
        }

        var expression = Nested(Or);
        _isWithin = isNested;
        return expression;
    }

    /// <summary>Reads a query that stands in parentheses.</summary>
    protected abstract QueryExpression ReadSubQuery();

    /// <summary>Called for a construct that only pull queries support.</summary>
    protected abstract void RequirePullQuery(string what);

    private Binary Joined(string symbol, Expression left, Expression right)
    {
        CountOperator();
        return new Binary(symbol, left, right);
    }

    private void CountOperator()
    {
        if (_operators >= MaxOperators)
        {
            throw Wrong($"an expression has more than {MaxOperators} operators; IN compares a value with many others");
        }

        _operators++;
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
                var symbol = comparison == "!=" ? "<>" : comparison;
                return new Binary(symbol, value, Sum());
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
                return Negated(isNegated, ReadSubQueryExpression(SubQueryKind.In, value));
            }

            var values = List(Expression);
            Expect(")");
            return Negated(isNegated, new In(value, values));
        }

        if (TryTake("LIKE"))
        {
            var pattern = Sum();
            return Negated(isNegated, new Like(value, pattern, ReadEscapeClause()));
        }

        if (isNegated)
        {
            throw Wrong($"expected BETWEEN, IN or LIKE behind NOT, and found {Current}");
        }

        return value;
    }

    private char? ReadEscapeClause()
    {
        if (!TryTake("ESCAPE"))
        {
            return null;
        }

        var escape = Take().Text;
        if (escape.Length != 1)
        {
            throw Wrong("ESCAPE takes one character");
        }

        return escape[0];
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
            if (Current.Kind == TokenKind.Integer)
            {
                return WholeLiteral($"-{Take().Text}");
            }

            return Nested(Sign) switch
            {
                Literal { Value: int number } => new Literal(-number),
                Literal { Value: long number } => new Literal(-number),
                Literal { Value: decimal or WideDecimal } literal => new Literal(Decimals.Negate(literal.Value)),
                Literal { Value: double number } => new Literal(-number),
                var operand => new Unary("-", operand),
            };
        }

        return TryTake("+") ? Nested(Sign) : Suffixed();
    }

    private Literal WholeLiteral(string text)
    {
        if (int.TryParse(text, CultureInfo.InvariantCulture, out var integer))
        {
            return new Literal(integer);
        }

        if (long.TryParse(text, CultureInfo.InvariantCulture, out var bigint))
        {
            return new Literal(bigint);
        }

        throw Rejected(
            $"invalid numeric literal: {text} is no BIGINT, and needs a point to be a DECIMAL.",
            SqlError.NumericValueOutOfRange);
    }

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

    /// <returns>Null if no literal follows.</returns>
    private Literal? TryReadLiteral()
    {
        var token = Current;
        switch (token.Kind)
        {
            case TokenKind.Text:
                return new Literal(Take().Text);
            case TokenKind.Integer:
                return WholeLiteral(Take().Text);
            case TokenKind.Decimal:
                Take();
                if (token.Text.Length > Decimals.MaxDigits)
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

        if (TryTake("TRUE"))
        {
            return new Literal(true);
        }

        if (TryTake("FALSE"))
        {
            return new Literal(false);
        }

        return TryTake("NULL") ? new Literal(null) : null;
    }

    private Expression Primary()
    {
        if (TryReadLiteral() is { } literal)
        {
            return literal;
        }

        if (TryTake("EXISTS", "("))
        {
            return ReadSubQueryExpression(SubQueryKind.Exists, null);
        }

        if (TryTake("("))
        {
            if (IsQuery)
            {
                return ReadSubQueryExpression(SubQueryKind.Value, null);
            }

            var inner = Expression();
            Expect(")");
            return inner;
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
    private SubQuery ReadSubQueryExpression(SubQueryKind kind, Expression? value)
    {
        var start = Current.Start;
        var query = ReadSubQuery();
        var text = TextFrom(start);
        Expect(")");
        return new SubQuery(kind, value, query, text);
    }

    private (T Key, Expression Value) Entry<T>(Func<T> readKey)
    {
        var name = readKey();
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
        if (Current.Kind == TokenKind.Text && name is "DATE" or "TIME" or "TIMESTAMP")
        {
            return new Cast(new Literal(Take().Text), SqlType.Find(name)!);
        }

        if (TryTake("("))
        {
            var isDistinct = TryTake("DISTINCT");
            if (isDistinct)
            {
                RequirePullQuery($"{name}(DISTINCT …)");
            }

            List<Expression> arguments = [];
            if (TryTake("*"))
            {
                arguments = [new Star()];
            }
            else if (!Current.Is(")"))
            {
                arguments = List(Argument);
            }

            Expect(")");
            return new Call(name, NormalizeArguments(name, arguments)) { IsDistinct = isDistinct };
        }

        if (TryTake("."))
        {
            return new ColumnReference(name, Name("the name of a column"));
        }

        return new ColumnReference(null, name) { IsInDoubleQuotes = Text[Before.Start] == '"' };
    }

    /// <summary>Turns COUNT() into COUNT(*), and a time unit that was read as a column into a string.</summary>
    private static List<Expression> NormalizeArguments(string function, List<Expression> arguments)
    {
        if (function == "COUNT" && arguments.Count == 0)
        {
            return [new Star()];
        }

        if (FunctionsOfUnits.Contains(function)
            && arguments is [ColumnReference { Source: null } unit, var count, var time]
            && Units.Contains(unit.Name.TrimEnd('S')))
        {
            return [new Literal(unit.Name), count, time];
        }

        return arguments;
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
