namespace Milena.Streams;

/// <content>Joins with tables.</content>
public sealed partial class KStream<TKey, TValue>
{
    /// <summary>Joins each record with the table's value for its key. Records without a match are dropped.</summary>
    /// <param name="name">Names the step and the repartition topic.</param>
    /// <param name="grace">
    /// How long records wait for late table updates, in stream time; null for no wait. Requires a table that keeps its
    /// history.
    /// </param>
    /// <exception cref="ArgumentException">A grace period is given, but the table keeps no history.</exception>
    public KStream<TKey, TResult> Join<TOther, TResult>(
        KTable<TKey, TOther> table, Func<TValue, TOther, TResult> join, string? name = null, TimeSpan? grace = null) =>
        AddTableJoin(table, (_, value, other) => join(value, other), isLeft: false, name, grace);

    /// <summary>Joins each record with the table's value, or with the type's default if there is no match.</summary>
    /// <inheritdoc cref="Join{TOther, TResult}(KTable{TKey, TOther}, Func{TValue, TOther, TResult}, string, TimeSpan?)"
    ///     path="/*[not(self::summary)]"/>
    public KStream<TKey, TResult> LeftJoin<TOther, TResult>(
        KTable<TKey, TOther> table, Func<TValue, TOther?, TResult> join, string? name = null, TimeSpan? grace = null) =>
        AddTableJoin(table, (_, value, other) => join(value, other), isLeft: true, name, grace);

    /// <summary>Joins each record with an entry of a global table. Records without a match are dropped.</summary>
    /// <param name="keyOf">The table's key for a record.</param>
    public KStream<TKey, TResult> Join<TTableKey, TOther, TResult>(
        GlobalKTable<TTableKey, TOther> table,
        Func<TKey, TValue, TTableKey> keyOf,
        Func<TValue, TOther, TResult> join,
        string? name = null) =>
        AddGlobalTableJoin(table, keyOf, join, isLeft: false, name);

    /// <summary>Joins each record with the table's value, or with the type's default if there is no match.</summary>
    /// <param name="keyOf">The table's key for a record.</param>
    public KStream<TKey, TResult> LeftJoin<TTableKey, TOther, TResult>(
        GlobalKTable<TTableKey, TOther> table,
        Func<TKey, TValue, TTableKey> keyOf,
        Func<TValue, TOther?, TResult> join,
        string? name = null) =>
        AddGlobalTableJoin(table, keyOf, join, isLeft: true, name);

    private KStream<TKey, TResult> AddTableJoin<TOther, TResult>(
        KTable<TKey, TOther> table,
        Func<TKey, TValue, TOther, TResult> join,
        bool isLeft,
        string? name,
        TimeSpan? grace)
    {
        if (grace is not null && !table.View.IsVersioned)
        {
            throw new ArgumentException(
                "Records can wait for late changes only of a table that keeps its history: give its store one with Materialized.History.",
                nameof(grace));
        }

        ArgumentOutOfRangeException.ThrowIfLessThan(grace ?? default, TimeSpan.Zero, nameof(grace));
        var partitioned = RepartitionForJoin(name, Keys, Values, keepsKeyless: isLeft);
        var sources = partitioned._sources.Union(table.Sources);
        _builder.Topology.Copartition(sources);
        var stepName = _builder.ResolveName(name, isLeft ? "KSTREAM-LEFTJOIN-" : "KSTREAM-JOIN-");
        var bufferName = grace is null ? null : stepName + "-Buffer";
        var graceMs = (long)(grace ?? default).TotalMilliseconds;
        var node = partitioned.AddProcessor(
            stepName,
            () => new StreamTableJoin<TKey, TValue, TKey, TOther, TResult>(
                table.View.CreateGetter(), static record => record.MaybeKey,
                join, isLeft, bufferName, graceMs));
        if (bufferName is not null)
        {
            _builder.Topology.AddStore(
                JoinStores.DefineGraceBuffer(bufferName, partitioned.Keys, partitioned.Values), node);
        }

        _builder.Topology.Connect([node], table.View.Stores);
        return new KStream<TKey, TResult>(_builder, node, partitioned._keys, values: null, sources, isRekeyed: false);
    }

    private KStream<TKey, TResult> AddGlobalTableJoin<TTableKey, TOther, TResult>(
        GlobalKTable<TTableKey, TOther> table,
        Func<TKey, TValue, TTableKey> keyOf,
        Func<TValue, TOther, TResult> join,
        bool isLeft,
        string? name)
    {
        // Kafka Streams uses the LEFTJOIN prefix for inner joins with global tables too.
        var node = AddProcessor(
            _builder.ResolveName(name, "KSTREAM-LEFTJOIN-"),
            () => new StreamTableJoin<TKey, TValue, TTableKey, TOther, TResult>(
                table.CreateGetter(),
                record => Maybe.Of(keyOf(record.Key, record.Value)),
                (_, value, other) => join(value, other),
                isLeft));
        return new KStream<TKey, TResult>(_builder, node, _keys, values: null, _sources, _isRekeyed);
    }
}
