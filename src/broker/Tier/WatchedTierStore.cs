using Microsoft.Extensions.Logging;

namespace Milena.Tier;

/// <summary>
/// Wraps a store: gives every request a timeout, and logs one line when the store fails and one when it works again,
/// however many partitions use it.
/// </summary>
/// <remarks>
/// Errors of the store are thrown as <see cref="TierStoreException"/>. Reading a missing object throws
/// <see cref="FileNotFoundException"/>, and does not count as an error of the store.
/// </remarks>
/// <param name="failed">
/// Called after each error. <see cref="CheckAsync"/> should then be called soon, and repeatedly until the store works.
/// </param>
/// <param name="timeout">The timeout of a request, of each piece of an upload, and of each page of a list.</param>
public sealed class WatchedTierStore(
    ITierStore store, Action failed, TimeSpan timeout, TimeProvider time, ILogger logger) : ITierStore
{
    /// <summary>A prefix without objects, which is listed to check the store.</summary>
    private const string HealthCheckPrefix = "milena-check/";

    /// <summary>A failure is forgotten after this time, if that kind of request is not repeated.</summary>
    private static readonly TimeSpan FailureRetention = TimeSpan.FromMinutes(1);

    /// <summary>Limits the warnings, because a store that fails every other request would fill the log.</summary>
    private static readonly TimeSpan MinWarningInterval = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();

    /// <summary>
    /// For each kind of request whose last attempt failed, the time of that failure. Kinds are tracked separately,
    /// because some credentials allow reads but not writes.
    /// </summary>
    private readonly Dictionary<Request, long> _failures = [];
    private long? _warnedAt;

    /// <summary>Whether the current failure has been logged.</summary>
    private bool _isReported;
    private volatile string? _failure;

    private enum Request
    {
        Check,
        List,
        Read,
        Write,
        Delete,
    }

    /// <summary>Why the store cannot be used; null while it works.</summary>
    public string? Failure => _failure;

    /// <summary>Whether the store is unreachable, according to the last <see cref="CheckAsync"/>.</summary>
    public bool IsUnreachable
    {
        get
        {
            if (_failure is null)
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
        PacedStream? pacedContent = null;
        await RunRequestAsync(Request.Write, UploadAsync, HasContentFailed, cancellation).ConfigureAwait(false);

        async Task<bool> UploadAsync(CancellationTokenSource deadline)
        {
            pacedContent = new PacedStream(content, () => deadline.CancelAfter(timeout));
            await store.PutAsync(name, pacedContent, deadline.Token).ConfigureAwait(false);
            return true;
        }

        bool HasContentFailed() => pacedContent is { HasFailed: true };
    }

    public Task<int> ReadAsync(string name, long position, Memory<byte> destination, CancellationToken cancellation) =>
        RunRequestAsync(
            Request.Read,
            deadline => store.ReadAsync(name, position, destination, deadline.Token),
            hasContentFailed: null,
            cancellation);

    public Task<IReadOnlyList<StoredObject>> ListAsync(string prefix, CancellationToken cancellation) =>
        ListAsync(prefix, () => { }, cancellation);

    public Task<IReadOnlyList<StoredObject>> ListAsync(string prefix, Action responded, CancellationToken cancellation)
    {
        return RunRequestAsync(Request.List, ListPagesAsync, hasContentFailed: null, cancellation);

        Task<IReadOnlyList<StoredObject>> ListPagesAsync(CancellationTokenSource deadline) =>
            store.ListAsync(prefix, () => OnPageReceived(deadline), deadline.Token);

        void OnPageReceived(CancellationTokenSource deadline)
        {
            deadline.CancelAfter(timeout);
            responded();
        }
    }

    public async Task DeleteAsync(string name, CancellationToken cancellation)
    {
        await RunRequestAsync(Request.Delete, DeleteObjectAsync, hasContentFailed: null, cancellation)
            .ConfigureAwait(false);

        async Task<bool> DeleteObjectAsync(CancellationTokenSource deadline)
        {
            await store.DeleteAsync(name, deadline.Token).ConfigureAwait(false);
            return true;
        }
    }

    /// <summary>Checks whether the store works, and logs its recovery.</summary>
    /// <exception cref="TierStoreException">The store does not work.</exception>
    public async Task CheckAsync(CancellationToken cancellation)
    {
        // A successful check clears no other kind of failure, because a store may respond to this request and fail all
        // others.
        await RunRequestAsync(
            Request.Check,
            deadline => store.ListAsync(HealthCheckPrefix, deadline.Token),
            hasContentFailed: null,
            cancellation)
            .ConfigureAwait(false);
        lock (_gate)
        {
            var expiredFailures = _failures.Where(failure => time.GetElapsedTime(failure.Value) > FailureRetention)
                .ToList();
            foreach (var (request, _) in expiredFailures)
            {
                _failures.Remove(request);
            }

            if (_failure is not null && _failures.Count == 0)
            {
                _failure = null;
                if (_isReported)
                {
                    _isReported = false;
                    TierEvents.StoreWorks(logger);
                }
            }
        }
    }

    public void Dispose() => store.Dispose();

    /// <param name="hasContentFailed">For an upload: whether its content caused the error, and not the store.</param>
    private async Task<T> RunRequestAsync<T>(
        Request request,
        Func<CancellationTokenSource, Task<T>> send,
        Func<bool>? hasContentFailed,
        CancellationToken cancellation)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        // File operations can hang in the operating system, which ignores cancellation. So report the timeout now,
        // although the request continues.
        await using var timeoutRegistration = deadline.Token.Register(() =>
        {
            if (!cancellation.IsCancellationRequested)
            {
                RecordFailure(request, DescribeTimeout());
            }
        }).ConfigureAwait(false);
        deadline.CancelAfter(timeout);
        try
        {
            var result = await send(deadline).ConfigureAwait(false);
            RecordSuccess(request);
            return result;
        }
        catch (FileNotFoundException) when (request == Request.Read)
        {
            RecordSuccess(request);
            throw;
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested && IsErrorOfStore())
        {
            var reason = deadline.IsCancellationRequested ? DescribeTimeout() : e.Message.TrimEnd('.');
            RecordFailure(request, reason);
            throw new TierStoreException(reason, e);
        }

        bool IsErrorOfStore() => hasContentFailed is null || !hasContentFailed();
    }

    private string DescribeTimeout() => $"it has not responded within {timeout.TotalSeconds} s";

    private void RecordSuccess(Request request)
    {
        if (_failure is not null)
        {
            lock (_gate)
            {
                _failures.Remove(request);
            }
        }
    }

    private bool CanWarnAgain() => _warnedAt is null || time.GetElapsedTime(_warnedAt.Value) > MinWarningInterval;

    private void RecordFailure(Request request, string reason)
    {
        lock (_gate)
        {
            _failures[request] = time.GetTimestamp();
            if (!_isReported && CanWarnAgain())
            {
                _warnedAt = time.GetTimestamp();
                _isReported = true;
                TierEvents.StoreFails(logger, reason);
            }

            _failure = reason;
        }

        failed();
    }
}
