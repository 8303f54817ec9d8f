using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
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
    public async Task<OidcResponse> RunAsync(string? scopes, CancellationToken cancellation)
    {
        var discovery = await client.DiscoverAsync(cancellation).ConfigureAwait(false);
        var (device, verifier) = await RequestDeviceCodeAsync(
            scopes ?? OidcClient.DefaultScopes(discovery), cancellation).ConfigureAwait(false);
        var form = new Dictionary<string, string>
        {
            ["grant_type"] = "urn:ietf:params:oauth:grant-type:device_code",
            ["device_code"] = device.Required("device_code"),
        };
        if (verifier is not null)
        {
            form["code_verifier"] = verifier;
        }

        // Google sends verification_url instead of the standard verification_uri.
        var url = device["verification_uri_complete"]
            ?? device["verification_url"] ?? device.Required("verification_uri");
        screen.WriteLine(SafeText.Line($"Open {url} and confirm the code {device.Required("user_code")}"));
        var interval = TimeSpan.FromSeconds(
            Math.Clamp((device.Seconds("interval") ?? PollIntervalStep).TotalSeconds, 1, 60));
        var codeLifetime = device.Seconds("expires_in") ?? DefaultCodeLifetime;
        for (var timeLeft = codeLifetime; timeLeft > TimeSpan.Zero; timeLeft -= interval)
        {
            await wait(interval, cancellation).ConfigureAwait(false);
            try
            {
                return await client.PostAsync("token_endpoint", form, cancellation).ConfigureAwait(false);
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
    private async Task<(OidcResponse Device, string? Verifier)> RequestDeviceCodeAsync(
        string scopes, CancellationToken cancellation)
    {
        const string Endpoint = "device_authorization_endpoint";
        var form = new Dictionary<string, string> { ["scope"] = scopes };
        try
        {
            return (await client.PostAsync(Endpoint, form, cancellation).ConfigureAwait(false), null);
        }
        catch (OidcException e)
            when (e.Error == "invalid_request" && e.Message.Contains("code_challenge", StringComparison.Ordinal))
        {
            var verifier = RandomNumberGenerator.GetHexString(64);
            form["code_challenge"] = Base64Url.EncodeToString(SHA256.HashData(Encoding.ASCII.GetBytes(verifier)));
            form["code_challenge_method"] = "S256";
            return (await client.PostAsync(Endpoint, form, cancellation).ConfigureAwait(false), verifier);
        }
    }
}
