namespace Milena.Security.Tokens;

/// <summary>The keys of an issuer, read again from time to time, and when a token names one that is not known yet.</summary>
/// <remarks>Tokens of made-up keys cost no more than one look at the issuer in each pause. Keys that were read stay in force while the issuer cannot be reached.</remarks>
/// <param name="read">Fetches the set of keys as text.</param>
/// <param name="failed">Told why the keys could not be read, for the log.</param>
/// <param name="refresh">After so long the keys are read again (<c>sasl.oauthbearer.jwks.endpoint.refresh.ms</c>).</param>
/// <param name="pause">The least time between two looks (<c>sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms</c>).</param>
public sealed class JsonWebKeys(Func<CancellationToken, Task<string>> read, Action<Exception> failed, TimeSpan refresh, TimeSpan pause, TimeProvider time)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private volatile IReadOnlyList<JsonWebKey> _keys = [];
    private Task<bool> _reading = Task.FromResult(true);
    private DateTimeOffset _readAt = DateTimeOffset.MinValue;

    /// <param name="id">Null for a token that names none: every key may be the one.</param>
    /// <returns>The keys that may have signed a token, or why there are none.</returns>
    public async ValueTask<(IReadOnlyList<JsonWebKey> Keys, string? Wrong)> FindAsync(string? id, CancellationToken cancellation)
    {
        var known = Matching(id);
        var age = time.GetUtcNow() - ReadAt;
        if (known.Count > 0 && age < refresh)
        {
            return (known, null);
        }

        var reading = ReadAgain(age);
        if (known.Count > 0)
        {
            // The old keys are good enough until the new ones are there.
            return (known, null);
        }

        bool isRead;
        try
        {
            isRead = await reading.WaitAsync(Patience, time, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            isRead = false;
        }

        return Matching(id) is { Count: > 0 } found ? (found, null) : ([], isRead ? "the token is signed by a key that its issuer does not have" : "the keys of the issuer cannot be read");
    }

    private DateTimeOffset ReadAt
    {
        get
        {
            lock (_gate)
            {
                return _readAt;
            }
        }
    }

    private List<JsonWebKey> Matching(string? id) => [.. _keys.Where(key => id is null || key.Id is null || key.Id == id)];

    /// <returns>Completes with whether the keys could be read.</returns>
    private Task<bool> ReadAgain(TimeSpan age)
    {
        lock (_gate)
        {
            if (_reading.IsCompleted && age >= pause)
            {
                _readAt = time.GetUtcNow();
                _reading = ReadAsync();
            }

            return _reading;
        }
    }

    private async Task<bool> ReadAsync()
    {
        try
        {
            _keys = JsonWebKey.ReadSet(await read(CancellationToken.None).ConfigureAwait(false));
            return true;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            failed(e);
            return false;
        }
    }
}
