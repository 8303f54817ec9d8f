namespace Milena.Security.Tokens;

/// <summary>The keys of an issuer. They are reloaded periodically, and when a token names an unknown key.</summary>
/// <remarks>
/// Tokens with made-up key ids cause at most one request to the issuer per pause. Loaded keys stay valid while the
/// issuer is unreachable.
/// </remarks>
/// <param name="read">Fetches the set of keys as text.</param>
/// <param name="failed">Receives the error when the keys cannot be read, for logging.</param>
/// <param name="refresh">
/// The interval at which the keys are reloaded (<c>sasl.oauthbearer.jwks.endpoint.refresh.ms</c>).
/// </param>
/// <param name="pause">
/// The minimum time between two reads (<c>sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms</c>).
/// </param>
public sealed class JsonWebKeys(
    Func<CancellationToken, Task<string>> read,
    Action<Exception> failed,
    TimeSpan refresh,
    TimeSpan pause,
    TimeProvider time)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private volatile IReadOnlyList<SigningKey> _keys = [];
    private Task<bool> _reloadTask = Task.FromResult(true);
    private long? _readAt;

    /// <param name="id">The token's key id; null if it has none, so that every key is a candidate.</param>
    /// <returns>The keys that may have signed a token, or why there are none.</returns>
    internal async ValueTask<(IReadOnlyList<SigningKey> Keys, string? Wrong)> FindAsync(
        string? id, CancellationToken cancellation)
    {
        var cachedKeys = FindCandidateKeys(id);
        var age = Age;
        if (cachedKeys.Count > 0 && age < refresh)
        {
            return (cachedKeys, null);
        }

        var reload = ReloadIfDueAsync(age);
        if (cachedKeys.Count > 0)
        {
            // Use the cached keys while the reload runs in the background.
            return (cachedKeys, null);
        }

        bool isReloaded;
        try
        {
            isReloaded = await reload.WaitAsync(Timeout, time, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            isReloaded = false;
        }

        var keys = FindCandidateKeys(id);
        if (keys.Count > 0)
        {
            return (keys, null);
        }

        if (!isReloaded)
        {
            return ([], "the keys of the issuer cannot be read");
        }

        return ([], "the token is signed by a key that its issuer does not have");
    }

    private TimeSpan Age
    {
        get
        {
            lock (_gate)
            {
                return _readAt is { } readAt ? time.GetElapsedTime(readAt) : TimeSpan.MaxValue;
            }
        }
    }

    private List<SigningKey> FindCandidateKeys(string? id) =>
        [.. _keys.Where(key => id is null || key.Id is null || key.Id == id)];

    /// <returns>Completes with whether the keys could be read.</returns>
    private Task<bool> ReloadIfDueAsync(TimeSpan age)
    {
        lock (_gate)
        {
            if (_reloadTask.IsCompleted && age >= pause)
            {
                _readAt = time.GetTimestamp();
                _reloadTask = TryLoadKeysAsync();
            }

            return _reloadTask;
        }
    }

    private async Task<bool> TryLoadKeysAsync()
    {
        try
        {
            _keys = SigningKey.ReadSet(await read(CancellationToken.None).ConfigureAwait(false));
            return true;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            failed(e);
            return false;
        }
    }
}
