using System.CommandLine;
using Milena.Cli.Services;

namespace Milena.Cli.Logins;

/// <summary>
/// The options of <c>milena login</c>. A missing option is taken from the <c>--config</c> file, or else from the
/// previous login to the same cluster.
/// </summary>
internal sealed class LoginOptions
{
    public const string IssuerKey = "oidc.issuer";

    private const string ClientIdKey = "oidc.client.id";
    private const string SecretKey = "oidc.client.secret";
    private const string ScopesKey = "oidc.scopes";
    private const string TokenKey = "oidc.token.type";

    private readonly ServiceOptions _services = new();
    private readonly Option<string?> _issuer = CreateOption("--issuer", "URL", "the identity provider", IssuerKey);
    private readonly Option<string?> _clientId = CreateOption(
        "--client-id", "ID", "the command line's client there", ClientIdKey);
    private readonly Option<string?> _scopes = CreateOption(
        "--scopes", "LIST", "in place of openid,profile,email,offline_access", ScopesKey);
    private readonly Option<string?> _tokenType = CreateOption(
        "--token-type", "access|id", "id sends the ID token instead of the access token", TokenKey);

    public static IEnumerable<string> Keys => [IssuerKey, ClientIdKey, SecretKey, ScopesKey, TokenKey];

    public IReadOnlyList<Option> All => [_issuer, _clientId, _scopes, _tokenType, .. _services.All];

    /// <returns>A login that has no tokens yet.</returns>
    /// <exception cref="CommandException">A value is missing or invalid.</exception>
    public SavedLogin Read(Session session, SavedLogin? previousLogin)
    {
        var settings = session.Settings;
        var issuer = FindOptionOrSetting(_issuer, IssuerKey)
            ?? previousLogin?.Issuer ?? throw CreateMissingOptionError(_issuer, IssuerKey);
        var sameIssuerLogin = previousLogin?.Issuer == issuer ? previousLogin : null;
        var clientId = FindOptionOrSetting(_clientId, ClientIdKey)
            ?? sameIssuerLogin?.ClientId ?? throw CreateMissingOptionError(_clientId, ClientIdKey);
        var brokers = sameIssuerLogin?.Brokers ?? SavedLogin.BrokersIn(session.Server);
        var impliesTls = settings.ImpliesTls(brokers);
        var hasTls = settings.Find("security.protocol")?.ToUpperInvariant() switch
        {
            null => previousLogin?.HasTls ?? impliesTls,
            "SASL_SSL" when settings.NeedsSavedLogin => true,
            "SASL_PLAINTEXT" when settings.NeedsSavedLogin => false,
            _ => throw new CommandException(
                "The file of --config needs security.protocol=SASL_SSL, sasl.mechanism=OAUTHBEARER and no other login."),
        };
        var usesIdToken = FindOptionOrSetting(_tokenType, TokenKey) switch
        {
            null => sameIssuerLogin?.UsesIdToken ?? false,
            "access" => false,
            "id" => true,
            var other => throw new CommandException($"The token type is access or id, not '{other}'."),
        };
        var savedSecret = sameIssuerLogin?.ClientId == clientId ? sameIssuerLogin.ClientSecret : null;
        var secret = settings.Find(SecretKey) ?? savedSecret;
        var scopes = FindOptionOrSetting(_scopes, ScopesKey)?.Replace(',', ' ') ?? sameIssuerLogin?.Scopes;
        Uri[] services = [.. ReadServiceUrls(session).Union(sameIssuerLogin?.Services ?? [])];
        return new SavedLogin(brokers, hasTls, services, issuer, clientId, secret, scopes, usesIdToken);

        string? FindOptionOrSetting(Option<string?> option, string key) => session.Get(option) ?? settings.Find(key);
    }

    public static Uri ParseBrokerAddress(string broker)
    {
        if (!Uri.TryCreate($"kafka://{broker}", UriKind.Absolute, out var address)
            || address is not { Port: > 0, PathAndQuery: "/", UserInfo: "" })
        {
            throw new CommandException($"'{broker}' is no broker's address: it takes HOST:PORT.");
        }

        return address;
    }

    private static Option<string?> CreateOption(string name, string helpName, string description, string key) =>
        new(name) { HelpName = helpName, Description = $"{description}  (or {key} in the file of --config)" };

    private static CommandException CreateMissingOptionError(Option option, string key) =>
        new($"The first login needs {option.Name} {option.HelpName}, or {key} in the file of --config.");

    private IEnumerable<Uri> ReadServiceUrls(Session session)
    {
        // The brokers are not asked: the token goes only to addresses that the user has chosen.
        foreach (var service in new[] { Service.Registry, Service.Connect, Service.Sql })
        {
            var urls = _services.FindOption(session, service) ?? session.Settings.Find(service.Setting);
            urls ??= ServiceConnections.FindDefaultUrl(session, service) ?? "";
            foreach (var url in urls.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
            {
                using var http = ServiceConnections.Open(url, service.Option, session.Settings);
                yield return http.BaseAddress!;
            }
        }
    }
}
