using System.Text;

namespace Milena.Security.Authentication;

/// <summary>SASL PLAIN (RFC 4616): name and password in one message, in clear text. Safe only over TLS.</summary>
/// <param name="services">Null if services cannot log in through this mechanism.</param>
public sealed class PlainMechanism(IPasswords passwords, ServiceLogins? services = null) : IMechanism
{
    private static readonly UTF8Encoding StrictUtf8 =
        new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public string Name => "PLAIN";

    public IExchange Begin(ClientOrigin origin) => new Exchange(passwords, services ?? ServiceLogins.None, origin);

    /// <summary>Reads <c>[name to act as] NUL name NUL password</c>.</summary>
    private static bool TryParseMessage(
        ReadOnlySpan<byte> message, out string actAs, out string user, out string password)
    {
        actAs = "";
        user = "";
        password = "";
        if (message.Length > LoginLimits.MessageBytes)
        {
            return false;
        }

        string[] parts;
        try
        {
            parts = StrictUtf8.GetString(message).Split('\0', 4);
        }
        catch (DecoderFallbackException)
        {
            return false;
        }

        if (parts.Length != 3)
        {
            return false;
        }

        actAs = parts[0];
        user = parts[1];
        password = parts[2];
        return user.Length > 0 && password.Length > 0;
    }

    private sealed class Exchange(IPasswords passwords, ServiceLogins services, ClientOrigin origin) : IExchange
    {
        private bool _isFinished;

        public async ValueTask<ExchangeStep> NextAsync(ReadOnlyMemory<byte> message, CancellationToken cancellation)
        {
            if (_isFinished)
            {
                return AuthenticationErrors.ExchangeAlreadyFinished;
            }

            _isFinished = true;
            if (!TryParseMessage(message.Span, out var actAs, out var user, out var password))
            {
                return AuthenticationErrors.Malformed(
                    "a PLAIN message has a name and a password, as UTF-8 and after one NUL byte each");
            }

            if (!ServiceLogins.IsValidActAs(user, actAs))
            {
                return AuthenticationErrors.ImpersonationDenied(user, actAs);
            }

            if (await passwords.VerifyAsync(user, password, cancellation).ConfigureAwait(false) is not { } credential)
            {
                return AuthenticationErrors.WrongCredentials(user);
            }

            return services.Accept(user, actAs, origin).AttachCredential(credential);
        }
    }
}
