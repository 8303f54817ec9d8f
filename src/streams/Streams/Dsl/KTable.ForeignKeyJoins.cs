using System.Runtime.CompilerServices;

namespace Milena.Streams;

/// <content>Joins with tables that have other keys.</content>
public sealed partial class KTable<TKey, TValue>
{
    /// <summary>A foreign-key join: joins each entry with the entry of another table that it refers to.</summary>
    /// <param name="foreignKey">The other table's key for an entry; null if it refers to none.</param>
    /// <param name="name">The prefix for the names of the steps, and of the subscription and response topics.</param>
    public KTable<TKey, TResult> Join<TOtherKey, TOther, TResult>(
        KTable<TOtherKey, TOther> other, Func<TValue, TOtherKey?> foreignKey, Func<TValue, TOther, TResult> join,
        Materialized<TKey, TResult>? store = null, string? name = null) =>
        AddForeignKeyJoin(other, (_, value) => foreignKey(value), join, isLeft: false, store, name);

    /// <inheritdoc cref="Join{TOtherKey, TOther, TResult}(KTable{TOtherKey, TOther}, Func{TValue, TOtherKey}, Func{TValue, TOther, TResult}, Materialized{TKey, TResult}, string)"/>
    public KTable<TKey, TResult> Join<TOtherKey, TOther, TResult>(
        KTable<TOtherKey, TOther> other, Func<TKey, TValue, TOtherKey?> foreignKey, Func<TValue, TOther, TResult> join,
        Materialized<TKey, TResult>? store = null, string? name = null) =>
        AddForeignKeyJoin(other, foreignKey, join, isLeft: false, store, name);

    /// <summary>
    /// A left foreign-key join: an entry without a match in the other table is joined with the type's default value.
    /// </summary>
    /// <inheritdoc cref="Join{TOtherKey, TOther, TResult}(KTable{TOtherKey, TOther}, Func{TValue, TOtherKey},
    /// Func{TValue, TOther, TResult}, Materialized{TKey, TResult}, string)"
    ///     path="/param"/>
    public KTable<TKey, TResult> LeftJoin<TOtherKey, TOther, TResult>(
        KTable<TOtherKey, TOther> other, Func<TValue, TOtherKey?> foreignKey, Func<TValue, TOther?, TResult> join,
        Materialized<TKey, TResult>? store = null, string? name = null) =>
        AddForeignKeyJoin(other, (_, value) => foreignKey(value), join, isLeft: true, store, name);

    /// <inheritdoc cref="LeftJoin{TOtherKey, TOther, TResult}(KTable{TOtherKey, TOther}, Func{TValue, TOtherKey}, Func{TValue, TOther, TResult}, Materialized{TKey, TResult}, string)"/>
    public KTable<TKey, TResult> LeftJoin<TOtherKey, TOther, TResult>(
        KTable<TOtherKey, TOther> other, Func<TKey, TValue, TOtherKey?> foreignKey, Func<TValue, TOther?, TResult> join,
        Materialized<TKey, TResult>? store = null, string? name = null) =>
        AddForeignKeyJoin(other, foreignKey, join, isLeft: true, store, name);

    /// <remarks>
    /// Each entry sends a subscription with its foreign key to the other table's task. That task stores it, and
    /// responds with the value at once and after each change. So each of the two internal topics is keyed like the
    /// table that reads it.
    /// </remarks>
    private KTable<TKey, TResult> AddForeignKeyJoin<TOtherKey, TOther, TResult>(
        KTable<TOtherKey, TOther> other,
        Func<TKey, TValue, TOtherKey?> foreignKey,
        Func<TValue, TOther, TResult> join,
        bool isLeft,
        Materialized<TKey, TResult>? store,
        string? name)
    {
        const string Prefix = "KTABLE-FK-JOIN-";
        string CreateName(string suffix, string generatedPrefix) => _builder.DeriveName(name, suffix, generatedPrefix);
        var topology = _builder.Topology;
        var keys = _keys ?? _builder.Serdes.For<TKey>();
        var values = _values ?? _builder.Serdes.For<TValue>();
        var otherKeys = other._keys ?? _builder.Serdes.For<TOtherKey>();
        var otherValues = other._values ?? _builder.Serdes.For<TOther>();
        other.View.EnableOldValues(evenIfStored: true);
        View.EnableOldValues(evenIfStored: true);

        // 1. This table sends subscriptions, keyed by the foreign key.
        var subscriptionTopic = CreateName("-subscription-registration", Prefix + "SUBSCRIPTION-REGISTRATION-")
            + "-topic";
        var serdes = new ForeignKeySerdes<TKey, TValue, TOtherKey>(keys, values, otherKeys, subscriptionTopic);
        var subscriptionSerde = new SubscriptionSerde<TKey>(keys, subscriptionTopic + "-pk");
        topology.AddInternalTopic(subscriptionTopic, partitions: null);
        var senders = new ConditionalWeakTable<TaskContext, ForeignKeySend<TKey, TValue, TOtherKey>>();
        bool TryResubscribe(TaskContext context, Record<TKey, TValue> entry) =>
            senders.TryGetValue(context, out var sender) && sender.TryResubscribe(entry);

        var subscriptionSender = AddProcessor(
            CreateName("-subscription-registration-processor", Prefix + "SUBSCRIPTION-REGISTRATION-"),
            () => new ForeignKeySend<TKey, TValue, TOtherKey>(foreignKey, serdes, isLeft, senders));
        topology.Add(
            new SinkDefinition<TOtherKey, ForeignKeySubscription<TKey>>(
                CreateName("-subscription-registration-sink", "KTABLE-SINK-"), subscriptionTopic,
                topicOf: null, otherKeys, subscriptionSerde, partitioner: null),
            subscriptionSender);
        var subscriptionSource = topology.Add(
            new SourceDefinition<TOtherKey, ForeignKeySubscription<TKey>>(
                CreateName("-subscription-registration-source", "KTABLE-SOURCE-"),
                [subscriptionTopic],
                pattern: null,
                otherKeys,
                subscriptionSerde,
                timestamps: null));
        topology.Copartition(other._sources.Add(subscriptionSource.Name));

        // 2. The other table's task stores them, and responds to each subscription and to each change of its table.
        var subscriberStore = CreateName("-subscription-store", Prefix + "SUBSCRIPTION-STATE-STORE-");
        Subscribers<TKey, TOtherKey> CreateSubscribers() =>
            new(subscriberStore, serdes.CreateKeys(), serdes.CreateOtherKeys());
        var subscriptionReceiver = topology.Add(
            new ProcessorDefinition(CreateName("-subscription-receive", Prefix + "SUBSCRIPTION-PROCESSOR-"),
                () => new ForeignKeyReceive<TKey, TOtherKey>(CreateSubscribers())), subscriptionSource);
        var responder = topology.Add(
            new ProcessorDefinition(
                CreateName("-subscription-join-foreign", Prefix + "SUBSCRIPTION-PROCESSOR-"),
                () => new ForeignKeyResponder<TKey, TOtherKey, TOther>(other.View.CreateGetter())),
            subscriptionReceiver);
        var changeNotifier = other.AddProcessor(
            CreateName("-foreign-join-subscription", Prefix + "SUBSCRIPTION-PROCESSOR-"),
            () => new ForeignKeyChange<TKey, TOtherKey, TOther>(CreateSubscribers()));
        topology.AddStore(
            JoinStores.DefineSubscriptionStore(subscriberStore, subscriptionSerde),
            subscriptionReceiver,
            changeNotifier);
        topology.Connect([responder], other.View.Stores);

        // 3. The responses return to this table's task, which joins them with its current values.
        var responseTopic = CreateName("-subscription-response", Prefix + "SUBSCRIPTION-RESPONSE-") + "-topic";
        var responseSerde = new SubscriptionResponseSerde<TOther>(otherValues, responseTopic);
        topology.AddInternalTopic(responseTopic, partitions: null);
        topology.Add(
            new SinkDefinition<TKey, SubscriptionResponse<TOther>>(
                CreateName("-subscription-response-sink", "KTABLE-SINK-"),
                responseTopic,
                topicOf: null,
                keys,
                responseSerde,
                partitioner: static (_, _, response, _) => response.Partition),
            responder,
            changeNotifier);
        var responseSource = topology.Add(
            new SourceDefinition<TKey, SubscriptionResponse<TOther>>(
                CreateName("-subscription-response-source", "KTABLE-SOURCE-"),
                [responseTopic],
                pattern: null,
                keys,
                responseSerde,
                timestamps: null));
        var sources = _sources.Add(responseSource.Name);
        topology.Copartition(sources);
        var resolver = topology.Add(
            new ProcessorDefinition(
                CreateName("-subscription-response-resolver", Prefix + "SUBSCRIPTION-RESPONSE-RESOLVER-PROCESSOR-"),
                () => new ForeignKeyResult<TKey, TValue, TOther, TResult>(
                    View.CreateGetter(), serdes.CreateValues(), join, isLeft, TryResubscribe)),
            responseSource);
        topology.Connect([resolver], View.Stores);

        var tableName = CreateName("-result", Prefix + "OUTPUT-");
        var storeName = store?.Name ?? _builder.NewStoreName(Prefix + "OUTPUT-");
        var resultValues = store?.Values ?? _builder.Serdes.For<TResult>();
        return _builder.AddTable(tableName, resolver, storeName, store, keys, resultValues, sources);
    }
}
