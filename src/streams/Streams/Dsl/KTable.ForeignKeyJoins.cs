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
        JoinForeign(other, (_, value) => foreignKey(value), join, isLeft: false, store, name);

    /// <inheritdoc cref="Join{TOtherKey, TOther, TResult}(KTable{TOtherKey, TOther}, Func{TValue, TOtherKey}, Func{TValue, TOther, TResult}, Materialized{TKey, TResult}, string)"/>
    public KTable<TKey, TResult> Join<TOtherKey, TOther, TResult>(
        KTable<TOtherKey, TOther> other, Func<TKey, TValue, TOtherKey?> foreignKey, Func<TValue, TOther, TResult> join,
        Materialized<TKey, TResult>? store = null, string? name = null) =>
        JoinForeign(other, foreignKey, join, isLeft: false, store, name);

    /// <summary>All entries, with the value of the entry of another table that they refer to, or its type's default.</summary>
    /// <inheritdoc cref="Join{TOtherKey, TOther, TResult}(KTable{TOtherKey, TOther}, Func{TValue, TOtherKey}, Func{TValue, TOther, TResult}, Materialized{TKey, TResult}, string)"
    ///     path="/param"/>
    public KTable<TKey, TResult> LeftJoin<TOtherKey, TOther, TResult>(
        KTable<TOtherKey, TOther> other, Func<TValue, TOtherKey?> foreignKey, Func<TValue, TOther?, TResult> join,
        Materialized<TKey, TResult>? store = null, string? name = null) =>
        JoinForeign(other, (_, value) => foreignKey(value), join, isLeft: true, store, name);

    /// <inheritdoc cref="LeftJoin{TOtherKey, TOther, TResult}(KTable{TOtherKey, TOther}, Func{TValue, TOtherKey}, Func{TValue, TOther, TResult}, Materialized{TKey, TResult}, string)"/>
    public KTable<TKey, TResult> LeftJoin<TOtherKey, TOther, TResult>(
        KTable<TOtherKey, TOther> other, Func<TKey, TValue, TOtherKey?> foreignKey, Func<TValue, TOther?, TResult> join,
        Materialized<TKey, TResult>? store = null, string? name = null) =>
        JoinForeign(other, foreignKey, join, isLeft: true, store, name);

    /// <remarks>
    /// Each entry sends a subscription with its foreign key to the other table's task. That task stores it, and responds with the value at once and
    /// after each change. So each of the two internal topics is keyed like the table that reads it.
    /// </remarks>
    private KTable<TKey, TResult> JoinForeign<TOtherKey, TOther, TResult>(
        KTable<TOtherKey, TOther> other, Func<TKey, TValue, TOtherKey?> foreignKey, Func<TValue, TOther, TResult> join, bool isLeft,
        Materialized<TKey, TResult>? store, string? name)
    {
        const string Prefix = "KTABLE-FK-JOIN-";
        string NameOf(string suffix, string madeUp) => _builder.NameOf(name is null ? null : name + suffix, madeUp);
        var topology = _builder.Topology;
        var keys = _keys ?? _builder.Serdes.For<TKey>();
        var values = _values ?? _builder.Serdes.For<TValue>();
        var otherKeys = other._keys ?? _builder.Serdes.For<TOtherKey>();
        var otherValues = other._values ?? _builder.Serdes.For<TOther>();
        other.View.EnableOldValues(evenIfStored: true);
        View.EnableOldValues(evenIfStored: true);

        var topic = NameOf("-subscription-registration", Prefix + "SUBSCRIPTION-REGISTRATION-") + "-topic";
        var serdes = new ForeignKeySerdes<TKey, TValue, TOtherKey>(keys, values, otherKeys, topic);
        var subscriptions = new SubscriptionSerde<TKey>(keys, topic + "-pk");
        topology.AddInternalTopic(topic, null);
        var senders = new ConditionalWeakTable<TaskContext, ForeignKeySend<TKey, TValue, TOtherKey>>();
        bool AskAgain(TaskContext context, Record<TKey, TValue> entry) => senders.TryGetValue(context, out var sender) && sender.AskAgain(entry);

        var send = Add(
            NameOf("-subscription-registration-processor", Prefix + "SUBSCRIPTION-REGISTRATION-"),
            () => new ForeignKeySend<TKey, TValue, TOtherKey>(foreignKey, serdes, isLeft, senders));
        topology.Add(new SinkDefinition<TOtherKey, ForeignKeySubscription<TKey>>(NameOf("-subscription-registration-sink", "KTABLE-SINK-"), topic,
            null, otherKeys, subscriptions, null), send);
        var received = topology.Add(
            new SourceDefinition<TOtherKey, ForeignKeySubscription<TKey>>(
                NameOf("-subscription-registration-source", "KTABLE-SOURCE-"), [topic], null, otherKeys, subscriptions, null));
        topology.Copartition(other._sources.Add(received.Name));

        var subscriberStore = NameOf("-subscription-store", Prefix + "SUBSCRIPTION-STATE-STORE-");
        Subscribers<TKey, TOtherKey> CreateSubscribers() => new(subscriberStore, serdes.CreateKeys(), serdes.CreateOtherKeys());
        var remember = topology.Add(
            new ProcessorDefinition(NameOf("-subscription-receive", Prefix + "SUBSCRIPTION-PROCESSOR-"),
                () => new ForeignKeyReceive<TKey, TOtherKey>(CreateSubscribers())), received);
        var response = topology.Add(
            new ProcessorDefinition(
                NameOf("-subscription-join-foreign", Prefix + "SUBSCRIPTION-PROCESSOR-"),
                () => new ForeignKeyResponder<TKey, TOtherKey, TOther>(other.View.CreateGetter())),
            remember);
        var tell = other.Add(NameOf("-foreign-join-subscription", Prefix + "SUBSCRIPTION-PROCESSOR-"),
            () => new ForeignKeyChange<TKey, TOtherKey, TOther>(CreateSubscribers()));
        topology.AddStore(JoinStores.Subscribers(subscriberStore, subscriptions), remember, tell);
        topology.Connect([response], other.View.Stores);

        var responseTopic = NameOf("-subscription-response", Prefix + "SUBSCRIPTION-RESPONSE-") + "-topic";
        var results = new SubscriptionResponseSerde<TOther>(otherValues, responseTopic);
        topology.AddInternalTopic(responseTopic, null);
        topology.Add(
            new SinkDefinition<TKey, SubscriptionResponse<TOther>>(
                NameOf("-subscription-response-sink", "KTABLE-SINK-"), responseTopic, null, keys, results,
                static (_, _, value, _) => value.Partition),
            response,
            tell);
        var responded = topology.Add(
            new SourceDefinition<TKey, SubscriptionResponse<TOther>>(
                NameOf("-subscription-response-source", "KTABLE-SOURCE-"), [responseTopic], null, keys, results, null));
        var sources = _sources.Add(responded.Name);
        topology.Copartition(sources);
        var result = topology.Add(
            new ProcessorDefinition(
                NameOf("-subscription-response-resolver", Prefix + "SUBSCRIPTION-RESPONSE-RESOLVER-PROCESSOR-"),
                () => new ForeignKeyResult<TKey, TValue, TOther, TResult>(View.CreateGetter(), serdes.CreateValues(), join, isLeft, AskAgain)),
            responded);
        topology.Connect([result], View.Stores);

        var table = NameOf("-result", Prefix + "OUTPUT-");
        return _builder.AddTable(table, result, store?.Name ?? _builder.NewStoreName(Prefix + "OUTPUT-"), store, keys,
            store?.Values ?? _builder.Serdes.For<TResult>(), sources);
    }
}
