using Milena.Client;

namespace Milena.Streams;

/// <summary>The outcome of looking up a key on one instance.</summary>
public enum StoreResultKind
{
    /// <summary>This instance has the entry.</summary>
    Found,

    /// <summary>This instance has the key's partition, and the entry does not exist.</summary>
    Absent,

    /// <summary>Another instance has the key's partition.</summary>
    Elsewhere,

    /// <summary>
    /// The application is starting, rebalancing, restoring state or has ended, or the cluster does not respond. Ask
    /// again later.
    /// </summary>
    NotReady,
}

/// <summary>The result of a query for one key.</summary>
/// <param name="Kind">Which of the other properties is set.</param>
/// <param name="Value">The result if it is <see cref="StoreResultKind.Found"/>; else the type's default.</param>
/// <param name="Address">
/// With <see cref="StoreResultKind.Elsewhere"/>, the other instance's <see cref="StreamsOptions.ApplicationServer"/> if
/// it has one; else null.
/// </param>
/// <param name="Reason">With <see cref="StoreResultKind.NotReady"/>, a sentence that says why; else null.</param>
public sealed record StoreResult<T>(
    StoreResultKind Kind, T? Value = default, string? Address = null, string? Reason = null);

/// <summary>
/// Key lookups that any instance can serve at any time. The result contains the entry, names the instance that has the
/// key, or tells the caller to retry later.
/// </summary>
/// <remarks>
/// A local entry is found without a request. Otherwise the lookup spends at most 5 s asking the cluster which instance
/// has the key. The answer is correct only if the store has the same keys as its input records, and the input was
/// partitioned by murmur2, the default of the Milena and Java clients.
/// </remarks>
public static class StoreLookups
{
    private static readonly TimeSpan LocateTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Gets the value of a key in a table or a global table.</summary>
    /// <param name="store">The name of the table's store.</param>
    /// <exception cref="StreamsException">There is no such table, or it has other types.</exception>
    /// <exception cref="ClientException">The cluster refuses to describe the application's group or topics.</exception>
    public static Task<StoreResult<TValue>> LookupAsync<TKey, TValue>(
        this StreamsApplication application, string store, TKey key, CancellationToken cancellation = default) =>
        ReadOrLocateKeyAsync<TKey, IReadOnlyKeyValueStore<TKey, TValue>, TValue>(
            application,
            store,
            key,
            table => table.TryGet(key, out var value) ? new(StoreResultKind.Found, value) : null,
            cancellation);

    /// <summary>
    /// Gets the windows of a key that begin between two times, both included: their starts and values, the earliest
    /// first.
    /// </summary>
    /// <inheritdoc cref="LookupAsync"/>
    public static Task<StoreResult<IReadOnlyList<KeyValuePair<DateTimeOffset, TValue>>>> LookupWindowsAsync<TKey, TValue>(
        this StreamsApplication application, string store, TKey key, DateTimeOffset from, DateTimeOffset to,
        CancellationToken cancellation = default) =>
        ReadOrLocateKeyAsync(
            application,
            store,
            key,
            (IReadOnlyWindowStore<TKey, TValue> table) => CreateResultIfAny(table.Fetch(key, from, to)),
            cancellation);

    /// <summary>
    /// Gets the sessions of a key between two times, as <see cref="IReadOnlySessionStore{TKey, TValue}.Fetch"/> does.
    /// </summary>
    /// <inheritdoc cref="LookupAsync"/>
    public static Task<StoreResult<IReadOnlyList<KeyValuePair<Window, TValue>>>> LookupSessionsAsync<TKey, TValue>(
        this StreamsApplication application, string store, TKey key, DateTimeOffset from, DateTimeOffset to,
        CancellationToken cancellation = default) =>
        ReadOrLocateKeyAsync(
            application,
            store,
            key,
            (IReadOnlySessionStore<TKey, TValue> table) => CreateResultIfAny(table.Fetch(key, from, to)),
            cancellation);

    private static StoreResult<IReadOnlyList<T>>? CreateResultIfAny<T>(IEnumerable<T> entries)
    {
        var found = entries.ToList();
        return found.Count > 0 ? new(StoreResultKind.Found, found) : null;
    }

    /// <param name="read">Returns null if one partition's store lacks the key.</param>
    private static async Task<StoreResult<T>> ReadOrLocateKeyAsync<TKey, TStore, T>(
        StreamsApplication application,
        string name,
        TKey key,
        Func<TStore, StoreResult<T>?> read,
        CancellationToken cancellation)
        where TStore : class
    {
        application.CheckStoreExists(name);
        try
        {
            if (application.Setup.Topology.Stores[name].IsGlobal)
            {
                application.CheckStoreComplete(name, withCopies: false);
                var globalStore = application.GetLocalStores(name, withCopies: false).Single();
                return read(StoreQueries.CastStore<TStore>(globalStore)) ?? new(StoreResultKind.Absent);
            }

            var searched = application.GetTasksWithStore(name).ToList();
            foreach (var task in searched)
            {
                if (read(StoreQueries.CastStore<TStore>(task.Stores[name])) is { } found)
                {
                    return found;
                }
            }

            application.CheckStarted(name);
            using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            deadline.CancelAfter(LocateTimeout);
            var (partition, host, _) = await application.LocateAsync(
                name, key, keys: null, withCopies: false, deadline.Token);
            if (host is null)
            {
                return NotReady(
                    $"The application {application.ApplicationId} is rebalancing, and no instance has the key now.");
            }

            if (!host.IsHere)
            {
                return new(StoreResultKind.Elsewhere, Address: host.Address);
            }

            // A closed store appears empty. The key is really absent only if its task stayed open during the search.
            var stillOpen = searched.Intersect(application.GetTasksWithStore(name));
            if (stillOpen.Any(task => task.Id.Partition == partition))
            {
                return new(StoreResultKind.Absent);
            }

            return NotReady(
                $"The application {application.ApplicationId} still fetches partition {partition} of the state store '{name}'.");
        }
        catch (StateNotReadyException e)
        {
            return NotReady(e.Message);
        }
        catch (ClientException e) when (e.IsRetriable)
        {
            return NotReady($"The cluster does not tell which instance has the key: {e.Message}");
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return NotReady(
                $"The cluster has not reported within {LocateTimeout.TotalSeconds} s which instance has the key.");
        }

        static StoreResult<T> NotReady(string reason) => new(StoreResultKind.NotReady, Reason: reason);
    }
}
