namespace Milena.Security.Authentication;

/// <summary>A SASL mechanism. Many connections use one instance at the same time.</summary>
public interface IMechanism
{
    /// <summary>The name that SaslHandshake offers and clients ask for, such as <c>SCRAM-SHA-256</c>.</summary>
    string Name { get; }

    /// <summary>Begins the exchange of one login. A connection that authenticates again begins another one.</summary>
    IExchange Begin(ClientOrigin origin);
}

/// <summary>Where a client that logs in comes from.</summary>
/// <param name="Listener">The name of the listener that it reached.</param>
/// <param name="Host">Its address without the port.</param>
public readonly record struct ClientOrigin(string Listener, string Host);

/// <summary>
/// The state of one SASL login. It processes the client's messages until the login succeeds or fails. Not thread-safe.
/// </summary>
public interface IExchange
{
    /// <summary>Takes one message of the client.</summary>
    /// <remarks>
    /// Never throws for bad input: the result is always an <see cref="ExchangeStep"/>. Most steps complete at once; a
    /// token check may wait for the issuer's keys. A message after the last step is refused.
    /// </remarks>
    /// <param name="message">Read before the returned task completes, and not kept.</param>
    /// <param name="cancellation">Fires when the client is gone.</param>
    ValueTask<ExchangeStep> NextAsync(ReadOnlyMemory<byte> message, CancellationToken cancellation);
}
