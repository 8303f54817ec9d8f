using System.Text;
using Milena.Security.Tokens;

namespace Milena.Security.Authentication;

/// <summary>
/// SASL OAUTHBEARER (RFC 7628): the client presents a token from an issuer. The login lasts as long as the token is
/// valid.
/// </summary>
public sealed class OAuthBearerMechanism(ITokens tokens) : IMechanism
{
    private const char Separator = '\u0001';
    private const string AuthPrefix = "auth=";
    private const string Scheme = "Bearer ";

    public string Name => "OAUTHBEARER";

    public IExchange Begin(ClientOrigin origin) => new Exchange(tokens);

    /// <summary>
    /// Parses <c>n,[a=name to act as],</c> followed by <c>key=value</c> pairs. The byte 0x01 precedes each pair, and
    /// two such bytes end the message. The token is in the value of <c>auth</c>.
    /// </summary>
    private static bool TryParseMessage(ReadOnlySpan<byte> message, out string? actAs, out string token)
    {
        actAs = null;
        token = "";
        if (message.Length > LoginLimits.MessageBytes || message.ContainsAnyExceptInRange((byte)1, (byte)0x7e))
        {
            return false;
        }

        var text = Encoding.ASCII.GetString(message);
        if (text.Split(Separator) is not [var header, .. var pairs, "", ""]
            || header.Split(',') is not ["n", var name, ""])
        {
            return false;
        }

        if (name.Length > 0 && !ScramText.TryReadName(name, "a=", out actAs))
        {
            return false;
        }

        var authPairs = pairs.Where(pair => pair.StartsWith(AuthPrefix, StringComparison.Ordinal)).ToList();
        var hasPairWithoutKey = pairs.Any(pair => pair.IndexOf('=') < 1);
        if (authPairs.Count != 1 || hasPairWithoutKey)
        {
            return false;
        }

        var authorization = authPairs[0].AsSpan(AuthPrefix.Length);
        if (!authorization.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase))
        {
            return false;
        }

        token = authorization[Scheme.Length..].Trim().ToString();
        return token.Length > 0;
    }

    private sealed class Exchange(ITokens tokens) : IExchange
    {
        private bool _isFinished;

        public async ValueTask<ExchangeStep> NextAsync(ReadOnlyMemory<byte> message, CancellationToken cancellation)
        {
            if (_isFinished)
            {
                return AuthenticationErrors.ExchangeAlreadyFinished;
            }

            _isFinished = true;
            if (!TryParseMessage(message.Span, out var actAs, out var token))
            {
                return AuthenticationErrors.Malformed(
                    "a message of OAUTHBEARER has a header n,, and a pair auth=Bearer TOKEN");
            }

            var result = await tokens.ValidateAsync(token, cancellation).ConfigureAwait(false);
            if (result.Principal is not { } principal)
            {
                return new ExchangeStep.Rejected(
                    $"its token is not accepted: {result.Wrong}", $"Authentication failed: {result.Wrong}.");
            }

            if (actAs is not null && actAs != principal.Name)
            {
                return AuthenticationErrors.ImpersonationDenied(principal.Name, actAs);
            }

            return new ExchangeStep.Accepted(principal, ValidUntil: result.ValidUntil);
        }
    }
}
