using System.Globalization;

namespace Milena.Operations.Records.Conditions;

/// <summary>Reads the text of a <see cref="RecordCondition"/>.</summary>
internal sealed class ConditionParser(string text) : ConditionReader(text)
{
    /// <summary>Limits nesting, because parentheses are parsed recursively.</summary>
    private const int MaxDepth = 100;

    private const int MaxLength = 10_000;

    private static readonly (string Sign, string Meaning)[] Comparisons =
        [("<>", "!="), ("!=", "!="), ("<=", "<="), (">=", ">="), ("==", "="), ("=", "="), ("<", "<"), (">", ">")];

    private int _depth;

    public Expression Read()
    {
        if (Input.Length > MaxLength)
        {
            throw new FormatException($"The condition has more than {MaxLength} characters.");
        }

        SkipWhere();
        var condition = ReadOr();
        if (Peek() != '\0')
        {
            throw CreateSyntaxError(condition is Test ? "'and', 'or' or the end" : "a comparison, such as = or like,");
        }

        return RequireCondition(condition);
    }

    /// <summary>
    /// Skips a leading WHERE, which is often copied with a condition, unless the word is the name of a field.
    /// </summary>
    private void SkipWhere()
    {
        if (!TryReadKeyword("where"))
        {
            return;
        }

        var next = Peek();
        var isConditionNext = char.IsLetterOrDigit(next) || next is '(' or '"' or '`' or '\'';
        if (!isConditionNext)
        {
            Position = 0;
        }
    }

    private Expression ReadOr()
    {
        var left = ReadAnd();
        while (TryReadKeyword("or"))
        {
            left = new Or(RequireCondition(left), RequireCondition(ReadAnd()));
        }

        return left;
    }

    private Expression ReadAnd()
    {
        var left = ReadNot();
        while (TryReadKeyword("and"))
        {
            left = new And(RequireCondition(left), RequireCondition(ReadNot()));
        }

        return left;
    }

    private Expression ReadNot() =>
        TryReadKeyword("not") ? ReadNested(() => new Not(RequireCondition(ReadNot()))) : ReadComparison();

    private Expression ReadComparison()
    {
        var left = ReadSum(isRightOperand: false);
        if (TryReadKeyword("is"))
        {
            var isNot = TryReadKeyword("not");
            if (!TryReadKeyword("null"))
            {
                throw CreateSyntaxError("'null'");
            }

            return isNot ? new Not(new IsNull(left)) : new IsNull(left);
        }

        var isWanted = !TryReadKeyword("not");
        if (TryReadKeyword("contains"))
        {
            return new Contains(left, ReadSum(isRightOperand: true), isWanted);
        }

        if (TryReadKeyword("like"))
        {
            return new Like(left, ReadSum(isRightOperand: true), isWanted);
        }

        if (TryReadKeyword("in"))
        {
            if (!TryReadSymbol("("))
            {
                throw CreateSyntaxError("'('");
            }

            return new In(left, ReadList(), isWanted);
        }

        if (TryReadKeyword("between"))
        {
            var low = ReadSum(isRightOperand: true);
            if (!TryReadKeyword("and"))
            {
                throw CreateSyntaxError("'and'");
            }

            var inRange =
                new And(new Comparison(left, ">=", low), new Comparison(left, "<=", ReadSum(isRightOperand: true)));
            return isWanted ? inRange : new And(new Not(new IsNull(left)), new Not(inRange));
        }

        if (!isWanted)
        {
            throw CreateSyntaxError("like, in, between or contains");
        }

        foreach (var (sign, meaning) in Comparisons)
        {
            if (TryReadSymbol(sign))
            {
                return new Comparison(left, meaning, ReadSum(isRightOperand: true));
            }
        }

        return left;
    }

    /// <param name="isRightOperand">
    /// Whether this is the right side of a comparison. There, double quotes enclose a string; elsewhere, a name.
    /// </param>
    private Expression ReadSum(bool isRightOperand)
    {
        var left = ReadProduct(isRightOperand);
        while (true)
        {
            if (TryReadSymbol("||"))
            {
                left = ConditionFunctions.Call("CONCAT", [left, ReadProduct(isRightOperand)]);
            }
            else if (Peek() is '+' or '-')
            {
                left = new Arithmetic(Input[Position++].ToString(), left, ReadProduct(isRightOperand));
            }
            else
            {
                return left;
            }
        }
    }

    private Expression ReadProduct(bool isRightOperand)
    {
        var left = ReadValue(isRightOperand);
        while (Peek() is '*' or '/' or '%')
        {
            left = new Arithmetic(Input[Position++].ToString(), left, ReadValue(isRightOperand));
        }

        return left;
    }

    private Expression ReadValue(bool isRightOperand)
    {
        var first = Peek();
        if (first == '(')
        {
            Position++;
            return ReadNested(ReadToClosingParenthesis);
        }

        if (first == '\'' || (first == '"' && isRightOperand))
        {
            var quoted = ReadQuoted();
            return new Literal(new ConditionValue(quoted, Time: ConditionValue.ReadTime(quoted)));
        }

        if (TryReadNumber() is { } number)
        {
            return number;
        }

        if (TryReadKeyword("true"))
        {
            return new Literal(ConditionValue.Of(true));
        }

        if (TryReadKeyword("false"))
        {
            return new Literal(ConditionValue.Of(false));
        }

        return ReadFieldOrCall(isRightOperand);
    }

    private Expression ReadToClosingParenthesis()
    {
        var inner = ReadOr();
        if (!TryReadSymbol(")"))
        {
            throw CreateSyntaxError("')'");
        }

        return inner;
    }

    /// <returns>Null if there is no number here. Field names can also begin with a digit.</returns>
    private Literal? TryReadNumber()
    {
        var end = Position;
        while (end < Input.Length && CanBePartOfNumber(end))
        {
            end++;
        }

        var word = Input[Position..end];
        var isEmptyOrName = word is [] or [>= 'A', ..];
        if (isEmptyOrName
            || !double.TryParse(word, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            || !double.IsFinite(number))
        {
            return null;
        }

        Position = end;
        return new Literal(new ConditionValue(word, IsNumber: true));
    }

    private bool CanBePartOfNumber(int index)
    {
        if (Input[index] is '-' or '+')
        {
            return index == Position || Input[index - 1] is 'e' or 'E';
        }

        return char.IsLetterOrDigit(Input[index]) || Input[index] == '.';
    }

    /// <summary>A field, or the call of a function.</summary>
    private Expression ReadFieldOrCall(bool isRightOperand)
    {
        var expected = isRightOperand ? "a number, a text in quotes, or the name of a field" : "the name of a field";
        var path = new List<PathStep> { new(ReadName(expected)) };
        if (Peek() == '(' && path[0].Name is { } function)
        {
            Position++;
            return ReadNested(() => ConditionFunctions.Call(function, TryReadSymbol(")") ? [] : ReadList()));
        }

        while (true)
        {
            if (TryReadSymbol("->") || (Position < Input.Length && Input[Position] == '.' && TryReadSymbol(".")))
            {
                path.Add(new PathStep(ReadName("the name of a field")));
            }
            else if (Position < Input.Length && Input[Position] == '[')
            {
                path.Add(new PathStep(null, ReadArrayIndex()));
            }
            else
            {
                return new FieldPath(path);
            }
        }
    }

    private int ReadArrayIndex()
    {
        var end = Input.IndexOf(']', Position);
        if (end <= 0
            || !int.TryParse(
                Input.AsSpan(Position + 1, end - Position - 1),
                NumberStyles.None,
                CultureInfo.InvariantCulture,
                out var index))
        {
            throw CreateSyntaxError("the index of an item, such as [0]");
        }

        Position = end + 1;
        return index;
    }

    private string ReadName(string expected)
    {
        if (Peek() is '"' or '`')
        {
            return ReadQuoted();
        }

        var start = Position;
        while (Position < Input.Length && IsPartOfName(Position))
        {
            Position++;
        }

        if (Position <= start)
        {
            throw CreateSyntaxError(expected);
        }

        return Input[start..Position];
    }

    private bool IsPartOfName(int index) => Input[index] switch
    {
        '_' or '@' or '$' => true,
        '-' => !Input.AsSpan(index).StartsWith("->", StringComparison.Ordinal),
        _ => char.IsLetterOrDigit(Input[index]),
    };

    /// <summary>Values with commas between them, up to the closing parenthesis.</summary>
    private List<Expression> ReadList()
    {
        var values = new List<Expression>();
        do
        {
            values.Add(ReadSum(isRightOperand: true));
        }
        while (TryReadSymbol(","));
        if (!TryReadSymbol(")"))
        {
            throw CreateSyntaxError("',' or ')'");
        }

        return values;
    }

    private Expression ReadNested(Func<Expression> read)
    {
        _depth++;
        if (_depth > MaxDepth)
        {
            throw new FormatException($"The condition nests more than {MaxDepth} levels deep.");
        }

        var expression = read();
        _depth--;
        return expression;
    }

    /// <summary>
    /// Rejects a field name alone as a condition. The user most likely meant a string, and the search would find
    /// nothing.
    /// </summary>
    private Expression RequireCondition(Expression expression)
    {
        if (expression is not (Test or Call))
        {
            throw CreateSyntaxError("a comparison, such as = or like,");
        }

        return expression;
    }
}
