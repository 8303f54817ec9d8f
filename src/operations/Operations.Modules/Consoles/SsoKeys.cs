using Milena.Host.Configuration;
using Milena.Operations.Oidc;
using Milena.WebConsole;

namespace Milena.Operations.Modules.Consoles;

/// <summary>The settings of the console's single sign-on.</summary>
internal static class SsoKeys
{
    private const string Issuer = "milena.console.oidc.issuer";
    private const string ClientId = "milena.console.oidc.client-id";
    private const string ClientSecret = "milena.console.oidc.client-secret";
    private const string Scopes = "milena.console.oidc.scopes";
    private const string RenewMs = "milena.console.oidc.renew-ms";
    private const string MaxSessionMs = "milena.console.oidc.max-session-ms";
    private const string Url = "milena.console.url";

    public static IReadOnlyList<string> All => [Issuer, ClientId, ClientSecret, Scopes, RenewMs, MaxSessionMs, Url];

    public static bool AreSet(Dictionary<string, string> settings) =>
        All.Any(key => key is not (RenewMs or MaxSessionMs) && settings.GetValueOrDefault(key) is { Length: > 0 });

    /// <exception cref="StartupException">A value is missing or invalid.</exception>
    public static SsoSettings Read(Dictionary<string, string> settings)
    {
        if (!OidcUrls.IsSecure(ReadRequired(Issuer)))
        {
            throw new StartupException($"{Issuer} takes a URL that begins with https://.");
        }

        if (!Uri.TryCreate(ReadRequired(Url), UriKind.Absolute, out var url)
            || url is not { Scheme: "http" or "https", PathAndQuery: "/", UserInfo: "", Fragment: "" })
        {
            throw new StartupException(
                $"{Url} takes the console's address in browsers, without a path, such as https://milena.example.com.");
        }

        if (HttpSettings.Read(settings).Authentication is [])
        {
            throw new StartupException(
                $"Single sign-on needs {NodeKeys.HttpAuthentication}, or the other HTTP services would stay open.");
        }

        var scopes = ReadOptional(Scopes) is { } list
            ? string.Join(' ', list.Split([' ', ','], StringSplitOptions.RemoveEmptyEntries))
            : null;
        var renewal = TimeSpan.FromMilliseconds(settings.Number(RenewMs, 300_000, min: 100, max: 86_400_000));
        var maxSession = TimeSpan.FromMilliseconds(
            settings.Number(MaxSessionMs, SsoSettings.DefaultMaxSessionMs, min: 60_000, max: int.MaxValue));
        return new SsoSettings(
            url, ReadRequired(Issuer), ReadRequired(ClientId), ReadOptional(ClientSecret), scopes, renewal)
        {
            MaxSession = maxSession,
        };

        string? ReadOptional(string key) =>
            settings.GetValueOrDefault(key)?.Trim() is { Length: > 0 } value ? value : null;

        string ReadRequired(string key) =>
            ReadOptional(key) ?? throw new StartupException($"Single sign-on needs {key}.");
    }
}
