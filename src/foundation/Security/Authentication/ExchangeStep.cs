namespace Milena.Security.Authentication;

/// <summary>The result of one message of a SASL exchange.</summary>
public closed record ExchangeStep
{
    /// <summary>Sets <see cref="Accepted.Credential"/>. Other steps stay as they are.</summary>
    internal ExchangeStep AttachCredential(SessionCredential credential) =>
        this is Accepted accepted ? accepted with { Credential = credential } : this;

    /// <summary>The client has to respond to these bytes.</summary>
    public sealed record Challenge(ReadOnlyMemory<byte> Bytes) : ExchangeStep;

    /// <summary>The client is authenticated.</summary>
    /// <param name="Bytes">The last bytes for the client; empty for most mechanisms.</param>
    /// <param name="ValidUntil">
    /// When the login expires, as it does with a token; null for never. The client must log in again before then.
    /// </param>
    public sealed record Accepted(
        Principal Principal, ReadOnlyMemory<byte> Bytes = default, DateTimeOffset? ValidUntil = null) : ExchangeStep
    {
        /// <summary>
        /// The principal's address if a broker logged in on its behalf; null for the address of the connection.
        /// </summary>
        public string? Host { get; init; }

        /// <summary>Whether the client has shown a delegation token of the principal.</summary>
        public bool IsDelegated { get; init; }

        /// <summary>The session ends with this credential, and at the latest at <see cref="ValidUntil"/>.</summary>
        public SessionCredential Credential { get; init; } = SessionCredential.Permanent;
    }

    /// <summary>The login has failed, and the connection ends.</summary>
    /// <param name="Reason">For the log of the node: names the user and the cause, and never a secret.</param>
    /// <param name="Response">For the client: the same for a wrong password as for a user that does not exist.</param>
    public sealed record Rejected(string Reason, string Response) : ExchangeStep
    {
        /// <summary>
        /// The mechanism's own failure message. Kafka's protocol sends <see cref="Response"/> instead.
        /// </summary>
        public ReadOnlyMemory<byte> Bytes { get; init; }
    }
}
