using System.Text;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Wire;

/// <summary>Sends a request while nothing else uses the connection, and returns its response.</summary>
internal delegate Task<IResponseMessage> SoleRequest(ApiKey key, IRequestMessage request);

/// <summary>The client's side of a login.</summary>
internal static class SaslClient
{
    internal const string Bearer = "OAUTHBEARER";

    /// <summary>
    /// The fraction of a session's lifetime after which the client logs in again, so that the broker does not close the
    /// connection first.
    /// </summary>
    private const double RenewalFraction = 0.85;

    /// <summary>The names of the mechanisms that a client can log in with.</summary>
    public static IReadOnlyList<string> Mechanisms { get; } = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", Bearer];

    /// <summary>Logs in on one connection.</summary>
    /// <returns>After how long the client should log in again; null for never.</returns>
    /// <exception cref="LoginRefusedException">
    /// The broker refuses the login. The message contains the broker's reason.
    /// </exception>
    public static async Task<TimeSpan?> LogInAsync(SaslOptions options, SoleRequest ask, CancellationToken cancellation)
    {
        var handshake = (SaslHandshakeResponse)await ask(
            ApiKey.SaslHandshake, new SaslHandshakeRequest { Mechanism = options.Mechanism })
            .ConfigureAwait(false);
        if (handshake.ErrorCode == ErrorCode.UnsupportedSaslMechanism)
        {
            throw new LoginRefusedException(
                $"The broker does not take {options.Mechanism}: it takes {string.Join(", ", handshake.Mechanisms)}.");
        }

        if (handshake.ErrorCode != ErrorCode.None)
        {
            throw new LoginRefusedException(
                $"The broker has no authentication at this address ({handshake.ErrorCode}): connect without SASL, or to another listener.");
        }

        if (options.Mechanism.StartsWith("SCRAM", StringComparison.Ordinal))
        {
            var scram = new ScramClient(options);
            var challenge = await SendAsync(scram.CreateFirstMessage()).ConfigureAwait(false);
            var serverFinal = await SendAsync(scram.CreateFinalMessage(challenge.AuthBytes.Span)).ConfigureAwait(false);
            scram.Verify(serverFinal.AuthBytes.Span);
            return GetRenewalDelay(serverFinal);
        }

        byte[] credentials;
        if (options.Mechanism == Bearer)
        {
            credentials = await CreateBearerMessageAsync(options, cancellation).ConfigureAwait(false);
        }
        else
        {
            credentials = Encoding.UTF8.GetBytes($"{options.ActAs}\0{options.User}\0{options.Password}");
        }

        var result = await SendAsync(credentials).ConfigureAwait(false);
        return GetRenewalDelay(result);

        async Task<SaslAuthenticateResponse> SendAsync(byte[] message)
        {
            var response = (SaslAuthenticateResponse)await ask(
                ApiKey.SaslAuthenticate, new SaslAuthenticateRequest { AuthBytes = message })
                .ConfigureAwait(false);
            if (response.ErrorCode != ErrorCode.None)
            {
                var subject = options.User.Length > 0 ? $"'{options.User}'" : "this client";
                var reason = response.ErrorMessage ?? response.ErrorCode.ToString();
                throw new LoginRefusedException(
                    $"The broker refuses the authentication of {subject} by {options.Mechanism}: {reason}");
            }

            return response;
        }
    }

    private static TimeSpan? GetRenewalDelay(SaslAuthenticateResponse response) =>
        response.SessionLifetimeMs > 0 ? TimeSpan.FromMilliseconds(response.SessionLifetimeMs * RenewalFraction) : null;

    private static async ValueTask<byte[]> CreateBearerMessageAsync(SaslOptions options, CancellationToken cancellation)
    {
        var provider = options.Token ?? throw new InvalidOperationException("OAUTHBEARER needs SaslOptions.Token.");
        try
        {
            var token = await provider(cancellation).ConfigureAwait(false);
            return Encoding.UTF8.GetBytes($"n,,\u0001auth=Bearer {token}\u0001\u0001");
        }
        catch (Exception e) when (e is not IOException)
        {
            // A failing or hanging identity provider may recover soon. Report an IOException, so that the login is
            // retried like a lost connection.
            throw new IOException($"There is no token for authentication: {e.Message}", e);
        }
    }
}
