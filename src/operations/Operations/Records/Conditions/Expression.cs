namespace Milena.Operations.Records.Conditions;

/// <summary>A part of a condition, which is evaluated for a record.</summary>
internal closed record Expression
{
    /// <summary>Evaluates the expression for a record.</summary>
    /// <returns>Null if the value is null, missing or cannot be computed.</returns>
    public abstract ConditionValue? Of(RecordValues record);

    public bool Holds(RecordValues record) => Of(record) is { Text: "true" };
}

/// <summary>An expression that is true or false, and can be an operand of AND and OR.</summary>
internal closed record Test : Expression
{
    public sealed override ConditionValue Of(RecordValues record) => ConditionValue.Of(IsTrue(record));

    protected abstract bool IsTrue(RecordValues record);
}

internal sealed record Literal(ConditionValue Value) : Expression
{
    public override ConditionValue Of(RecordValues record) => Value;
}

internal sealed record FieldPath(IReadOnlyList<PathStep> Steps) : Expression
{
    public override ConditionValue? Of(RecordValues record) => record.Find(Steps);
}

internal sealed record Arithmetic(string Operator, Expression Left, Expression Right) : Expression
{
    public override ConditionValue? Of(RecordValues record)
    {
        if (Left.Of(record)?.AsNumber() is not { } left || Right.Of(record)?.AsNumber() is not { } right)
        {
            return null;
        }

        return left.Compute(Operator, right) is { } result ? ConditionValue.Of(result) : null;
    }
}

internal sealed record Call(
    Func<IReadOnlyList<ConditionValue?>, ConditionValue?> Function, IReadOnlyList<Expression> Arguments) : Expression
{
    public override ConditionValue? Of(RecordValues record) =>
        Function([.. Arguments.Select(argument => argument.Of(record))]);
}

internal sealed record And(Expression Left, Expression Right) : Test
{
    protected override bool IsTrue(RecordValues record) => Left.Holds(record) && Right.Holds(record);
}

internal sealed record Or(Expression Left, Expression Right) : Test
{
    protected override bool IsTrue(RecordValues record) => Left.Holds(record) || Right.Holds(record);
}

internal sealed record Not(Expression Inner) : Test
{
    protected override bool IsTrue(RecordValues record) => !Inner.Holds(record);
}

internal sealed record IsNull(Expression Value) : Test
{
    protected override bool IsTrue(RecordValues record) => Value.Of(record) is null;
}

internal sealed record Comparison(Expression Left, string Operator, Expression Right) : Test
{
    protected override bool IsTrue(RecordValues record)
    {
        if (Left.Of(record) is not { } left
            || Right.Of(record) is not { } right
            || left.CompareTo(right) is not { } sign)
        {
            return false;
        }

        return Operator switch
        {
            "=" => sign == 0,
            "!=" => sign != 0,
            "<" => sign < 0,
            "<=" => sign <= 0,
            ">" => sign > 0,
            _ => sign >= 0,
        };
    }
}

/// <summary>Tests whether <paramref name="Value"/> equals one of <paramref name="Others"/>.</summary>
/// <param name="IsWanted">True for IN; false for NOT IN.</param>
internal sealed record In(Expression Value, IReadOnlyList<Expression> Others, bool IsWanted) : Test
{
    protected override bool IsTrue(RecordValues record)
    {
        if (Value.Of(record) is not { } value)
        {
            return false;
        }

        var isListed = Others.Any(other => other.Of(record) is { } candidate && value.CompareTo(candidate) == 0);
        return isListed == IsWanted;
    }
}

/// <param name="IsWanted">True for CONTAINS; false for NOT CONTAINS.</param>
internal sealed record Contains(Expression Text, Expression Part, bool IsWanted) : Test
{
    protected override bool IsTrue(RecordValues record) =>
        Text.Of(record) is { } text
        && Part.Of(record) is { } part
        && text.Text.Contains(part.Text, StringComparison.OrdinalIgnoreCase) == IsWanted;
}

/// <summary>SQL's case-sensitive LIKE: <c>%</c> matches any text, and <c>_</c> matches one character.</summary>
/// <param name="IsWanted">True for LIKE; false for NOT LIKE.</param>
internal sealed record Like(Expression Text, Expression Pattern, bool IsWanted) : Test
{
    protected override bool IsTrue(RecordValues record) =>
        Text.Of(record) is { } text
        && Pattern.Of(record) is { } pattern
        && Matches(text.Text, pattern.Text) == IsWanted;

    /// <summary>
    /// Backtracks only to the last <c>%</c>, so that the time never exceeds the product of both lengths.
    /// </summary>
    private static bool Matches(string text, string pattern)
    {
        var textIndex = 0;
        var patternIndex = 0;
        var lastWildcard = -1;
        var retryIndex = 0;
        while (textIndex < text.Length)
        {
            if (patternIndex < pattern.Length && pattern[patternIndex] == '%')
            {
                lastWildcard = patternIndex;
                patternIndex++;
                retryIndex = textIndex;
            }
            else if (patternIndex < pattern.Length
                && (pattern[patternIndex] == '_' || pattern[patternIndex] == text[textIndex]))
            {
                textIndex++;
                patternIndex++;
            }
            else if (lastWildcard >= 0)
            {
                retryIndex++;
                textIndex = retryIndex;
                patternIndex = lastWildcard + 1;
            }
            else
            {
                return false;
            }
        }

        return pattern.AsSpan(patternIndex).TrimStart('%').IsEmpty;
    }
}
