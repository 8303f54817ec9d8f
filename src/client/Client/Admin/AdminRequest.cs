using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client;

/// <summary>One try: some of a call's entities, and the broker that is asked about them.</summary>
internal sealed class AdminRequest<TKey, TValue>(
    OpenKeys<TKey, TValue> open, IReadOnlyList<TKey> keys, int broker, IBrokerConnection connection, TimeSpan timeout, CancellationToken cancellation)
    where TKey : notnull
{
    public IReadOnlyList<TKey> Keys { get; } = keys;

    public int Broker { get; } = broker;

    /// <summary>How long the broker may take: a little less than this client waits, so that it can say so itself.</summary>
    public int TimeoutMs { get; } = (int)(timeout.TotalMilliseconds * 0.9);

    /// <summary>Whether a request has gone out, which may have its effect whatever follows.</summary>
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

    public async Task<T> AskAsync<T>(ApiKey key, IRequestMessage request)
        where T : IResponseMessage
    {
        // Throws before anything is sent where the broker does not serve it.
        connection.VersionOf(key);
        WasSent = true;
        // The answer is not disposed: byte fields of it may be part of a result.
        return (await connection.AskAsync<T>(key, request, timeout, cancellation).ConfigureAwait(false)).Message;
    }

    /// <summary>Takes the answer for one entity.</summary>
    /// <param name="value">Of no account with an error.</param>
    public void Settle(TKey key, ErrorCode code, string? message, TValue value)
    {
        if (code == ErrorCode.None)
        {
            open.Done(key, value);
        }
        else
        {
            open.Refuse(key, code, message);
        }
    }

    /// <summary>Takes an error that is about all that was asked for.</summary>
    /// <returns>Whether there is none.</returns>
    public bool Accepts(ErrorCode code, string? message = null)
    {
        if (code != ErrorCode.None)
        {
            foreach (var key in Keys)
            {
                open.Refuse(key, code, message);
            }
        }

        return code == ErrorCode.None;
    }
}
