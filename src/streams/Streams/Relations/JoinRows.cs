using System.Buffers;
using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// A row of one side of a join. Both sides share a repartition topic, so one watermark holds for both.
/// </summary>
internal readonly record struct Sided<TLeft, TRight>(bool IsLeft, TLeft Left, TRight Right);

internal sealed class SidedSerde<TLeft, TRight>(ISerde<TLeft> left, ISerde<TRight> right) : ISerde<Sided<TLeft, TRight>>
{
    private const byte LeftTag = 0;
    private const byte RightTag = 1;

    private readonly SerdeBytes<TLeft> _left = new(left, "relation", isKey: false);
    private readonly SerdeBytes<TRight> _right = new(right, "relation", isKey: false);

    public void Write(Sided<TLeft, TRight> value, IBufferWriter<byte> destination)
    {
        if (value.IsLeft)
        {
            destination.Write([LeftTag]);
            _left.WriteTo(value.Left, destination);
        }
        else
        {
            destination.Write([RightTag]);
            _right.WriteTo(value.Right, destination);
        }
    }

    public Sided<TLeft, TRight> Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes[0] == LeftTag)
        {
            return new(IsLeft: true, _left.Read(bytes[1..]), default!);
        }

        return new(IsLeft: false, default!, _right.Read(bytes[1..]));
    }
}

/// <summary>One side of a join, with the results that use only a row of this side, as in outer joins.</summary>
/// <param name="Unmatched">The result of a row that no row of the other side matches; null for none.</param>
/// <param name="Matched">The result of a row that has at least one match; null for none.</param>
internal sealed record JoinSide<T, TResult>(
    ISerde<T> Rows, bool IsAppendOnly, Func<T, TResult>? Unmatched, Func<T, TResult>? Matched = null)
{
    public bool CountsMatches => Unmatched is not null || Matched is not null;
}

/// <summary>
/// Joins the rows of two sides that have the same key. Each change is matched with the stored rows of the other side.
/// </summary>
/// <param name="pair">Creates the result for two matching rows; null if the join emits no pairs.</param>
/// <param name="condition">An additional join condition; null if all rows with equal keys match.</param>
internal sealed class JoinRows<TLeft, TRight, TResult>(
    RowOutput<TResult> output,
    string store,
    GroupKey<Sided<TLeft, TRight>> key,
    JoinSide<TLeft, TResult> left,
    JoinSide<TRight, TResult> right,
    Func<TLeft, TRight, TResult>? pair,
    Func<TLeft, TRight, bool>? condition)
    : GroupedStep<Sided<TLeft, TRight>, JoinRows<TLeft, TRight, TResult>.Group, TResult>(output, store, key)
{
    private readonly SerdeBytes<TLeft> _leftRows = new(left.Rows, "relation", isKey: false);
    private readonly SerdeBytes<TRight> _rightRows = new(right.Rows, "relation", isKey: false);
    private readonly Func<TRight, TLeft, TResult>? _swappedPair = SwapArguments(pair);
    private readonly Func<TRight, TLeft, bool>? _swappedCondition = SwapArguments(condition);

    protected override Group Load(byte[] prefix, Sided<TLeft, TRight> first) =>
        new(
            new RowTree<TLeft>(Store, prefix, slot: 0, _leftRows, order: null),
            new RowTree<TRight>(Store, prefix, slot: 1, _rightRows, order: null));

    protected override void Apply(Group group, Sided<TLeft, TRight> row, long count)
    {
        if (row.IsLeft)
        {
            ApplyToSide(row.Left, count, (group.Left, left), (group.Right, right), pair, condition);
        }
        else
        {
            ApplyToSide(row.Right, count, (group.Right, right), (group.Left, left), _swappedPair, _swappedCondition);
        }
    }

    protected override void Save(Group group)
    {
        group.Left.Save();
        group.Right.Save();
    }

    private static Func<TRight, TLeft, T>? SwapArguments<T>(Func<TLeft, TRight, T>? function) =>
        function is null ? null : (row, other) => function(other, row);

    private void ApplyToSide<T, TOther>(
        T row,
        long count,
        (RowTree<T> Tree, JoinSide<T, TResult> Side) own,
        (RowTree<TOther> Tree, JoinSide<TOther, TResult> Side) other,
        Func<T, TOther, TResult>? joinPair,
        Func<T, TOther, bool>? isMatch)
    {
        var stored = own.Side.IsAppendOnly ? null : own.Tree.Add(row, count);
        var matchCount = 0L;
        foreach (var partner in other.Tree.ScanFrom())
        {
            var partnerRow = other.Tree.GetRow(partner);
            RowCopies.Current = count * partner.Count;
            if (isMatch is not null && !isMatch(row, partnerRow))
            {
                continue;
            }

            matchCount += partner.Count;
            if (other.Side.CountsMatches)
            {
                var wasMatched = partner.MatchCount > 0;
                partner.MatchCount += count;
                other.Tree.MarkChanged(partner);
                var isMatched = partner.MatchCount > 0;
                if (wasMatched != isMatched)
                {
                    // The partner has gained its first match or lost its last: retract its result and emit the new one.
                    EmitOneSidedResult(other.Side, partnerRow, wasMatched, -partner.Count);
                    EmitOneSidedResult(other.Side, partnerRow, isMatched, partner.Count);
                }
            }

            if (joinPair is not null)
            {
                Output.Change(joinPair(row, partnerRow), checked(count * partner.Count));
            }
        }

        var storedMatchCount = own.Side.CountsMatches ? matchCount : 0;
        if (stored is null)
        {
            own.Tree.Append(row, count, storedMatchCount);
        }
        else
        {
            stored.MatchCount = storedMatchCount;
        }

        EmitOneSidedResult(own.Side, row, matchCount > 0, count);
    }

    private void EmitOneSidedResult<T>(JoinSide<T, TResult> side, T row, bool isMatched, long count)
    {
        var select = isMatched ? side.Matched : side.Unmatched;
        if (select is not null)
        {
            Output.Change(select(row), count);
        }
    }

    internal sealed record Group(RowTree<TLeft> Left, RowTree<TRight> Right);
}
