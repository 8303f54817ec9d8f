using System.Numerics;

namespace Milena.Operations.Records.Conditions;

/// <summary>
/// Derives partition, offset and time bounds from the top-level AND terms of a condition, so that a search can
/// skip records that cannot match.
/// </summary>
/// <remarks>
/// The limits may be wider than the condition, because each record that is read is still checked. A key or an upper
/// time bound limits nothing: producers choose partitions, and records can be late.
/// </remarks>
internal sealed class ConditionLimits
{
    private static readonly long MaxTimestampMs = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    private static readonly ShownRecord BlankRecord = new("", 0, 0, default, null, null, [], 0);

    private readonly List<Expression> _partitionConditions = [];
    private (long From, long To) _offsets = (0, long.MaxValue);
    private (long From, long To) _times = (0, long.MaxValue);

    /// <param name="condition">Null for no limits.</param>
    public ConditionLimits(Expression? condition)
    {
        var pending = new Stack<Expression?>([condition]);
        while (pending.TryPop(out var part))
        {
            switch (part)
            {
                case And both:
                    pending.Push(both.Left);
                    pending.Push(both.Right);
                    break;
                case Comparison { Left: FieldPath field } comparison when EvaluateConstant(comparison.Right)
                    is { } value:
                    AddLimit(part, field, comparison.Operator, [value]);
                    break;
                case In { Value: FieldPath field, IsWanted: true } list when list.Others.All(other => other is Literal):
                    AddLimit(part, field, "in", [.. list.Others.Select(other => ((Literal)other).Value)]);
                    break;
            }
        }
    }

    /// <summary>The first offset, and the offset after the last.</summary>
    public (long From, long To) Offsets => _offsets;

    /// <summary>The inclusive lower bound for timestamps; null if there is none.</summary>
    public DateTimeOffset? Since =>
        _times.From > 0 ? DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(_times.From, MaxTimestampMs)) : null;

    public bool Allows(int partition)
    {
        using var values = new RecordValues(BlankRecord with { Partition = partition });
        return _partitionConditions.TrueForAll(part => part.Holds(values));
    }

    /// <summary>
    /// Evaluates a literal, or a relative time such as <c>now() - 60000</c>; returns null for other expressions. A
    /// relative time only increases during a search, so its initial value remains a valid lower bound.
    /// </summary>
    private static ConditionValue? EvaluateConstant(Expression expression)
    {
        using var values = new RecordValues(BlankRecord);
        var isConstant = expression is Literal or Call { Arguments: [] };
        var isShiftedConstant =
            expression is Arithmetic { Operator: "+" or "-", Left: Literal or Call { Arguments: [] }, Right: Literal };
        return isConstant || isShiftedConstant ? expression.Of(values) : null;
    }

    private static void NarrowRange(ref (long From, long To) range, string comparison, ExactNumber number)
    {
        var bound = (long)BigInteger.Clamp(number.Floor().Unscaled, 0, long.MaxValue - 1);
        if (comparison is "=" or ">" or ">=")
        {
            range.From = Math.Max(range.From, bound);
        }

        if (comparison is "=" or "<" or "<=")
        {
            range.To = Math.Min(range.To, bound + 1);
        }
    }

    private void AddLimit(Expression part, FieldPath field, string comparison, List<ConditionValue> values)
    {
        if (field.Steps is not [var step])
        {
            return;
        }

        switch (step.Name?.ToLowerInvariant())
        {
            case "partition" or "rowpartition":
                _partitionConditions.Add(part);
                break;
            case "offset" or "rowoffset" when values[0].AsNumber() is { } offset:
                NarrowRange(ref _offsets, comparison, offset);
                break;
            case "timestamp" or "rowtime" when (values[0].IsNumber || values[0].Time is not null)
                && values[0].AsNumber() is { } time:
                NarrowRange(ref _times, comparison, time);
                break;
        }
    }
}
