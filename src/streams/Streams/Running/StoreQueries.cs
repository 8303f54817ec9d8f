using System.Diagnostics.CodeAnalysis;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Interactive queries on the tables of a running application.</summary>
/// <remarks>
/// A table responds only for this instance's partitions. It throws a <see cref="StateNotReadyException"/> if it cannot
/// be sure that an entry is absent, because the application is starting, is restoring state, or has ended. Scans of
/// keys are ordered within each partition.
/// </remarks>
public static class StoreQueries
{
    /// <summary>A table by the name of its store: all of its entries that this instance has.</summary>
    /// <exception cref="StreamsException">
    /// There is no such table. If the table has other types, the first query throws.
    /// </exception>
    public static IReadOnlyKeyValueStore<TKey, TValue> KeyValueStore<TKey, TValue>(
        this StreamsApplication application, string name) =>
        application.KeyValueStore<TKey, TValue>(name, withCopies: false);

    /// <inheritdoc cref="KeyValueStore{TKey, TValue}(StreamsApplication, string)"/>
    /// <param name="withCopies">
    /// Whether to also query this instance's standby copies (<see cref="StreamsOptions.StandbyReplicas"/>). They may
    /// lack the latest changes (<c>enableStaleStores</c>).
    /// </param>
    public static IReadOnlyKeyValueStore<TKey, TValue> KeyValueStore<TKey, TValue>(
        this StreamsApplication application, string name, bool withCopies)
    {
        application.CheckStoreExists(name);
        return new ManyKeyValueStores<TKey, TValue>(application, name, withCopies);
    }

    /// <summary>A windowed table by the name of its store: the entries that this instance has.</summary>
    /// <exception cref="StreamsException">
    /// There is no such table. If the table has other types, the first query throws.
    /// </exception>
    public static IReadOnlyWindowStore<TKey, TValue> WindowStore<TKey, TValue>(
        this StreamsApplication application, string name) =>
        application.WindowStore<TKey, TValue>(name, withCopies: false);

    /// <inheritdoc cref="WindowStore{TKey, TValue}(StreamsApplication, string)"/>
    /// <param name="withCopies">
    /// As for <see cref="KeyValueStore{TKey, TValue}(StreamsApplication, string, bool)"/>.
    /// </param>
    public static IReadOnlyWindowStore<TKey, TValue> WindowStore<TKey, TValue>(
        this StreamsApplication application, string name, bool withCopies)
    {
        application.CheckStoreExists(name);
        return new ManyWindowStores<TKey, TValue>(application, name, withCopies);
    }

    /// <summary>A session table by the name of its store: the entries that this instance has.</summary>
    /// <exception cref="StreamsException">
    /// There is no such table. If the table has other types, the first query throws.
    /// </exception>
    public static IReadOnlySessionStore<TKey, TValue> SessionStore<TKey, TValue>(
        this StreamsApplication application, string name) =>
        application.SessionStore<TKey, TValue>(name, withCopies: false);

    /// <inheritdoc cref="SessionStore{TKey, TValue}(StreamsApplication, string)"/>
    /// <param name="withCopies">
    /// As for <see cref="KeyValueStore{TKey, TValue}(StreamsApplication, string, bool)"/>.
    /// </param>
    public static IReadOnlySessionStore<TKey, TValue> SessionStore<TKey, TValue>(
        this StreamsApplication application, string name, bool withCopies)
    {
        application.CheckStoreExists(name);
        return new ManySessionStores<TKey, TValue>(application, name, withCopies);
    }

    /// <exception cref="StreamsException">The store is of another kind, or has other types.</exception>
    internal static T CastStore<T>(IStateStore store)
        where T : class =>
        store as T
        ?? throw new StreamsException(
            $"The state store '{store.Name}' is a {store.GetType().Name}, and not a {typeof(T).Name}.");

    private static IEnumerable<T> GetAvailableStores<T>(StreamsApplication application, string name, bool withCopies)
        where T : class =>
        application.GetLocalStores(name, withCopies).Select(CastStore<T>);

    /// <summary>Takes a snapshot of the stores, and checks at the same time that none is missing.</summary>
    private static List<T> GetAllStoresOrThrow<T>(StreamsApplication application, string name, bool withCopies)
        where T : class
    {
        var stores = GetAvailableStores<T>(application, name, withCopies).ToList();
        application.CheckStoreComplete(name, withCopies);
        return stores;
    }

    private sealed class ManyKeyValueStores<TKey, TValue>(StreamsApplication application, string name, bool withCopies)
        : IReadOnlyKeyValueStore<TKey, TValue>
    {
        public string Name => name;

        public long Count => PartitionStores.Sum(store => store.Count);

        private List<IReadOnlyKeyValueStore<TKey, TValue>> PartitionStores =>
            GetAllStoresOrThrow<IReadOnlyKeyValueStore<TKey, TValue>>(application, name, withCopies);

        public bool TryGet(TKey key, [MaybeNullWhen(false)] out TValue value)
        {
            foreach (var store in GetAvailableStores<IReadOnlyKeyValueStore<TKey, TValue>>(
                application, name, withCopies))
            {
                if (store.TryGet(key, out value))
                {
                    return true;
                }
            }

            application.CheckStoreComplete(name, withCopies);
            value = default;
            return false;
        }

        IEnumerable<KeyValuePair<TKey, TValue>> IReadOnlyKeyValueStore<TKey, TValue>.All() =>
            PartitionStores.SelectMany(store => store.All());

        public IEnumerable<KeyValuePair<TKey, TValue>> Range(TKey from, TKey to) =>
            PartitionStores.SelectMany(store => store.Range(from, to));

        public IEnumerable<KeyValuePair<TKey, TValue>> ReverseAll() =>
            Enumerable.Reverse(PartitionStores).SelectMany(store => store.ReverseAll());

        public IEnumerable<KeyValuePair<TKey, TValue>> ReverseRange(TKey from, TKey to) =>
            Enumerable.Reverse(PartitionStores).SelectMany(store => store.ReverseRange(from, to));

        public IEnumerable<KeyValuePair<TKey, TValue>> WithPrefix<TPrefix>(
            TPrefix prefix, ISerde<TPrefix>? format = null) =>
            PartitionStores.SelectMany(store => store.WithPrefix(prefix, format));
    }

    private sealed class ManyWindowStores<TKey, TValue>(StreamsApplication application, string name, bool withCopies)
        : IReadOnlyWindowStore<TKey, TValue>
    {
        public string Name => name;

        private List<IReadOnlyWindowStore<TKey, TValue>> PartitionStores =>
            GetAllStoresOrThrow<IReadOnlyWindowStore<TKey, TValue>>(application, name, withCopies);

        public bool TryGet(TKey key, DateTimeOffset start, [MaybeNullWhen(false)] out TValue value)
        {
            foreach (var store in GetAvailableStores<IReadOnlyWindowStore<TKey, TValue>>(application, name, withCopies))
            {
                if (store.TryGet(key, start, out value))
                {
                    return true;
                }
            }

            application.CheckStoreComplete(name, withCopies);
            value = default;
            return false;
        }

        public IEnumerable<KeyValuePair<DateTimeOffset, TValue>> Fetch(
            TKey key, DateTimeOffset from, DateTimeOffset to) =>
            PartitionStores.SelectMany(store => store.Fetch(key, from, to));

        public IEnumerable<KeyValuePair<Windowed<TKey>, TValue>> FetchAll(DateTimeOffset from, DateTimeOffset to) =>
            PartitionStores.SelectMany(store => store.FetchAll(from, to)).OrderBy(pair => pair.Key.Window.StartMs);
    }

    private sealed class ManySessionStores<TKey, TValue>(StreamsApplication application, string name, bool withCopies)
        : IReadOnlySessionStore<TKey, TValue>
    {
        public string Name => name;

        public bool TryGet(TKey key, Window session, [MaybeNullWhen(false)] out TValue value)
        {
            foreach (var store in GetAvailableStores<IReadOnlySessionStore<TKey, TValue>>(
                application, name, withCopies))
            {
                if (store.TryGet(key, session, out value))
                {
                    return true;
                }
            }

            application.CheckStoreComplete(name, withCopies);
            value = default;
            return false;
        }

        public IEnumerable<KeyValuePair<Window, TValue>> Fetch(TKey key, DateTimeOffset from, DateTimeOffset to) =>
            GetAllStoresOrThrow<IReadOnlySessionStore<TKey, TValue>>(application, name, withCopies)
                .SelectMany(store => store.Fetch(key, from, to));
    }
}
