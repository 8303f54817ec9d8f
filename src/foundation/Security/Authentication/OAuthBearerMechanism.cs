using System.Text;
using Milena.Security.Tokens;

namespace Milena.Security.Authentication;

/// <summary>SASL OAUTHBEARER (RFC 7628): the client presents a token from an issuer. The login lasts as long as the token is valid.</summary>
public sealed class OAuthBearerMechanism(ITokens tokens) : IMechanism
{
    private const char Separator = '\u0001';
    private const string Scheme = "Bearer ";

    public string Name => "OAUTHBEARER";

    public IExchange Begin(ClientOrigin origin) => new Exchange(tokens);

    /// <summary>
    /// Reads <c>n,[a=name to act as],</c> and then pairs <c>key=value</c>, with a byte 1 before each and two after the last. The
    /// token is in the pair <c>auth</c>.
    /// </summary>
    private static bool TryRead(ReadOnlySpan<byte> message, out string? actAs, out string token)
    {
        actAs = null;
        token = "";
        if (message.Length > LoginLimits.MessageBytes || message.ContainsAnyExceptInRange((byte)1, (byte)0x7e))
        {
            return false;
        }

        var text = Encoding.ASCII.GetString(message);
        if (text.Split(Separator) is not [var header, .. var pairs, "", ""]
            || header.Split(',') is not ["n", var name, ""]
            || (name.Length > 0 && !ScramText.TryName(name, "a=", out actAs)))
        {
            return false;
        }

        var auth = pairs.Where(pair => pair.StartsWith("auth=", StringComparison.Ordinal)).ToList();
        if (auth.Count != 1 || !auth[0].AsSpan(5).StartsWith(Scheme, StringComparison.OrdinalIgnoreCase) || pairs.Any(pair => pair.IndexOf('=') < 1))
        {
            return false;
        }

        token = auth[0][(5 + Scheme.Length)..].Trim();
        return token.Length > 0;
    }

    private sealed class Exchange(ITokens tokens) : IExchange
    {
        private bool _over;

        public async ValueTask<ExchangeStep> NextAsync(ReadOnlyMemory<byte> message, CancellationToken cancellation)
        {
            if (_over)
            {
                return AuthenticationErrors.AfterTheEnd;
            }

            _over = true;
            if (!TryRead(message.Span, out var actAs, out var token))
            {
                return AuthenticationErrors.Malformed("a message of OAUTHBEARER has a header n,, and a pair auth=Bearer TOKEN");
            }

            var result = await tokens.ValidateAsync(token, cancellation).ConfigureAwait(false);
            return result.Principal is not { } principal
                ? new ExchangeStep.Rejected($"its token is not accepted: {result.Wrong}", $"Authentication failed: {result.Wrong}.")
                : actAs is not null && actAs != principal.Name ? AuthenticationErrors.ActsAsAnother(principal.Name, actAs)
                : new ExchangeStep.Accepted(principal, ValidUntil: result.ValidUntil);
        }
    }
}
