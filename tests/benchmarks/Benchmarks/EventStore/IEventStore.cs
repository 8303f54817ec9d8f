namespace Milena.Benchmarks.EventStore;

/// <summary>One topic or table of events, which is empty at first.</summary>
internal interface IEventStore : IAsyncDisposable
{
    string Name { get; }

    /// <summary>The CPU time that the server has used so far.</summary>
    TimeSpan ServerCpu { get; }

    /// <param name="writer">The zero-based writer index. Each writer has at most one append in flight.</param>
    /// <param name="expectedVersion">-1 for a new key.</param>
    /// <returns>The key's new version, or null for a conflict.</returns>
    ValueTask<long?> AppendAsync(int writer, string key, long expectedVersion, byte[] data);

    /// <summary>Fills the store in bulk.</summary>
    /// <param name="longKeys">The number of keys with several events. These keys have the lowest key numbers.</param>
    Task LoadAsync(IEnumerable<EventId> events, int longKeys);

    /// <summary>All events of a key, in their order.</summary>
    Task<List<byte[]>> ReadAsync(string key);

    Task<long> CountAsync();
}
