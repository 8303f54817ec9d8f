using System.Text;

namespace Milena.Security.Authentication;

/// <summary>
/// SASL EXTERNAL (RFC 4422) for a client that has shown its certificate. Its one message names a principal to act as.
/// </summary>
public sealed class ExternalMechanism(ServiceLogins services)
{
    /// <param name="user">The user of the certificate.</param>
    public ExchangeStep Authorize(Principal user, ReadOnlySpan<byte> message, ClientOrigin origin)
    {
        if (message.Length > LoginLimits.MessageBytes)
        {
            return AuthenticationErrors.Malformed($"an EXTERNAL message has at most {LoginLimits.MessageBytes} bytes");
        }

        return services.Accept(user.Name, Encoding.UTF8.GetString(message), origin);
    }
}
