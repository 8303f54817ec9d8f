using System.Net;
using Microsoft.Extensions.Time.Testing;
using Milena.Support;
using Milena.WebConsole;

namespace Milena.Operations.Tests.Sso;

/// <summary>
/// A console with its own settings and clock, and a visitor whose requests arrive as from a proxy that ends TLS.
/// </summary>
internal sealed class ProxiedConsole(SsoFixture sso) : IAsyncDisposable
{
    public static readonly Uri Url = new("https://milena.example");

    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false })
    {
        Timeout = Wait.Timeout,
    };
    private ConsoleServer _server = null!;

    public FakeTimeProvider Time { get; } = new(DateTimeOffset.UtcNow);

    public Recorded<string> Failures { get; } = new();

    public CookieContainer Cookies { get; set; } = new();

    /// <summary>Where the last redirect has led.</summary>
    public Uri Location { get; private set; } = Url;

    public async Task StartAsync(Func<SsoSettings, SsoSettings>? change = null, string userClaim = "sub")
    {
        var http = sso.Node.Node.Context.Http;
        var settings = new SsoSettings(
            Url, sso.Provider.Issuer, "console", IdentityProvider.Secret, null, TimeSpan.FromMinutes(5));
        var options = new SsoOptions(
            change?.Invoke(settings) ?? settings, http.TokenRules! with { SubjectClaim = userClaim }, http.CallerOf,
            (_, reason) => Failures.Add(reason), Time);
        _server = await ConsoleServer.BindAsync(
            new IPEndPoint(IPAddress.Loopback, 0), security: http.Security, sso: options);
    }

    /// <returns>The last page.</returns>
    public async Task<string> LogInAsync(string user, string returnPath = "/assets/milena.svg")
    {
        var page = await GetAsync($"sso/login?return={Uri.EscapeDataString(returnPath)}");
        return Location.IsLoopback ? await GetAsync($"{Location.AbsoluteUri}&user={user}") : page;
    }

    public async Task<bool> IsAdmittedAsync() =>
        (await GetAsync("assets/milena.svg")).Contains("<svg", StringComparison.Ordinal);

    public async Task<string> GetAsync(string path)
    {
        var url = new Uri(Url, path);
        Location = url;
        using var request =
            new HttpRequestMessage(HttpMethod.Get, url.IsLoopback ? url : new Uri(_server.Address, url.PathAndQuery));
        request.Headers.Host = url.Authority;
        request.Headers.Accept.ParseAdd("text/html");
        request.Headers.TryAddWithoutValidation("Cookie", Cookies.GetCookieHeader(url));
        using var response = await _http.SendAsync(request);
        foreach (var cookie in response.Headers.TryGetValues("Set-Cookie", out var cookies) ? cookies : [])
        {
            Cookies.SetCookies(url, cookie);
        }

        if (response.Headers.Location is { } redirect)
        {
            return await GetAsync(new Uri(url, redirect).AbsoluteUri);
        }

        return WebUtility.HtmlDecode(await response.Content.ReadAsStringAsync());
    }

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return _server.DisposeAsync();
    }
}
