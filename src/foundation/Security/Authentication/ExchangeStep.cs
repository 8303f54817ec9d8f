namespace Milena.Security.Authentication;

/// <summary>What follows from one message of a client that logs in.</summary>
public abstract record ExchangeStep
{
    private ExchangeStep()
    {
    }

    /// <summary>The client has to answer these bytes.</summary>
    public sealed record Challenge(ReadOnlyMemory<byte> Bytes) : ExchangeStep;

    /// <summary>The client is known.</summary>
    /// <param name="Bytes">The last bytes for the client; empty for most mechanisms.</param>
    /// <param name="ValidUntil">When the proof expires, as that of a token does; null for one that does not. The client has to log in again before.</param>
    public sealed record Accepted(Principal Principal, ReadOnlyMemory<byte> Bytes = default, DateTimeOffset? ValidUntil = null) : ExchangeStep
    {
        /// <summary>From where the principal asks, when a broker has logged in for it; null for the address of the connection.</summary>
        public string? Host { get; init; }
    }

    /// <summary>The login has failed, and the connection ends.</summary>
    /// <param name="Reason">For the log of the node: names the user and the cause, and never a secret.</param>
    /// <param name="Answer">For the client: the same for a wrong password as for a user that does not exist.</param>
    public sealed record Refused(string Reason, string Answer) : ExchangeStep
    {
        /// <summary>Last bytes that the mechanism itself defines for a failure. Kafka's protocol sends <see cref="Answer"/> instead of them.</summary>
        public ReadOnlyMemory<byte> Bytes { get; init; }
    }
}
