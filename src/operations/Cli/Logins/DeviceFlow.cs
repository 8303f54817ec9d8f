using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Duende.IdentityModel.Client;
using Milena.OAuth;
using Milena.Operations.Oidc;

namespace Milena.Cli.Logins;

/// <summary>The device authorization grant (RFC 8628): the user confirms a code in a browser on any machine.</summary>
/// <param name="wait">Pauses between two requests for the tokens.</param>
internal sealed class DeviceFlow(OidcClient client, TextWriter screen, Func<TimeSpan, CancellationToken, Task> wait)
{
    /// <summary>The RFC's default polling interval, and the amount added after a slow_down response.</summary>
    private static readonly TimeSpan PollIntervalStep = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan DefaultCodeLifetime = TimeSpan.FromMinutes(10);

    /// <param name="scopes">Null for the default.</param>
    /// <returns>The tokens.</returns>
    /// <exception cref="OidcException">The provider or the user declines, or the code expires.</exception>
    public async Task<OAuthResponse> RunAsync(string? scopes, CancellationToken cancellation)
    {
        var discovery = await client.DiscoverAsync(cancellation).ConfigureAwait(false);
        var (device, verifier) = await RequestDeviceCodeAsync(
            scopes ?? OidcClient.DefaultScopes(discovery), cancellation).ConfigureAwait(false);
        using var request = new DeviceTokenRequest { DeviceCode = OidcClient.GetRequired(device, "device_code") };
        request.Parameters.AddOptional("code_verifier", verifier);

        // Google sends verification_url instead of the standard verification_uri.
        var url = device["verification_uri_complete"]
            ?? device["verification_url"] ?? OidcClient.GetRequired(device, "verification_uri");
        var userCode = OidcClient.GetRequired(device, "user_code");
        screen.WriteLine(SafeText.Line($"Open {url} and confirm the code {userCode}"));
        var interval = TimeSpan.FromSeconds(
            Math.Clamp((device.GetSeconds("interval") ?? PollIntervalStep).TotalSeconds, 1, 60));
        var codeLifetime = device.GetSeconds("expires_in") ?? DefaultCodeLifetime;
        for (var timeLeft = codeLifetime; timeLeft > TimeSpan.Zero; timeLeft -= interval)
        {
            await wait(interval, cancellation).ConfigureAwait(false);
            try
            {
                return await client.PostAsync("token_endpoint", request, cancellation).ConfigureAwait(false);
            }
            catch (OidcException e) when (e.Error is "authorization_pending" or "slow_down")
            {
                if (e.Error == "slow_down")
                {
                    interval += PollIntervalStep;
                }
            }
            catch (OidcException e) when (e.Error is null)
            {
                screen.WriteLine(SafeText.Line($"{e.Message} Still waiting."));
                interval += PollIntervalStep;
            }
        }

        throw new OidcException("The code has expired before it was confirmed.", "expired_token");
    }

    /// <summary>
    /// Requests a device code. PKCE is not part of this grant, so it is added only if the provider rejects the request
    /// without it, as Keycloak does for clients that enforce PKCE.
    /// </summary>
    private async Task<(OAuthResponse Device, string? Verifier)> RequestDeviceCodeAsync(
        string scopes, CancellationToken cancellation)
    {
        const string Endpoint = "device_authorization_endpoint";
        using var request = new DeviceAuthorizationRequest { Scope = scopes };
        try
        {
            return (await client.PostAsync(Endpoint, request, cancellation).ConfigureAwait(false), null);
        }
        catch (OidcException e)
            when (e.Error == "invalid_request" && e.Message.Contains("code_challenge", StringComparison.Ordinal))
        {
            var verifier = RandomNumberGenerator.GetHexString(64);
            var challenge = Base64Url.EncodeToString(SHA256.HashData(Encoding.ASCII.GetBytes(verifier)));
            request.Parameters.Add("code_challenge", challenge);
            request.Parameters.Add("code_challenge_method", "S256");
            return (await client.PostAsync(Endpoint, request, cancellation).ConfigureAwait(false), verifier);
        }
    }
}
