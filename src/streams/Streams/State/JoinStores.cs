using Milena.Client;

namespace Milena.Streams;

/// <summary>Describes the stores of joins.</summary>
internal static class JoinStores
{
    /// <summary>For the records of one side of a join of streams.</summary>
    public static StoreDefinition DefineWindowStore<TKey, TValue, TThis, TOther>(
        string name,
        JoinWindows windows,
        ISerde<TKey> keys,
        ISerde<TValue> values,
        StreamJoined<TKey, TThis, TOther>? options)
    {
        // Keep records for at least one millisecond, so that records with equal timestamps also join in a zero-length
        // window. In Kafka Streams they do not.
        var retention = TimeSpan.FromMilliseconds(Math.Max(1, windows.BeforeMs + windows.AfterMs + windows.GraceMs));
        var topicSettings = new Dictionary<string, string>(options?.TopicSettings ?? new Dictionary<string, string>())
        {
            // Each changelog record has a unique key, so compaction would remove nothing.
            ["cleanup.policy"] = "delete",
        };
        return new StoreDefinition<JoinWindowStore<TKey, TValue>>(name, CreateStore)
        {
            IsLogged = options?.IsLogged ?? true,
            Retention = retention,
            TopicSettings = topicSettings,
        };

        JoinWindowStore<TKey, TValue> CreateStore(string store, TaskContext context, Changelog? changelog)
        {
            var entries = context.Memory.CreateWindows($"{store}-{context.Id}", (long)retention.TotalMilliseconds);
            return new(store, entries, keys, values, changelog);
        }
    }

    /// <summary>For the records of both sides that have no partner.</summary>
    public static StoreDefinition DefineUnmatchedStore<TKey, TThis, TOther>(
        string name, ISerde<TKey> keys, StreamJoined<TKey, TThis, TOther>? options) =>
        new StoreDefinition<UnmatchedStore<TKey>>(
            name,
            (store, context, changelog) =>
                new(store, keys, changelog, context.Memory.CreateSortedMap($"{store}-{context.Id}")))
        {
            IsLogged = options?.IsLogged ?? true,
            TopicSettings = options?.TopicSettings ?? new Dictionary<string, string>(),
        };

    /// <summary>For records that wait for late changes of a table.</summary>
    public static StoreDefinition DefineGraceBuffer<TKey, TValue>(
        string name, ISerde<TKey> keys, ISerde<TValue> values) =>
        new StoreDefinition<RecordBuffer<TKey, TValue>>(
            name, (store, _, changelog) => new RecordBuffer<TKey, TValue>(store, keys, values, changelog));

    /// <summary>For the subscriptions of a foreign-key join. Subscriptions to the same key are adjacent.</summary>
    public static StoreDefinition DefineSubscriptionStore<TKey>(
        string name, ISerde<ForeignKeySubscription<TKey>> subscriptions) =>
        new StoreDefinition<KeyValueStore<byte[], ForeignKeySubscription<TKey>>>(name, (store, context, changelog) =>
        {
            var entries = context.Memory.CreateSortedMap($"{store}-{context.Id}");
            return new(store, entries, Serdes.For<byte[]>(), subscriptions, context, changelog);
        });
}
