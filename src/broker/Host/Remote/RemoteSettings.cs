using Milena.Host.Configuration;
using Milena.Platform.Text;
using Milena.Settings;
using Milena.Wire;

namespace Milena.Host.Remote;

/// <summary>
/// The Kafka client settings with which a node without the broker role reaches its cluster, and the services on other
/// nodes.
/// </summary>
/// <remarks>Not a record, because a generated <see cref="object.ToString"/> could print passwords.</remarks>
public sealed class RemoteSettings
{
    public const string RegistryUrl = "schema.registry.url";
    public const string ConnectUrl = "connect.url";
    public const string SqlUrl = "ksql.url";

    private const string BootstrapServers = "bootstrap.servers";

    private static readonly KnownKeys KnownClientKeys = new(
        [
            BootstrapServers, RegistryUrl, ConnectUrl, SqlUrl, "basic.auth.credentials.source", "basic.auth.user.info",
            .. ClientKeys.Security,
        ])
    {
        WithoutEffect = new(ClientKeys.All),
    };

    private readonly Dictionary<string, string> _settings;
    private readonly Dictionary<string, Uri> _urls;
    private readonly CertificateStores? _trusted;

    private RemoteSettings(Dictionary<string, string> settings)
    {
        _settings = settings;
        Servers = string.Join(
            ',', SettingDefinition.SplitList(FindSetting(BootstrapServers) ?? "").Select(ParseBroker));
        if (Servers.Length == 0)
        {
            throw new StartupException(
                $"{NodeKeys.Roles} lacks '{NodeRoles.Broker}', so this node needs the address of a cluster: add --bootstrap-server HOST:PORT, "
                    + $"or --client-config with a file that has {BootstrapServers}.");
        }

        var security = SecurityOptions.From(FindSetting);
        Security = new ClientSecurity(security);
        HasLogin = security.Sasl is not null || security.Tls is { KeyStoreFile: not null } or { KeyPem: not null };
        if (security.Tls is { } tls)
        {
            // Use the same trust store for HTTP, because a cluster's services usually share the brokers' CA.
            _trusted = new CertificateStores(tls, TimeProvider.System);
        }

        _urls = new[] { RegistryUrl, ConnectUrl, SqlUrl }.Where(key => FindSetting(key) is not null)
            .ToDictionary(key => key, ParseUrl);
    }

    public string Servers { get; }

    internal ClientSecurity Security { get; }

    /// <summary>Whether the node logs in to the brokers, by SASL or with a certificate.</summary>
    internal bool HasLogin { get; }

    /// <inheritdoc cref="NodeKeys.AllowSharedLogin"/>
    internal bool AllowsSharedLogin { get; private init; }

    /// <summary>Whether the node logs in to the services of other nodes.</summary>
    internal bool HasServiceLogin => FindSetting("basic.auth.user.info") is not null;

    /// <param name="key"><see cref="RegistryUrl"/>, <see cref="ConnectUrl"/> or <see cref="SqlUrl"/>.</param>
    public Uri? UrlOf(string key) => _urls.GetValueOrDefault(key);

    /// <summary>
    /// Creates an HTTP handler for the cluster's services, which logs in with <c>basic.auth.user.info</c>. The caller
    /// must dispose it.
    /// </summary>
    public HttpMessageHandler CreateHandler() => new BasicLoginHandler(FindSetting("basic.auth.user.info"), _trusted);

    /// <exception cref="StartupException">The address is missing, or a value does not fit.</exception>
    internal static RemoteSettings Read(GivenSettings given)
    {
        var file = given.Own.GetValueOrDefault(NodeKeys.ClientConfig);
        var settings = string.IsNullOrEmpty(file) ? [] : ReadFile(file);
        foreach (var key in GetClientKeys(given))
        {
            settings[key[NodeKeys.Client.Prefix.Length..]] = given.Own[key];
        }

        given.Warnings.AddRange(settings.Keys.Select(FindKeyWarning).OfType<string>());
        if (given.Own.ContainsKey(NodeKeys.Join))
        {
            given.Warnings.Add(
                $"{NodeKeys.Join} has no effect without the role '{NodeRoles.Broker}': this node is a client of its cluster.");
        }

        try
        {
            return new RemoteSettings(settings)
            {
                AllowsSharedLogin = given.Own.Flag(NodeKeys.AllowSharedLogin, @default: false),
            };
        }
        catch (FormatException e)
        {
            throw new StartupException($"The client settings of this node cannot be used: {e.Message}");
        }
    }

    /// <summary>
    /// Checks a broker for client settings, which it ignores. If the broker role is set explicitly, they cause only a
    /// warning, because nodes with different roles may share a configuration file or environment.
    /// </summary>
    /// <exception cref="StartupException">
    /// The node has client settings and no roles, and would start a cluster of its own.
    /// </exception>
    internal static void CheckOnBroker(GivenSettings given)
    {
        foreach (var key in GetClientKeys(given).Concat(given.Own.Keys.Where(key => key == NodeKeys.ClientConfig)))
        {
            if (!given.Own.ContainsKey(NodeKeys.Roles))
            {
                throw new StartupException(
                    $"{key} is for a node without a broker: name its services, as in --roles sql,connect.");
            }

            given.Warnings.Add($"{key} has no effect on a node with the role '{NodeRoles.Broker}'.");
        }
    }

    /// <summary>
    /// Parses a bootstrap address. Like Kafka's clients, it ignores a prefix such as <c>PLAINTEXT://</c>, which is
    /// common in the configuration files of schema registries.
    /// </summary>
    private static HostPort ParseBroker(string text)
    {
        var address = text.Split("://")[^1];
        var broker = HostPort.Parse(address, "--bootstrap-server");
        if (broker.Port <= 0 || Uri.CheckHostName(broker.Host) == UriHostNameType.Unknown)
        {
            throw new StartupException($"'{text}' is no value for --bootstrap-server: it takes HOST:PORT.");
        }

        return broker;
    }

    private static string? FindKeyWarning(string key)
    {
        // Users may pass a Connect worker's file as the client configuration. Its worker settings would be ignored,
        // and the node would join the default Connect group.
        if (key is "group.id" or "config.storage.topic" or "offset.storage.topic" or "status.storage.topic")
        {
            return $"The client setting {key} has no effect. For Connect, use --set connect.{key}=VALUE.";
        }

        return KnownClientKeys.Check(key);
    }

    private static IEnumerable<string> GetClientKeys(GivenSettings given) =>
        given.Own.Keys.Where(key => key.StartsWith(NodeKeys.Client.Prefix, StringComparison.Ordinal));

    private static Dictionary<string, string> ReadFile(string path)
    {
        try
        {
            var settings = new Dictionary<string, string>();
            foreach (var (key, value) in JavaProperties.Parse(TextFile.Read(path)))
            {
                settings[key] = value.Trim();
            }

            return settings;
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            throw new StartupException($"The file {path} in --client-config cannot be read: {e.Message}");
        }
    }

    private string? FindSetting(string key) => _settings.GetValueOrDefault(key) is { Length: > 0 } value ? value : null;

    /// <remarks>The error leaves the value out, because it may have a password in it.</remarks>
    private Uri ParseUrl(string key)
    {
        if (FindSetting(key) is not { } text
            || TryParseBaseUrl(text) is not { Scheme: "http" or "https", UserInfo: "" } url)
        {
            throw new FormatException($"{key} must be one URL with http or https and without a user.");
        }

        return url;
    }

    /// <returns>The URL with a trailing slash; null if the text is malformed, or a list.</returns>
    private static Uri? TryParseBaseUrl(string text)
    {
        if (text.Contains(',', StringComparison.Ordinal))
        {
            return null;
        }

        return Uri.TryCreate(text.TrimEnd('/') + "/", UriKind.Absolute, out var url) ? url : null;
    }
}
