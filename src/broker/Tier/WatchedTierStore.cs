using Microsoft.Extensions.Logging;

namespace Milena.Tier;

/// <summary>A store of which one line in the log says that it fails, and another that it works again, however many partitions ask it. No request takes for ever.</summary>
/// <remarks>Errors of the store are <see cref="TierStoreException"/>; an object that is missing when it is read is <see cref="FileNotFoundException"/>, and none.</remarks>
/// <param name="failed">Called after each error: <see cref="CheckAsync"/> is to follow soon, and again until the store works.</param>
/// <param name="patience">For a request, for each piece of an object that is written, and for each page of a list.</param>
public sealed class WatchedTierStore(ITierStore store, Action failed, TimeSpan patience, TimeProvider time, ILogger logger) : ITierStore
{
    /// <summary>Has no objects.</summary>
    private const string Nothing = "milena-check/";

    /// <summary>After this time, an error counts no more if the same is not asked for again.</summary>
    private static readonly TimeSpan Memory = TimeSpan.FromMinutes(1);

    /// <summary>A store that answers every other request would fill the log.</summary>
    private static readonly TimeSpan BetweenWarnings = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();

    /// <summary>When each kind of request failed, if its last one did. Some credentials may read and not write.</summary>
    private readonly Dictionary<Request, long> _failures = [];
    private long? _warnedAt;

    /// <summary>Whether the log tells of the present trouble.</summary>
    private bool _isTold;
    private volatile string? _trouble;

    private enum Request
    {
        Check,
        List,
        Read,
        Write,
        Delete,
    }

    /// <summary>Why the store cannot be used; null while it works.</summary>
    public string? Trouble => _trouble;

    /// <summary>Whether nothing can be had from the store now, as far as the last <see cref="CheckAsync"/> knows.</summary>
    public bool IsAway
    {
        get
        {
            if (_trouble is null)
            {
                return false;
            }

            lock (_gate)
            {
                return _failures.ContainsKey(Request.Check);
            }
        }
    }

    public async Task PutAsync(string name, Stream content, CancellationToken cancellation)
    {
        PacedStream? paced = null;
        await AskAsync(
            Request.Write,
            async limit =>
            {
                paced = new PacedStream(content, () => limit.CancelAfter(patience));
                await store.PutAsync(name, paced, limit.Token).ConfigureAwait(false);
                return true;
            },
            () => paced?.HasFailed != true,
            cancellation).ConfigureAwait(false);
    }

    public Task<int> ReadAsync(string name, long position, Memory<byte> destination, CancellationToken cancellation) =>
        AskAsync(Request.Read, limit => store.ReadAsync(name, position, destination, limit.Token), () => true, cancellation);

    public Task<IReadOnlyList<StoredObject>> ListAsync(string prefix, CancellationToken cancellation) =>
        ListAsync(prefix, () => { }, cancellation);

    public Task<IReadOnlyList<StoredObject>> ListAsync(string prefix, Action answered, CancellationToken cancellation) => AskAsync(
        Request.List,
        limit => store.ListAsync(
            prefix,
            () =>
            {
                limit.CancelAfter(patience);
                answered();
            },
            limit.Token),
        () => true,
        cancellation);

    public async Task DeleteAsync(string name, CancellationToken cancellation) => await AskAsync(
        Request.Delete,
        async limit =>
        {
            await store.DeleteAsync(name, limit.Token).ConfigureAwait(false);
            return true;
        },
        () => true,
        cancellation).ConfigureAwait(false);

    /// <summary>Finds out whether the store works, and says so if it did not before.</summary>
    /// <exception cref="TierStoreException">It does not.</exception>
    public async Task CheckAsync(CancellationToken cancellation)
    {
        // It mends no other failure: a store may answer this and nothing else.
        await AskAsync(Request.Check, limit => store.ListAsync(Nothing, limit.Token), () => true, cancellation).ConfigureAwait(false);
        lock (_gate)
        {
            foreach (var (request, _) in _failures.Where(one => time.GetElapsedTime(one.Value) > Memory).ToList())
            {
                _failures.Remove(request);
            }

            if (_trouble is not null && _failures.Count == 0)
            {
                _trouble = null;
                if (_isTold)
                {
                    _isTold = false;
                    TierEvents.StoreWorks(logger);
                }
            }
        }
    }

    public void Dispose() => store.Dispose();

    /// <param name="isOfStore">Whether an error is one of the store.</param>
    private async Task<T> AskAsync<T>(Request request, Func<CancellationTokenSource, Task<T>> ask, Func<bool> isOfStore, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        // A folder can hang within the operating system, which knows no token: that is told now, though the request goes on.
        await using var late = limit.Token.Register(() =>
        {
            if (!cancellation.IsCancellationRequested)
            {
                Failed(request, TooLate());
            }
        }).ConfigureAwait(false);
        limit.CancelAfter(patience);
        try
        {
            var answer = await ask(limit).ConfigureAwait(false);
            Worked(request);
            return answer;
        }
        catch (FileNotFoundException) when (request == Request.Read)
        {
            Worked(request);
            throw;
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested && isOfStore())
        {
            var reason = limit.IsCancellationRequested ? TooLate() : e.Message.TrimEnd('.');
            Failed(request, reason);
            throw new TierStoreException(reason, e);
        }
    }

    private string TooLate() => $"it has not answered within {patience.TotalSeconds} s";

    private void Worked(Request request)
    {
        if (_trouble is not null)
        {
            lock (_gate)
            {
                _failures.Remove(request);
            }
        }
    }

    private void Failed(Request request, string reason)
    {
        lock (_gate)
        {
            _failures[request] = time.GetTimestamp();
            if (!_isTold && (_warnedAt is not { } warnedAt || time.GetElapsedTime(warnedAt) > BetweenWarnings))
            {
                (_warnedAt, _isTold) = (time.GetTimestamp(), true);
                TierEvents.StoreFails(logger, reason);
            }

            _trouble = reason;
        }

        failed();
    }
}
