using Milena.Client;

namespace Milena.Streams;

/// <content>Joins with other streams.</content>
public sealed partial class KStream<TKey, TValue>
{
    /// <summary>The repartitioned stream that the joins of this stream share; null until a join needs it.</summary>
    private ForJoins? _sharedRepartition;

    /// <summary>Joins the records of two streams that have equal keys and timestamps within the join window.</summary>
    /// <param name="name">The prefix for the names of the steps and repartition topics.</param>
    public KStream<TKey, TResult> Join<TOther, TResult>(
        KStream<TKey, TOther> other,
        Func<TValue, TOther, TResult> join,
        JoinWindows windows,
        StreamJoined<TKey, TValue, TOther>? stores = null,
        string? name = null) =>
        AddStreamJoin(other, (_, value, partner) => join(value, partner), windows, JoinKind.Inner, stores, name);

    /// <inheritdoc cref="Join{TOther, TResult}(KStream{TKey, TOther}, Func{TValue, TOther, TResult}, JoinWindows, StreamJoined{TKey, TValue, TOther}, string)"/>
    public KStream<TKey, TResult> Join<TOther, TResult>(
        KStream<TKey, TOther> other,
        Func<TKey, TValue, TOther, TResult> join,
        JoinWindows windows,
        StreamJoined<TKey, TValue, TOther>? stores = null,
        string? name = null) =>
        AddStreamJoin(other, join, windows, JoinKind.Inner, stores, name);

    /// <summary>
    /// As
    /// <see cref="Join{TOther, TResult}(KStream{TKey, TOther}, Func{TValue, TOther, TResult}, JoinWindows, StreamJoined{TKey, TValue, TOther}, string)"/>,
    /// but also emits unmatched records of this stream. They are emitted when their window has closed, with the other
    /// value's default.
    /// </summary>
    public KStream<TKey, TResult> LeftJoin<TOther, TResult>(
        KStream<TKey, TOther> other,
        Func<TValue, TOther?, TResult> join,
        JoinWindows windows,
        StreamJoined<TKey, TValue, TOther>? stores = null,
        string? name = null) =>
        AddStreamJoin(other, (_, value, partner) => join(value, partner), windows, JoinKind.Left, stores, name);

    /// <inheritdoc cref="LeftJoin{TOther, TResult}(KStream{TKey, TOther}, Func{TValue, TOther, TResult}, JoinWindows, StreamJoined{TKey, TValue, TOther}, string)"/>
    public KStream<TKey, TResult> LeftJoin<TOther, TResult>(
        KStream<TKey, TOther> other, Func<TKey, TValue, TOther?, TResult> join, JoinWindows windows,
        StreamJoined<TKey, TValue, TOther>? stores = null, string? name = null) =>
        AddStreamJoin(other, join, windows, JoinKind.Left, stores, name);

    /// <summary>
    /// As
    /// <see cref="Join{TOther, TResult}(KStream{TKey, TOther}, Func{TValue, TOther, TResult}, JoinWindows, StreamJoined{TKey, TValue, TOther}, string)"/>,
    /// but also emits unmatched records of both streams. They are emitted when their window has closed, with the other
    /// value's default.
    /// </summary>
    public KStream<TKey, TResult> OuterJoin<TOther, TResult>(
        KStream<TKey, TOther> other,
        Func<TValue?, TOther?, TResult> join,
        JoinWindows windows,
        StreamJoined<TKey, TValue, TOther>? stores = null,
        string? name = null) =>
        AddStreamJoin(other, (_, value, partner) => join(value, partner), windows, JoinKind.Outer, stores, name);

    /// <inheritdoc cref="OuterJoin{TOther, TResult}(KStream{TKey, TOther}, Func{TValue, TOther, TResult}, JoinWindows, StreamJoined{TKey, TValue, TOther}, string)"/>
    public KStream<TKey, TResult> OuterJoin<TOther, TResult>(
        KStream<TKey, TOther> other, Func<TKey, TValue?, TOther?, TResult> join, JoinWindows windows,
        StreamJoined<TKey, TValue, TOther>? stores = null, string? name = null) =>
        AddStreamJoin(other, join, windows, JoinKind.Outer, stores, name);

    private KStream<TKey, TResult> AddStreamJoin<TOther, TResult>(
        KStream<TKey, TOther> other, Func<TKey, TValue, TOther, TResult> join, JoinWindows windows, JoinKind kind,
        StreamJoined<TKey, TValue, TOther>? options, string? name)
    {
        var keys = options?.Keys ?? Keys;
        var values = options?.Values ?? Values;
        var otherValues = options?.OtherValues ?? other.Values;
        var isLeftOrOuter = kind != JoinKind.Inner;
        var isOuter = kind == JoinKind.Outer;
        var hasOneStore = options is { HasOneStore: true };
        var isInnerSelfJoin = !isLeftOrOuter && ReferenceEquals(this, other);
        var repartitionsEachSide = _isRekeyed && name is not null;
        var canShareStore = isInnerSelfJoin && !repartitionsEachSide;
        if (hasOneStore && !canShareStore)
        {
            throw new ArgumentException(
                $"{nameof(options.HasOneStore)} is for the inner join of a stream with itself. If its keys have changed, the join must have no name, "
                    + "because each side would have a repartition topic of its own.", nameof(options));
        }

        var leftName = name is null ? null : name + "-left";
        var rightName = name is null ? null : name + "-right";
        var left = RepartitionForJoin(leftName, keys, values, keepsKeyless: isLeftOrOuter);
        var right = other.RepartitionForJoin(rightName, keys, otherValues, keepsKeyless: isLeftOrOuter);
        var sources = left._sources.Union(right._sources);
        _builder.Topology.Copartition(sources);

        var names = CreateJoinNames(name, options?.StoreName, kind);
        var unmatchedStore = isLeftOrOuter && !windows.EmitsEagerly ? names.UnmatchedStore : null;
        // When a self-join shares one store, this side searches it before the record is stored, and the other side
        // afterwards. Each side therefore finds the same matches as it would with two stores.
        var partnerStore = hasOneStore ? names.ThisStore : names.OtherStore;

        Node CreateOtherWindow() =>
            hasOneStore ? new PassThrough<TKey, TOther>() : new JoinWindow<TKey, TOther>(names.OtherStore);

        Node CreateThisSide() => new StreamJoinSide<TKey, TValue, TOther, TResult>(
            partnerStore, unmatchedStore, windows, isThis: true, standsAlone: isLeftOrOuter, values, otherValues, join);

        Node CreateOtherSide() => new StreamJoinSide<TKey, TOther, TValue, TResult>(
            names.ThisStore, unmatchedStore, windows, isThis: false, standsAlone: isOuter, otherValues, values,
            (key, partner, value) => join(key, value, partner));

        var topology = _builder.Topology;
        var thisWindow = left.AddProcessor(names.ThisWindow, () => new JoinWindow<TKey, TValue>(names.ThisStore));
        var otherWindow = right.AddProcessor(names.OtherWindow, CreateOtherWindow);
        var thisSide = topology.Add(new ProcessorDefinition(names.ThisSide, CreateThisSide), thisWindow);
        var otherSide = topology.Add(new ProcessorDefinition(names.OtherSide, CreateOtherSide), otherWindow);
        var merged = topology.Add(
            new ProcessorDefinition(names.Merge, () => new PassThrough<TKey, TResult>()), thisSide, otherSide);

        topology.AddStore(
            JoinStores.DefineWindowStore(names.ThisStore, windows, keys, values, options), thisWindow, otherSide);
        if (hasOneStore)
        {
            topology.Connect([thisSide], [names.ThisStore]);
        }
        else
        {
            var otherStore = JoinStores.DefineWindowStore(names.OtherStore, windows, keys, otherValues, options);
            topology.AddStore(otherStore, otherWindow, thisSide);
        }

        if (unmatchedStore is not null)
        {
            topology.AddStore(JoinStores.DefineUnmatchedStore(unmatchedStore, keys, options), thisSide, otherSide);
        }

        return new KStream<TKey, TResult>(_builder, merged, keys, values: null, sources, isRekeyed: false);
    }

    /// <summary>Names the steps and stores of a join. It consumes name indexes in the order of Kafka Streams.</summary>
    private JoinNames CreateJoinNames(string? name, string? storeName, JoinKind kind)
    {
        var (thisPrefix, thisSuffix, sharedSuffix) = kind switch
        {
            JoinKind.Outer => ("KSTREAM-OUTERTHIS-", "-outer-this-join", "-outer-shared-join"),
            _ => ("KSTREAM-JOINTHIS-", "-this-join", "-left-shared-join"),
        };
        var (otherPrefix, otherSuffix) = kind switch
        {
            JoinKind.Inner => ("KSTREAM-JOINOTHER-", "-other-join"),
            _ => ("KSTREAM-OUTEROTHER-", "-outer-other-join"),
        };

        var thisWindow = _builder.DeriveName(name, "-this-windowed", "KSTREAM-WINDOWED-");
        var otherWindow = _builder.DeriveName(name, "-other-windowed", "KSTREAM-WINDOWED-");
        var thisIndex = _builder.NewName("");
        var otherIndex = _builder.NewName("");
        var merge = _builder.DeriveName(name, "-merge", "KSTREAM-MERGE-");
        return new JoinNames(
            thisWindow,
            otherWindow,
            ThisSide: ChooseName(name, thisSuffix, thisPrefix + thisIndex),
            OtherSide: ChooseName(name, otherSuffix, otherPrefix + otherIndex),
            merge,
            ThisStore: ChooseName(storeName, thisSuffix, thisPrefix + thisIndex) + "-store",
            OtherStore: ChooseName(storeName, otherSuffix, otherPrefix + otherIndex) + "-store",
            UnmatchedStore: ChooseName(storeName, sharedSuffix, "KSTREAM-OUTERSHARED-" + thisIndex) + "-store");

        static string ChooseName(string? givenName, string suffix, string generatedName) =>
            givenName is null ? generatedName : givenName + suffix;
    }

    /// <summary>
    /// Repartitions the stream by key if its keys have changed. Joins without a name share one repartition topic.
    /// </summary>
    /// <param name="keepsKeyless">Whether the join takes records without a key too.</param>
    private KStream<TKey, TValue> RepartitionForJoin(
        string? name, ISerde<TKey> keys, ISerde<TValue> values, bool keepsKeyless)
    {
        if (!_isRekeyed)
        {
            return this;
        }

        if (name is null && _sharedRepartition is not null)
        {
            // Kafka Streams consumes three name indexes for another repartition here. Do the same, so that later
            // generated names match.
            _builder.NewName("");
            _builder.NewName("");
            _builder.NewName("");
            _sharedRepartition.KeepsKeyless |= keepsKeyless;
            return _sharedRepartition.Stream;
        }

        var shared = new ForJoins { KeepsKeyless = keepsKeyless };
        shared.Stream = AddRepartitionTopic(name ?? _node.Name, keys, values, keepsKeyless: () => shared.KeepsKeyless);
        if (name is null)
        {
            _sharedRepartition = shared;
        }

        return shared.Stream;
    }

    private sealed record JoinNames(
        string ThisWindow,
        string OtherWindow,
        string ThisSide,
        string OtherSide,
        string Merge,
        string ThisStore,
        string OtherStore,
        string UnmatchedStore);

    /// <summary>A repartitioned stream, and whether any join that reads it needs records without a key.</summary>
    private sealed class ForJoins
    {
        public KStream<TKey, TValue> Stream { get; set; } = null!;

        public bool KeepsKeyless { get; set; }
    }
}
