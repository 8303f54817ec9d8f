using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client;

/// <summary>One attempt of a call: a broker, and the entities that are requested from it.</summary>
internal sealed class AdminRequest<TKey, TValue>(
    PendingKeys<TKey, TValue> pending,
    IReadOnlyList<TKey> keys,
    int broker,
    IBrokerConnection connection,
    TimeSpan timeout,
    CancellationToken cancellation)
    where TKey : notnull
{
    public IReadOnlyList<TKey> Keys { get; } = keys;

    public int Broker { get; } = broker;

    /// <summary>
    /// The timeout sent to the broker. It is slightly shorter than the client's own, so that the broker can report the
    /// timeout.
    /// </summary>
    public int TimeoutMs { get; } = (int)(timeout.TotalMilliseconds * 0.9);

    /// <summary>Whether a request was sent. It may then take effect even if no response arrives.</summary>
    public bool WasSent { get; private set; }

    /// <summary>The version in which requests to this broker are written, -1 where it does not serve the API.</summary>
    public short VersionOf(ApiKey key)
    {
        try
        {
            return connection.VersionOf(key);
        }
        catch (NotSupportedException)
        {
            return -1;
        }
    }

    public async Task<T> RequestAsync<T>(IRequestMessage<T> request)
        where T : IResponseMessage
    {
        var key = (ApiKey)ApiCatalog.KeyOf(request);
        // Throws before anything is sent if the broker does not support the API.
        connection.VersionOf(key);
        WasSent = true;
        // Do not dispose the response, because a result may still refer to its byte buffers.
        return (await connection.AskAsync<T>(key, request, timeout, cancellation).ConfigureAwait(false)).Message;
    }

    /// <summary>Runs requests that change nothing, and that callers outside an admin call make too.</summary>
    public Task<T> ReadAsync<T>(Func<IBrokerConnection, TimeSpan, CancellationToken, Task<T>> read) =>
        read(connection, timeout, cancellation);

    /// <summary>Records the result for one entity.</summary>
    /// <param name="value">Ignored if there is an error.</param>
    public void SetResult(TKey key, ErrorCode code, string? message, TValue value)
    {
        if (code == ErrorCode.None)
        {
            pending.SetResult(key, value);
        }
        else
        {
            pending.Reject(key, code, message);
        }
    }

    /// <summary>Applies a top-level error of the response to all requested entities.</summary>
    /// <returns>True if there is no error.</returns>
    public bool CheckTopLevelSuccess(ErrorCode code, string? message = null)
    {
        if (code == ErrorCode.None)
        {
            return true;
        }

        foreach (var key in Keys)
        {
            pending.Reject(key, code, message);
        }

        return false;
    }
}
