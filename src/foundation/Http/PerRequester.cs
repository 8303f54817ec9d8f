using Milena.Security;

namespace Milena.Http;

/// <summary>
/// Caches an object for each user and client address, such as a client with that user's rights. It is kept while
/// requests use it, and a few minutes longer.
/// </summary>
/// <param name="create">Must be quick and must not call this object, because it runs under a lock.</param>
public sealed class PerRequester<T>(Func<Requester, T> create, TimeProvider time) : IAsyncDisposable
    where T : class, IAsyncDisposable
{
    private static readonly TimeSpan MaxIdle = TimeSpan.FromMinutes(5);

    /// <summary>
    /// A shorter idle time when there are many entries: one account may be used from thousands of addresses, and each
    /// entry has connections to all brokers.
    /// </summary>
    private static readonly TimeSpan MaxIdleAmongMany = TimeSpan.FromSeconds(5);

    private const int ManyEntries = 100;

    private readonly Lock _gate = new();
    private readonly Dictionary<Requester, CacheEntry> _entries = [];
    private bool _isDisposed;

    /// <returns>A share that the caller disposes when it is no longer needed.</returns>
    /// <exception cref="ObjectDisposedException">The service is stopping.</exception>
    public Share Rent(Requester requester)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (!_entries.TryGetValue(requester, out var entry))
            {
                entry = new CacheEntry(create(requester));
                _entries[requester] = entry;
            }

            entry.ReferenceCount++;
            entry.Expiry?.Dispose();
            entry.Expiry = null;
            return new Share(this, requester, entry);
        }
    }

    /// <summary>Disposes all cached objects, including those in use.</summary>
    public async ValueTask DisposeAsync()
    {
        List<CacheEntry> entries;
        lock (_gate)
        {
            _isDisposed = true;
            entries = [.. _entries.Values];
            _entries.Clear();
            entries.ForEach(entry => entry.Expiry?.Dispose());
        }

        foreach (var entry in entries)
        {
            await entry.Value.DisposeAsync();
        }
    }

    private void ReleaseEntry(Requester requester, CacheEntry entry)
    {
        lock (_gate)
        {
            entry.ReferenceCount--;
            if (entry.ReferenceCount == 0 && !_isDisposed)
            {
                var maxIdle = _entries.Count > ManyEntries ? MaxIdleAmongMany : MaxIdle;
                entry.Expiry = time.CreateTimer(
                    _ => EvictIfIdle(requester, entry), null, maxIdle, Timeout.InfiniteTimeSpan);
            }
        }
    }

    private void EvictIfIdle(Requester requester, CacheEntry entry)
    {
        lock (_gate)
        {
            // The object may have been rented again just as the timer fired.
            if (entry.ReferenceCount > 0 || entry.Expiry is null || _isDisposed)
            {
                return;
            }

            entry.Expiry.Dispose();
            _entries.Remove(requester);
        }

        _ = Task.Run(async () => await entry.Value.DisposeAsync());
    }

    /// <summary>A lease on a cached object, which is not evicted until the lease is disposed.</summary>
    public sealed class Share : IDisposable
    {
        private readonly PerRequester<T> _owner;
        private readonly Requester _requester;
        private readonly CacheEntry _entry;
        private bool _isReturned;

        internal Share(PerRequester<T> owner, Requester requester, CacheEntry entry)
        {
            _owner = owner;
            _requester = requester;
            _entry = entry;
        }

        public T Value => _entry.Value;

        public void Dispose()
        {
            if (!Interlocked.Exchange(ref _isReturned, true))
            {
                _owner.ReleaseEntry(_requester, _entry);
            }
        }
    }

    internal sealed class CacheEntry(T value)
    {
        public T Value => value;

        public int ReferenceCount { get; set; }

        /// <summary>The timer that evicts the idle entry; null while the entry is in use.</summary>
        public ITimer? Expiry { get; set; }
    }
}
