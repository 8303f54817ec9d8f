using Microsoft.Extensions.Logging;

namespace Milena.Tier;

/// <summary>
/// An in-memory cache of recent reads from the store. Missing entries are read in the background, so that no reader
/// blocks on the store.
/// </summary>
/// <remarks>Safe for several threads.</remarks>
/// <param name="capacity">In bytes.</param>
public sealed class TierCache(long capacity, TimeProvider time, ILogger logger) : IDisposable
{
    private const int MaxConcurrentReads = 16;

    /// <summary>How many keys are remembered as having a logged failure. The set is cleared at this size.</summary>
    private const int MaxLoggedFailures = 1000;

    /// <summary>After an error, the same key is not read again before this pause has passed.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, LinkedListNode<Entry>> _entries = [];
    private readonly LinkedList<Entry> _entriesByRecentUse = new();
    private readonly Dictionary<string, Task> _pendingReads = [];
    private readonly HashSet<string> _keysWithLoggedFailure = [];
    private readonly SemaphoreSlim _readSlots = new(MaxConcurrentReads);
    private readonly CancellationTokenSource _stopped = new();
    private long _size;

    private sealed record Entry(string Key, object Value, long Size);

    /// <summary>Cancelled when the cache is disposed.</summary>
    public CancellationToken Stopped => _stopped.Token;

    /// <summary>
    /// Returns the cached value. If it is missing, starts a background read, unless one is already running.
    /// </summary>
    /// <param name="read">Returns the value and its size in memory.</param>
    /// <param name="done">Called with true when the value is cached, or with false after an error.</param>
    /// <returns>Null if the value is not cached yet.</returns>
    public T? Find<T>(string key, Func<CancellationToken, Task<(T Value, long Size)>> read, Action<bool> done)
        where T : class
    {
        lock (_gate)
        {
            if (_entries.TryGetValue(key, out var node))
            {
                _entriesByRecentUse.Remove(node);
                _entriesByRecentUse.AddFirst(node);
                return (T)node.Value.Value;
            }

            if (!_stopped.IsCancellationRequested && !_pendingReads.ContainsKey(key))
            {
                _pendingReads[key] = Task.Run(() => ReadIntoCacheAsync(key, read, done));
            }

            return null;
        }
    }

    /// <summary>Whether the value is cached or being read. Starts no read.</summary>
    public bool IsCachedOrLoading(string key)
    {
        lock (_gate)
        {
            return _entries.ContainsKey(key) || _pendingReads.ContainsKey(key);
        }
    }

    /// <summary>Cancels the running reads.</summary>
    public void Dispose() => _stopped.Cancel();

    private async Task ReadIntoCacheAsync<T>(
        string key, Func<CancellationToken, Task<(T Value, long Size)>> read, Action<bool> done)
        where T : class
    {
        try
        {
            await _readSlots.WaitAsync(_stopped.Token).ConfigureAwait(false);
            try
            {
                var (value, size) = await read(_stopped.Token).ConfigureAwait(false);
                AddAndEvict(new Entry(key, value, size));
            }
            finally
            {
                _readSlots.Release();
            }

            done(true);
        }
        catch (Exception) when (_stopped.IsCancellationRequested)
        {
            // The node is stopping, and so are all waiting readers.
        }
        catch (Exception e)
        {
            // A store can fail with any exception. The readers will request the value again.
            if (e is not TierStoreException && TryMarkFailureLogged(key))
            {
                TierEvents.NotRead(logger, key, e);
            }

            done(false);
            await Task.Delay(RetryDelay, time, _stopped.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (_gate)
            {
                _pendingReads.Remove(key);
            }
        }
    }

    /// <summary>
    /// Whether this key's failure is not logged yet. A damaged object is requested every second, and should be logged
    /// only once.
    /// </summary>
    private bool TryMarkFailureLogged(string key)
    {
        lock (_gate)
        {
            if (_keysWithLoggedFailure.Count == MaxLoggedFailures)
            {
                _keysWithLoggedFailure.Clear();
            }

            return _keysWithLoggedFailure.Add(key);
        }
    }

    private void AddAndEvict(Entry entry)
    {
        lock (_gate)
        {
            _pendingReads.Remove(entry.Key);
            _keysWithLoggedFailure.Remove(entry.Key);
            _entries[entry.Key] = _entriesByRecentUse.AddFirst(entry);
            _size += entry.Size;
            // Always keep the newest entry, however large, because its reader is about to use it.
            while (_size > capacity && _entriesByRecentUse.Count > 1)
            {
                var oldest = _entriesByRecentUse.Last!.Value;
                _entriesByRecentUse.RemoveLast();
                _entries.Remove(oldest.Key);
                _size -= oldest.Size;
            }
        }
    }
}
