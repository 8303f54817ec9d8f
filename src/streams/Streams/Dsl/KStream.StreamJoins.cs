using Milena.Client;

namespace Milena.Streams;

/// <content>Joins with other streams.</content>
public sealed partial class KStream<TKey, TValue>
{
    /// <summary>The repartitioned stream that the joins of this stream share; null until a join needs it.</summary>
    private ForJoins? _forJoins;

    /// <summary>Pairs of records of both streams with equal keys and about the same time.</summary>
    /// <param name="name">The prefix for the names of the steps and repartition topics.</param>
    public KStream<TKey, TResult> Join<TOther, TResult>(
        KStream<TKey, TOther> other, Func<TValue, TOther, TResult> join, JoinWindows windows, StreamJoined<TKey, TValue, TOther>? stores = null,
        string? name = null) =>
        JoinStream(other, (_, value, partner) => join(value, partner), windows, JoinKind.Inner, stores, name);

    /// <inheritdoc cref="Join{TOther, TResult}(KStream{TKey, TOther}, Func{TValue, TOther, TResult}, JoinWindows, StreamJoined{TKey, TValue, TOther}, string)"/>
    public KStream<TKey, TResult> Join<TOther, TResult>(
        KStream<TKey, TOther> other, Func<TKey, TValue, TOther, TResult> join, JoinWindows windows, StreamJoined<TKey, TValue, TOther>? stores = null,
        string? name = null) =>
        JoinStream(other, join, windows, JoinKind.Inner, stores, name);

    /// <summary>
    /// As
    /// <see cref="Join{TOther, TResult}(KStream{TKey, TOther}, Func{TValue, TOther, TResult}, JoinWindows, StreamJoined{TKey, TValue, TOther},
    /// string)"/>, but also emits unmatched records of this stream. They are emitted when their window has closed, with the other value's default.
    /// </summary>
    public KStream<TKey, TResult> LeftJoin<TOther, TResult>(
        KStream<TKey, TOther> other, Func<TValue, TOther?, TResult> join, JoinWindows windows, StreamJoined<TKey, TValue, TOther>? stores = null,
        string? name = null) =>
        JoinStream(other, (_, value, partner) => join(value, partner), windows, JoinKind.Left, stores, name);

    /// <inheritdoc cref="LeftJoin{TOther, TResult}(KStream{TKey, TOther}, Func{TValue, TOther, TResult}, JoinWindows, StreamJoined{TKey, TValue, TOther}, string)"/>
    public KStream<TKey, TResult> LeftJoin<TOther, TResult>(
        KStream<TKey, TOther> other, Func<TKey, TValue, TOther?, TResult> join, JoinWindows windows,
        StreamJoined<TKey, TValue, TOther>? stores = null, string? name = null) =>
        JoinStream(other, join, windows, JoinKind.Left, stores, name);

    /// <summary>
    /// As
    /// <see cref="Join{TOther, TResult}(KStream{TKey, TOther}, Func{TValue, TOther, TResult}, JoinWindows, StreamJoined{TKey, TValue, TOther},
    /// string)"/>, but also emits unmatched records of both streams. They are emitted when their window has closed, with the other value's default.
    /// </summary>
    public KStream<TKey, TResult> OuterJoin<TOther, TResult>(
        KStream<TKey, TOther> other, Func<TValue?, TOther?, TResult> join, JoinWindows windows, StreamJoined<TKey, TValue, TOther>? stores = null,
        string? name = null) =>
        JoinStream(other, (_, value, partner) => join(value, partner), windows, JoinKind.Outer, stores, name);

    /// <inheritdoc cref="OuterJoin{TOther, TResult}(KStream{TKey, TOther}, Func{TValue, TOther, TResult}, JoinWindows, StreamJoined{TKey, TValue, TOther}, string)"/>
    public KStream<TKey, TResult> OuterJoin<TOther, TResult>(
        KStream<TKey, TOther> other, Func<TKey, TValue?, TOther?, TResult> join, JoinWindows windows,
        StreamJoined<TKey, TValue, TOther>? stores = null, string? name = null) =>
        JoinStream(other, join, windows, JoinKind.Outer, stores, name);

    private KStream<TKey, TResult> JoinStream<TOther, TResult>(
        KStream<TKey, TOther> other, Func<TKey, TValue, TOther, TResult> join, JoinWindows windows, JoinKind kind,
        StreamJoined<TKey, TValue, TOther>? options, string? name)
    {
        var keys = options?.Keys ?? Keys;
        var values = options?.Values ?? Values;
        var otherValues = options?.OtherValues ?? other.Values;
        var isLeft = kind != JoinKind.Inner;
        var isOuter = kind == JoinKind.Outer;
        var hasOneStore = options is { HasOneStore: true };
        if (hasOneStore && (isLeft || !ReferenceEquals(this, other) || (_isRekeyed && name is not null)))
        {
            throw new ArgumentException(
                $"{nameof(options.HasOneStore)} is for the inner join of a stream with itself. If its keys have changed, the join must have no name, "
                    + "because each side would have a repartition topic of its own.", nameof(options));
        }

        var left = ByKey(name is null ? null : name + "-left", keys, values, keepsKeyless: isLeft);
        var right = other.ByKey(name is null ? null : name + "-right", keys, otherValues, keepsKeyless: isLeft);
        var sources = left._sources.Union(right._sources);
        _builder.Topology.Copartition(sources);

        var thisSuffix = isOuter ? "-outer-this-join" : "-this-join";
        var otherSuffix = isLeft ? "-outer-other-join" : "-other-join";
        var thisWindow = _builder.NameOf(name is null ? null : name + "-this-windowed", "KSTREAM-WINDOWED-");
        var otherWindow = _builder.NameOf(name is null ? null : name + "-other-windowed", "KSTREAM-WINDOWED-");
        var number = _builder.NewName("");
        var thisMadeUp = (isOuter ? "KSTREAM-OUTERTHIS-" : "KSTREAM-JOINTHIS-") + number;
        var otherMadeUp = _builder.NewName(isLeft
            ? "KSTREAM-OUTEROTHER-"
            : "KSTREAM-JOINOTHER-");
        var merge = _builder.NameOf(name is null ? null : name + "-merge", "KSTREAM-MERGE-");
        var storeName = options?.StoreName;
        var thisStore = (storeName is null ? thisMadeUp : storeName + thisSuffix) + "-store";
        var otherStore = (storeName is null ? otherMadeUp : storeName + otherSuffix) + "-store";
        var unmatched = !isLeft || windows.EmitsEagerly
            ? null
            : (storeName is null ? "KSTREAM-OUTERSHARED-" + number : storeName + (isOuter ? "-outer-shared-join" : "-left-shared-join")) + "-store";

        var thisKept = left.Add(thisWindow, () => new JoinWindow<TKey, TValue>(thisStore));
        // With one store, this side looks for partners before the record is stored, and the other side afterwards, as each does with two.
        var otherKept = right.Add(otherWindow, () => hasOneStore ? new PassThrough<TKey, TOther>() : new JoinWindow<TKey, TOther>(otherStore));
        var thisSide = _builder.Topology.Add(
            new ProcessorDefinition(
                name is null ? thisMadeUp : name + thisSuffix,
                () => new StreamJoinSide<TKey, TValue, TOther, TResult>(
                    hasOneStore ? thisStore : otherStore, unmatched, windows, isThis: true, standsAlone: isLeft, values, otherValues, join)),
            thisKept);
        var otherSide = _builder.Topology.Add(
            new ProcessorDefinition(
                name is null ? otherMadeUp : name + otherSuffix,
                () => new StreamJoinSide<TKey, TOther, TValue, TResult>(
                    thisStore, unmatched, windows, isThis: false, standsAlone: isOuter, otherValues, values,
                    (key, partner, value) => join(key, value, partner))),
            otherKept);
        var merged = _builder.Topology.Add(new ProcessorDefinition(merge, () => new PassThrough<TKey, TResult>()), thisSide, otherSide);

        _builder.Topology.AddStore(JoinStores.Window(thisStore, windows, keys, values, options), thisKept, otherSide);
        if (hasOneStore)
        {
            _builder.Topology.Connect([thisSide], [thisStore]);
        }
        else
        {
            _builder.Topology.AddStore(JoinStores.Window(otherStore, windows, keys, otherValues, options), otherKept, thisSide);
        }

        if (unmatched is not null)
        {
            _builder.Topology.AddStore(JoinStores.Unmatched(unmatched, keys, options), thisSide, otherSide);
        }

        return new KStream<TKey, TResult>(_builder, merged, keys, null, sources, isRekeyed: false);
    }

    /// <summary>Repartitions the stream by key if its keys have changed. Joins without a name share one repartition topic.</summary>
    /// <param name="keepsKeyless">Whether the join takes records without a key too.</param>
    private KStream<TKey, TValue> ByKey(string? name, ISerde<TKey> keys, ISerde<TValue> values, bool keepsKeyless)
    {
        if (!_isRekeyed)
        {
            return this;
        }

        if (name is null && _forJoins is not null)
        {
            // Kafka Streams consumes three name indexes for another repartition here. Do the same, so that later generated names match.
            _ = (_builder.NewName(""), _builder.NewName(""), _builder.NewName(""));
            _forJoins.KeepsKeyless |= keepsKeyless;
            return _forJoins.Stream;
        }

        var shared = new ForJoins { KeepsKeyless = keepsKeyless };
        shared.Stream = SendThrough(name ?? _node.Name, keys, values, keepsKeyless: () => shared.KeepsKeyless);
        _forJoins = name is null ? shared : _forJoins;
        return shared.Stream;
    }

    private sealed class ForJoins
    {
        public KStream<TKey, TValue> Stream { get; set; } = null!;

        public bool KeepsKeyless { get; set; }
    }
}
