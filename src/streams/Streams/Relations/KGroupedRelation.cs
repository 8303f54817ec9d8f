using Milena.Client;

namespace Milena.Streams;

/// <summary>The rows of a <see cref="KRelation{T}"/>, grouped by a key.</summary>
/// <remarks>In each method, <c>rows</c> is the serde of the result rows; null for the builder's default.</remarks>
public sealed class KGroupedRelation<TKey, T>
{
    private static readonly Comparer<T> Unordered = Comparer<T>.Create(static (_, _) => 0);

    private readonly KRelation<T> _relation;
    private readonly Func<T, TKey> _selectKey;
    private readonly ISerde<TKey> _keySerde;
    private readonly Func<TKey, long>? _closesAtMs;

    internal KGroupedRelation(KRelation<T> relation, Func<T, TKey> key, ISerde<TKey> keys, Func<TKey, long>? closesAtMs)
    {
        _relation = relation;
        _selectKey = key;
        _keySerde = keys;
        _closesAtMs = closesAtMs;
    }

    private SerdeSource DefaultSerdes => _relation.Node.Builder.Serdes;

    /// <summary>One result for each group that has rows.</summary>
    public KRelation<TResult> Aggregate<TState, TResult>(
        RelationAggregator<T, TState, TResult> aggregator, ISerde<TResult>? rows = null)
    {
        var results = rows ?? DefaultSerdes.For<TResult>();
        var isAppendOnly = _relation.IsAppendOnly;
        return AddGroupedStep(
            "AGGREGATE",
            results,
            (output, store, key) =>
                new AggregateRows<T, TState, TResult>(output, store, key, aggregator, results, isAppendOnly));
    }

    /// <summary>Computes one result for each non-empty group, with a function that adds and subtracts rows.</summary>
    /// <param name="add">Gets the state, a row and the number of its copies, which is negative for a removal.</param>
    /// <param name="states">The serde of the state; null for the builder's default.</param>
    public KRelation<TResult> Aggregate<TState, TResult>(
        Func<TState> initial,
        Func<TState, T, long, TState> add,
        Func<TKey, TState, TResult> select,
        ISerde<TState>? states = null,
        ISerde<TResult>? rows = null) =>
        Aggregate(
            new FunctionAggregator<TKey, T, TState, TResult>(
                _selectKey, _keySerde, initial, add, select, states ?? DefaultSerdes.For<TState>()),
            rows);

    /// <summary>The number of rows of each group that has any.</summary>
    public KRelation<TResult> Count<TResult>(Func<TKey, long, TResult> select, ISerde<TResult>? rows = null) =>
        Aggregate(() => 0L, (total, _, count) => total + count, select, Serdes.For<long>(), rows);

    /// <summary>
    /// One row of each group. If rows are never removed, it is the first that arrives, and only keys are stored.
    /// </summary>
    public KRelation<T> First()
    {
        if (_relation.IsAppendOnly)
        {
            return AddRowNumbers((row, _) => row, _relation.Rows, onlyFirst: true);
        }

        return Top(1, Unordered);
    }

    /// <summary>The first rows of each group in the given order. Ties are broken by the serialized bytes.</summary>
    /// <param name="limit">The highest rank.</param>
    public KRelation<T> Top(long limit, IComparer<T> order, Ranking ranking = Ranking.RowNumber) =>
        Top(new TopRule<T>(order, limit, ranking, ShowsRanks: false), (row, _) => row, _relation.Rows);

    /// <summary>The first rows of each group, with ranks from 1. A new row changes the ranks of later rows.</summary>
    /// <param name="limit">The highest rank.</param>
    public KRelation<TResult> Top<TResult>(
        long limit,
        IComparer<T> order,
        Func<T, long, TResult> select,
        Ranking ranking = Ranking.RowNumber,
        ISerde<TResult>? rows = null) =>
        Top(new TopRule<T>(order, limit, ranking, ShowsRanks: true), select, rows);

    /// <summary>
    /// Each row with a value that depends on its neighbours. A row that arrives late corrects the values around it.
    /// </summary>
    public KRelation<TResult> Over<TValue, TResult>(
        RowWindow<T, TValue> window, Func<T, TValue, TResult> select, ISerde<TResult>? rows = null)
    {
        var inputSerde = _relation.Rows;
        var windowWithSerde = window with { Values = window.Values ?? DefaultSerdes.For<TValue>() };
        return AddGroupedStep(
            "OVER",
            rows,
            (output, store, key) =>
                new WindowRows<T, TValue, TResult>(output, store, key, inputSerde, windowWithSerde, select));
    }

    /// <summary>
    /// Emits a result for each pair of matching rows. Uses the key serde and the closing time of this relation.
    /// </summary>
    /// <param name="condition">An additional join condition; null if all rows with equal keys match.</param>
    /// <param name="unmatched">For a left or full join, the result of a row that nothing matches.</param>
    /// <param name="otherUnmatched">
    /// For a right or full join, the result of a row of the other side that nothing matches.
    /// </param>
    public KRelation<TResult> Join<TOther, TResult>(
        KGroupedRelation<TKey, TOther> other,
        Func<T, TOther, TResult> select,
        Func<T, TOther, bool>? condition = null,
        Func<T, TResult>? unmatched = null,
        Func<TOther, TResult>? otherUnmatched = null,
        ISerde<TResult>? rows = null) =>
        Join(other, CreateJoinSide(unmatched), other.CreateJoinSide(otherUnmatched), select, condition, rows);

    /// <summary>Pairs each row with a flag that says whether the other side has a match, like SQL's EXISTS.</summary>
    /// <param name="condition">An additional join condition; null if all rows with equal keys match.</param>
    public KRelation<TResult> Match<TOther, TResult>(
        KGroupedRelation<TKey, TOther> other,
        Func<T, bool, TResult> select,
        Func<T, TOther, bool>? condition = null,
        ISerde<TResult>? rows = null)
    {
        var thisSide = CreateJoinSide(row => select(row, false)) with { Matched = row => select(row, true) };
        return Join(other, thisSide, other.CreateJoinSide<TResult>(unmatched: null), pair: null, condition, rows);
    }

    internal KRelation<TResult> AddRowNumbers<TResult>(
        Func<T, long, TResult> select, ISerde<TResult>? rows, bool onlyFirst) =>
        AddGroupedStep(
            "NUMBER",
            rows,
            (output, store, key) => new NumberRows<T, TResult>(output, store, key, select, onlyFirst),
            _relation.IsAppendOnly);

    private JoinSide<T, TResult> CreateJoinSide<TResult>(Func<T, TResult>? unmatched) =>
        new(_relation.Rows, _relation.IsAppendOnly, unmatched);

    private KRelation<TResult> Top<TResult>(TopRule<T> rule, Func<T, long, TResult> select, ISerde<TResult>? rows)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(rule.Limit, "limit");
        var inputSerde = _relation.Rows;
        var isAppendOnly = _relation.IsAppendOnly;
        return AddGroupedStep(
            "TOP",
            rows,
            (output, store, key) =>
                new TopRows<T, TResult>(output, store, key, inputSerde, isAppendOnly, rule, select));
    }

    private KRelation<TResult> Join<TOther, TResult>(
        KGroupedRelation<TKey, TOther> other,
        JoinSide<T, TResult> left,
        JoinSide<TOther, TResult> right,
        Func<T, TOther, TResult>? pair,
        Func<T, TOther, bool>? condition,
        ISerde<TResult>? rows)
    {
        var sidedSerde = new SidedSerde<T, TOther>(left.Rows, right.Rows);
        var leftRows = _relation.Map(row => new Sided<T, TOther>(IsLeft: true, row, default!), sidedSerde);
        var rightRows = other._relation.Map(row => new Sided<T, TOther>(IsLeft: false, default!, row));
        var bothSides = leftRows.Concat(rightRows);
        var grouped = bothSides.GroupBy(
            row => row.IsLeft ? _selectKey(row.Left) : other._selectKey(row.Right), _keySerde, _closesAtMs);

        // A side that counts matches retracts a row's result when the row gets its first match.
        var isAppendOnly = bothSides.IsAppendOnly && !left.CountsMatches && !right.CountsMatches;
        return grouped.AddGroupedStep(
            "JOIN",
            rows,
            (output, store, key) => new JoinRows<T, TOther, TResult>(output, store, key, left, right, pair, condition),
            isAppendOnly);
    }

    private KRelation<TResult> AddGroupedStep<TResult>(
        string kind,
        ISerde<TResult>? rows,
        Func<RowOutput<TResult>, string, GroupKey<T>, Node> create,
        bool isAppendOnly = false)
    {
        var node = _relation.Node.RepartitionByKey(CreateGroupKey, _relation.Rows)
            .AddStatefulStep<TResult>(kind, (output, store) => create(output, store, CreateGroupKey()));
        return new KRelation<TResult>(node, rows, isAppendOnly);
    }

    private GroupKey<T> CreateGroupKey()
    {
        var keys = new SerdeBytes<TKey>(_keySerde, "relation", isKey: true);
        Func<T, long>? rowClosesAtMs = null;
        if (_closesAtMs is { } closesAtMs)
        {
            rowClosesAtMs = row => closesAtMs(_selectKey(row));
        }

        return new GroupKey<T>((row, destination) => keys.WriteTo(_selectKey(row), destination), rowClosesAtMs);
    }
}
