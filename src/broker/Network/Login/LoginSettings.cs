using Milena.Security.Authentication;

namespace Milena.Network;

/// <summary>How clients of a listener with SASL log in. Names in parentheses are those of Kafka's settings.</summary>
/// <param name="Mechanisms">What clients may choose from (<c>sasl.enabled.mechanisms</c>).</param>
public sealed record LoginSettings(IReadOnlyList<OfferedMechanism> Mechanisms)
{
    /// <summary>
    /// The delay before a failed login gets its response (<c>connection.failed.authentication.delay.ms</c>).
    /// </summary>
    public TimeSpan FailureDelay { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The largest request before the login, in bytes (<c>sasl.server.max.receive.size</c>).</summary>
    public int MaxRequestBytes { get; init; } = 512 * 1024;
}

/// <param name="MaxSession">
/// The time after which a client must reauthenticate (<c>connections.max.reauth.ms</c>); zero means never.
/// </param>
public sealed record OfferedMechanism(IMechanism Mechanism, TimeSpan MaxSession);
