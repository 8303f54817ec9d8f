using Microsoft.AspNetCore.Http;
using Milena.Cli.Logins;
using Milena.OAuth;
using Milena.Operations.Oidc;
using Milena.Support;

namespace Milena.Operations.Tests.Sso;

/// <summary>
/// Tests the OAuth device flow against a mock provider. Unlike OpenIddict, the mock requires PKCE in this flow, uses
/// Google's field names, and echoes secrets in its errors.
/// </summary>
public sealed class DeviceFlowTests
{
    private readonly List<double> _pollDelaysInSeconds = [];

    [Fact]
    public async Task Polling_slows_down_on_demand_and_outlasts_an_outage()
    {
        Assert.Equal("granted", (await RunAsync("authorization_pending", "slow_down", "outage"))["access_token"]);
        Assert.Equal([5, 5, 10, 15], _pollDelaysInSeconds);
    }

    [Theory]
    [InlineData("access_denied", "access_denied: You sent [hidden] [hidden].")]
    [InlineData("authorization_pending", "The code has expired")]
    public async Task A_denied_or_expired_code_fails_the_login_without_leaking_secrets(string error, string expected)
    {
        var failure = await Assert.ThrowsAsync<OidcException>(() => RunAsync([.. Enumerable.Repeat(error, 100)]));
        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
    }

    private async Task<OAuthResponse> RunAsync(params string[] errors)
    {
        var pending = new Queue<string>(errors);
        await using var provider = await MockHttpServer.StartAsync(async context =>
        {
            var issuer = $"http://{context.Request.Host}/";
            var form = context.Request.HasFormContentType
                ? await context.Request.ReadFormAsync()
                : FormCollection.Empty;
            var (status, body) = context.Request.Path.Value switch
            {
                "/device" when form["code_challenge_method"] != "S256" =>
                    Error(400, "invalid_request", "Missing parameter: code_challenge_method"),
                "/device" => (200,
                    new
                    {
                        device_code = "PLANTED-code",
                        user_code = "AB-CD",
                        verification_url = issuer,
                        expires_in = "60",
                    }),
                "/token" when !form.ContainsKey("code_verifier") => Error(400, "invalid_grant", "No verifier"),
                "/token" when pending.TryDequeue(out var error) =>
                    Error(
                        error == "outage" ? 503 : 428,
                        error,
                        $"You sent {form["client_secret"]} {form["device_code"]}"),
                "/token" => (200, new { access_token = "granted" }),
                _ => (200,
                    new
                    {
                        issuer,
                        device_authorization_endpoint = $"{issuer}device",
                        token_endpoint = $"{issuer}token",
                    }),
            };
            context.Response.StatusCode = status;
            await context.Response.WriteAsJsonAsync(body);
        });
        var flow = new DeviceFlow(
            new OidcClient(provider.Address.AbsoluteUri, "cli", "PLANTED-secret"), TextWriter.Null, (pause, _) =>
            {
                _pollDelaysInSeconds.Add(pause.TotalSeconds);
                return Task.CompletedTask;
            });
        return await flow.RunAsync(scopes: null, Wait.Token());

        static (int, object) Error(int status, string error, string text) =>
            (status, new { error, error_description = text });
    }
}
