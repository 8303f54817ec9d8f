using System.Net;

namespace Milena.Connectors.Http;

/// <summary>Creates the source's HTTP client from its settings.</summary>
internal static class SourceConnection
{
    /// <exception cref="ConfigException">A setting is missing or wrong.</exception>
    public static ServiceCaller Create(ConfigValues config)
    {
        var options = new HttpCallerOptions(
            config.GetMs(SourceKeys.ConnectTimeout),
            config.GetMs(SourceKeys.ReadTimeout),
            config.GetLong(SourceKeys.MaxBytes),
            CreateProxy(config))
        {
            ConnectionTtl = config.GetMs(SourceKeys.ConnectionTtl),
            LimitSetting = SourceKeys.MaxBytes,
            TimeoutSetting = SourceKeys.ReadTimeout,
        };
        return new ServiceCaller(options, CreateAuthorization(config, options));
    }

    private static WebProxy? CreateProxy(ConfigValues config)
    {
        var host = config.Find(SourceKeys.ProxyHost);
        if (string.IsNullOrEmpty(host))
        {
            return null;
        }

        var proxy = new WebProxy(host, config.GetInt(SourceKeys.ProxyPort));
        if (config.Find(SourceKeys.ProxyUser) is { Length: > 0 } user)
        {
            proxy.Credentials = new NetworkCredential(user, config.Find(SourceKeys.ProxySecret));
        }

        return proxy;
    }

    private static Authorization CreateAuthorization(ConfigValues config, HttpCallerOptions options)
    {
        var authenticator = SourceKeys.GetClassName(config, SourceKeys.AuthClass);
        var type = config.GetString(SourceKeys.AuthType).ToLowerInvariant();
        return (authenticator, type) switch
        {
            ("NoneHttpAuthenticator", _) => Authorization.None,
            ("BasicHttpAuthenticator", _) or (_, "basic") =>
                Authorization.Basic(config.GetString(SourceKeys.User), config.GetString(SourceKeys.Secret)),
            (_, "token") => Authorization.Fixed($"Bearer {config.GetString(SourceKeys.Token)}"),
            (_, "token_endpoint") => Authorization.Renewed(ReadTokenEndpoint(config), options),
            (_, "oauth2") => Authorization.Renewed(OAuth2Keys.Read(config), options),
            _ => Authorization.None,
        };
    }

    private static TokenSource ReadTokenEndpoint(ConfigValues config) => TokenSource.Json(
        Addresses.Parse(SourceKeys.TokenUrl, config.GetString(SourceKeys.TokenUrl)),
        config.GetString(SourceKeys.TokenPayload),
        config.GetString(SourceKeys.TokenPath));
}
