namespace Milena.Operations.Records.Conditions;

/// <summary>A part of a condition, which is evaluated for a record.</summary>
internal abstract record Expression
{
    /// <returns>Null for null, for what is missing, and for what cannot be computed.</returns>
    public abstract ConditionValue? Of(RecordValues record);

    public bool Holds(RecordValues record) => Of(record) is { Text: "true" };
}

/// <summary>An expression that is true or false, and can be an operand of AND and OR.</summary>
internal abstract record Test : Expression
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
    public override ConditionValue? Of(RecordValues record) =>
        Left.Of(record)?.AsNumber() is { } left && Right.Of(record)?.AsNumber() is { } right && left.Compute(Operator, right) is { } result
            ? ConditionValue.Of(result)
            : null;
}

internal sealed record Call(Func<IReadOnlyList<ConditionValue?>, ConditionValue?> Function, IReadOnlyList<Expression> Arguments) : Expression
{
    public override ConditionValue? Of(RecordValues record) => Function([.. Arguments.Select(argument => argument.Of(record))]);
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
    protected override bool IsTrue(RecordValues record) =>
        Left.Of(record) is { } left && Right.Of(record) is { } right && left.CompareTo(right) is { } sign && Operator switch
        {
            "=" => sign == 0,
            "!=" => sign != 0,
            "<" => sign < 0,
            "<=" => sign <= 0,
            ">" => sign > 0,
            _ => sign >= 0,
        };
}

/// <param name="Value">Is compared with each of the others.</param>
internal sealed record In(Expression Value, IReadOnlyList<Expression> Others, bool IsWanted) : Test
{
    protected override bool IsTrue(RecordValues record) =>
        Value.Of(record) is { } value && Others.Any(other => other.Of(record) is { } one && value.CompareTo(one) == 0) == IsWanted;
}

internal sealed record Contains(Expression Text, Expression Part, bool IsWanted) : Test
{
    protected override bool IsTrue(RecordValues record) =>
        Text.Of(record) is { } text && Part.Of(record) is { } part && text.Text.Contains(part.Text, StringComparison.OrdinalIgnoreCase) == IsWanted;
}

/// <summary>As in SQL: <c>%</c> stands for any text, <c>_</c> for one character, and case counts.</summary>
internal sealed record Like(Expression Text, Expression Pattern, bool IsWanted) : Test
{
    protected override bool IsTrue(RecordValues record) =>
        Text.Of(record) is { } text && Pattern.Of(record) is { } pattern && Matches(text.Text, pattern.Text) == IsWanted;

    /// <summary>Backtracks only to the last <c>%</c>, so that the time never exceeds the product of both lengths.</summary>
    private static bool Matches(string text, string pattern)
    {
        var at = 0;
        var next = 0;
        var star = -1;
        var tried = 0;
        while (at < text.Length)
        {
            if (next < pattern.Length && pattern[next] == '%')
            {
                star = next++;
                tried = at;
            }
            else if (next < pattern.Length && (pattern[next] == '_' || pattern[next] == text[at]))
            {
                at = at + 1;
                next = next + 1;
            }
            else if (star >= 0)
            {
                at = ++tried;
                next = star + 1;
            }
            else
            {
                return false;
            }
        }

        return pattern.AsSpan(next).TrimStart('%').IsEmpty;
    }
}
