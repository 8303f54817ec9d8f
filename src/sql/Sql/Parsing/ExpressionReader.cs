using System.Globalization;

namespace Milena.Sql.Parsing;

/// <summary>
/// Parses expressions with ksqlDB's operator precedence. From lowest to highest: OR, AND, NOT, comparisons, + and -,
/// then * / and %, then unary signs.
/// </summary>
internal abstract class ExpressionReader(string text, IReadOnlyDictionary<string, SqlType> types) : Reader(text, types)
{
    private static readonly string[] Comparisons = ["=", "<>", "!=", "<", "<=", ">", ">="];

    /// <summary>Functions whose first argument is a time unit such as MINUTES, and not a column.</summary>
    private static readonly string[] FunctionsWithTimeUnit =
        ["DATEADD", "DATESUB", "TIMEADD", "TIMESUB", "TIMESTAMPADD", "TIMESTAMPSUB"];

    /// <summary>
    /// A chain of operators becomes a nested tree that is evaluated recursively, so longer chains would overflow the
    /// stack.
    /// </summary>
    private const int MaxOperators = 2000;

    private static readonly string[] TimeUnits = ["MILLISECOND", "SECOND", "MINUTE", "HOUR", "DAY"];

    private bool _isInExpression;
    private int _operatorCount;

    protected Expression ReadExpression()
    {
        var isNested = _isInExpression;
        _isInExpression = true;
        if (!isNested)
        {
            _operatorCount = 0;
        }

        var expression = ReadNested(ReadDisjunction);
        _isInExpression = isNested;
        return expression;
    }

    /// <summary>Reads a query that stands in parentheses.</summary>
    protected abstract QueryExpression ReadSubQuery();

    /// <summary>Called for a construct that only pull queries support.</summary>
    protected abstract void RequirePullQuery(string what);

    private Binary CreateBinary(string symbol, Expression left, Expression right)
    {
        CountOperator();
        return new Binary(symbol, left, right);
    }

    private void CountOperator()
    {
        if (_operatorCount >= MaxOperators)
        {
            throw Wrong($"an expression has more than {MaxOperators} operators; IN compares a value with many others");
        }

        _operatorCount++;
    }

    private Expression ReadDisjunction()
    {
        var left = ReadConjunction();
        while (TryTake("OR"))
        {
            left = CreateBinary("OR", left, ReadConjunction());
        }

        return left;
    }

    private Expression ReadConjunction()
    {
        var left = ReadNegation();
        while (TryTake("AND"))
        {
            left = CreateBinary("AND", left, ReadNegation());
        }

        return left;
    }

    private Expression ReadNegation() => TryTake("NOT") ? new Unary("NOT", ReadNested(ReadNegation)) : ReadPredicate();

    private Expression ReadPredicate()
    {
        var value = ReadSum();
        foreach (var comparison in Comparisons)
        {
            if (TryTake(comparison))
            {
                var symbol = comparison == "!=" ? "<>" : comparison;
                return new Binary(symbol, value, ReadSum());
            }
        }

        if (TryTake("IS"))
        {
            var isNot = TryTake("NOT");
            if (TryTake("DISTINCT", "FROM"))
            {
                return NegateIf(!isNot, new Binary("IS NOT DISTINCT", value, ReadSum()));
            }

            Expect("NULL");
            return NegateIf(isNot, new IsNull(value));
        }

        var isNegated = TryTake("NOT");
        if (TryTake("BETWEEN"))
        {
            var low = ReadSum();
            Expect("AND");
            return NegateIf(isNegated, new Between(value, low, ReadSum()));
        }

        if (TryTake("IN"))
        {
            Expect("(");
            if (IsAtQuery)
            {
                return NegateIf(isNegated, ReadSubQueryExpression(SubQueryKind.In, value));
            }

            var values = ReadSeparated(ReadExpression);
            Expect(")");
            return NegateIf(isNegated, new In(value, values));
        }

        if (TryTake("LIKE"))
        {
            var pattern = ReadSum();
            return NegateIf(isNegated, new Like(value, pattern, ReadEscapeClause()));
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

    private static Expression NegateIf(bool isNegated, Expression expression) =>
        isNegated ? new Unary("NOT", expression) : expression;

    private Expression ReadSum()
    {
        var left = ReadProduct();
        while (Current.Is("+") || Current.Is("-") || Current.Is("||"))
        {
            left = CreateBinary(Take().Text, left, ReadProduct());
        }

        return left;
    }

    private Expression ReadProduct()
    {
        var left = ReadSignedValue();
        while (Current.Is("*") || Current.Is("/") || Current.Is("%"))
        {
            left = CreateBinary(Take().Text, left, ReadSignedValue());
        }

        return left;
    }

    private Expression ReadSignedValue()
    {
        if (TryTake("-"))
        {
            // Parse the sign together with the digits, because int.MinValue and long.MinValue have no positive
            // counterpart.
            if (Current.Kind == TokenKind.Integer)
            {
                return ParseIntegerLiteral($"-{Take().Text}");
            }

            return ReadNested(ReadSignedValue) switch
            {
                Literal { Value: int number } => new Literal(-number),
                Literal { Value: long number } => new Literal(-number),
                Literal { Value: decimal or WideDecimal } literal => new Literal(Decimals.Negate(literal.Value)),
                Literal { Value: double number } => new Literal(-number),
                var operand => new Unary("-", operand),
            };
        }

        return TryTake("+") ? ReadNested(ReadSignedValue) : ReadPostfixExpression();
    }

    private Literal ParseIntegerLiteral(string text)
    {
        if (int.TryParse(text, CultureInfo.InvariantCulture, out var integer))
        {
            return new Literal(integer);
        }

        if (long.TryParse(text, CultureInfo.InvariantCulture, out var bigint))
        {
            return new Literal(bigint);
        }

        throw CreateErrorAtCurrentToken(
            $"invalid numeric literal: {text} is no BIGINT, and needs a point to be a DECIMAL.",
            SqlError.NumericValueOutOfRange);
    }

    private Expression ReadPostfixExpression()
    {
        var value = ReadPrimary();
        while (true)
        {
            if (TryTake("["))
            {
                CountOperator();
                value = new Subscript(value, ReadSum());
                Expect("]");
            }
            else if (Current.Is("->") && !Peek().Is("*"))
            {
                CountOperator();
                Take();
                value = new Field(value, ReadName("the name of a field"));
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
                return ParseIntegerLiteral(Take().Text);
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
                    throw CreateErrorAtCurrentToken(
                        $"number overflows DOUBLE: {token.Text}.", SqlError.NumericValueOutOfRange);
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

    private Expression ReadPrimary()
    {
        if (TryReadLiteral() is { } literal)
        {
            return literal;
        }

        if (TryTake("EXISTS", "("))
        {
            return ReadSubQueryExpression(SubQueryKind.Exists, value: null);
        }

        if (TryTake("("))
        {
            if (IsAtQuery)
            {
                return ReadSubQueryExpression(SubQueryKind.Value, value: null);
            }

            var inner = ReadExpression();
            Expect(")");
            return inner;
        }

        if (TryTake("CASE"))
        {
            return ReadCaseBody();
        }

        if (TryTake("CAST", "("))
        {
            var value = ReadExpression();
            Expect("AS");
            var type = ReadType();
            Expect(")");
            return new Cast(value, type);
        }

        if (TryTake("ARRAY", "["))
        {
            var items = Current.Is("]") ? [] : ReadSeparated(ReadExpression);
            Expect("]");
            return new ArrayOf(items);
        }

        if (TryTake("MAP", "("))
        {
            var entries = Current.Is(")") ? [] : ReadSeparated(() => ReadEntry(ReadExpression));
            Expect(")");
            return new MapOf(entries);
        }

        if (TryTake("STRUCT", "("))
        {
            var fields = Current.Is(")") ? [] : ReadSeparated(() => ReadEntry(() => ReadName("the name of a field")));
            Expect(")");
            return new StructOf(fields);
        }

        return ReadColumnOrCall();
    }

    private bool IsAtQuery => Current.Is("SELECT") || Current.Is("WITH");

    /// <summary>Reads a subquery whose opening parenthesis was already read.</summary>
    private SubQuery ReadSubQueryExpression(SubQueryKind kind, Expression? value)
    {
        var start = Current.Start;
        var query = ReadSubQuery();
        var text = GetTextFrom(start);
        Expect(")");
        return new SubQuery(kind, value, query, text);
    }

    private (T Key, Expression Value) ReadEntry<T>(Func<T> readKey)
    {
        var name = readKey();
        Expect(":=");
        return (name, ReadExpression());
    }

    private Expression ReadCaseBody()
    {
        var value = Current.Is("WHEN") ? null : ReadExpression();
        var cases = new List<(Expression, Expression)>();
        while (TryTake("WHEN"))
        {
            var when = ReadExpression();
            Expect("THEN");
            cases.Add((when, ReadExpression()));
        }

        var otherwise = TryTake("ELSE") ? ReadExpression() : null;
        Expect("END");
        if (cases.Count <= 0)
        {
            throw Wrong("CASE needs at least one WHEN");
        }

        return new Case(value, cases, otherwise);
    }

    private Expression ReadColumnOrCall()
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
                arguments = ReadSeparated(ReadArgument);
            }

            Expect(")");
            return new Call(name, NormalizeArguments(name, arguments)) { IsDistinct = isDistinct };
        }

        if (TryTake("."))
        {
            return new ColumnReference(name, ReadName("the name of a column"));
        }

        return new ColumnReference(null, name) { IsInDoubleQuotes = Text[PreviousToken.Start] == '"' };
    }

    /// <summary>Turns COUNT() into COUNT(*), and a time unit that was read as a column into a string.</summary>
    private static List<Expression> NormalizeArguments(string function, List<Expression> arguments)
    {
        if (function == "COUNT" && arguments.Count == 0)
        {
            return [new Star()];
        }

        if (FunctionsWithTimeUnit.Contains(function)
            && arguments is [ColumnReference { Source: null } unit, var count, var time]
            && TimeUnits.Contains(unit.Name.TrimEnd('S')))
        {
            return [new Literal(unit.Name), count, time];
        }

        return arguments;
    }

    private Expression ReadArgument()
    {
        if (Current.Is("(") && IsAtLambdaParameters())
        {
            Take();
            var parameters = ReadSeparated(() => ReadName("the name of a parameter"));
            Expect(")", "=>");
            return new Lambda(parameters, ReadExpression());
        }

        if (IsName && Peek().Is("=>"))
        {
            var parameter = ReadName();
            Expect("=>");
            return new Lambda([parameter], ReadExpression());
        }

        return ReadExpression();
    }

    private bool IsAtLambdaParameters()
    {
        var ahead = 1;
        while (!Peek(ahead).Is(")") && Peek(ahead).Kind != TokenKind.End)
        {
            ahead++;
        }

        return Peek(ahead + 1).Is("=>");
    }
}
