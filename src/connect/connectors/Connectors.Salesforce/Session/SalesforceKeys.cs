using Milena.Connect.Common;

namespace Milena.Connectors.Salesforce;

/// <summary>The settings that all Salesforce connectors share. The names match Confluent's connectors.</summary>
internal static class SalesforceKeys
{
    public const string Instance = "salesforce.instance";
    public const string Grant = "salesforce.grant.type";
    public const string User = "salesforce.username";
    public const string Secret = "salesforce.password";
    public const string SecurityToken = "salesforce.password.token";
    public const string ClientId = "salesforce.consumer.key";
    public const string ClientSecret = "salesforce.consumer.secret";
    public const string KeyStore = "salesforce.jwt.keystore.path";
    public const string KeyStoreSecret = "salesforce.jwt.keystore.password";
    public const string Audience = "salesforce.jwt.audience";
    public const string Version = "salesforce.version";
    public const string Proxy = "http.proxy";
    public const string Timeout = "connection.timeout";
    public const string Topic = "kafka.topic";
    public const string LowerCase = "kafka.topic.lowercase";
    public const string Object = "salesforce.object";

    public const string PasswordGrant = "PASSWORD";
    public const string ClientGrant = "CLIENT_CREDENTIALS";
    public const string JwtGrant = "JWT_BEARER";

    public static IEnumerable<ConfigKey> Connection() =>
    [
        new(
            Instance,
            ConfigType.String,
            "Where to log in: https://login.salesforce.com, https://test.salesforce.com for sandboxes, or the address of your domain, "
            + "which CLIENT_CREDENTIALS needs.")
        {
            Default = "https://login.salesforce.com", Importance = ConfigImportance.High, Group = "Connection",
            FindProblem = FindAddressProblem,
        },
        new(
            Grant, ConfigType.String,
            "How to log in. Left out, it is JWT_BEARER with a key store, CLIENT_CREDENTIALS without a user, and PASSWORD otherwise.")
        {
            Importance = ConfigImportance.High,
            Group = "Connection",
            AllowedValues = [PasswordGrant, ClientGrant, JwtGrant],
        },
        new(User, ConfigType.String, "The user.") { Importance = ConfigImportance.High, Group = "Connection" },
        new(Secret, ConfigType.Password, "The user's password.")
        {
            Importance = ConfigImportance.High,
            Group = "Connection",
        },
        new(SecurityToken, ConfigType.Password, "The user's security token, which Salesforce wants behind the password from unknown networks.")
        {
            Importance = ConfigImportance.High, Group = "Connection"
        },
        new(ClientId, ConfigType.String, "The consumer key of the connected app.")
        {
            IsRequired = true, Importance = ConfigImportance.High, Group = "Connection"
        },
        new(ClientSecret, ConfigType.Password, "The consumer secret of the connected app.")
        {
            Importance = ConfigImportance.High, Group = "Connection"
        },
        new(KeyStore, ConfigType.String, "A file with the private key for JWT_BEARER, in PKCS #12 or PEM.")
        {
            IsPath = true,
            Group = "Connection",
        },
        new(KeyStoreSecret, ConfigType.Password, "The password of that file.") { Group = "Connection" },
        new(Audience, ConfigType.String, "The audience of JWT_BEARER. Left out, it follows from salesforce.instance.")
        {
            Group = "Connection", Importance = ConfigImportance.Low
        },
        new(Version, ConfigType.String, "The version of the API, such as 65.0.")
        {
            Default = "latest", Group = "Connection", Importance = ConfigImportance.Low,
            FindProblem = FindVersionProblem,
        },
        new(Proxy, ConfigType.String, "The proxy: host:port.")
        {
            Group = "Connection",
            Importance = ConfigImportance.Low,
        },
        new(Timeout, ConfigType.Long, "The longest wait for a response.")
        {
            Default = "30000",
            Group = "Connection",
            Importance = ConfigImportance.Low,
            FindProblem = ConfigChecks.AtLeast(1)
        },
    ];

    public static IEnumerable<ConfigKey> Topics() =>
    [
        new(Topic, ConfigType.String, "The topic. ${_ObjectType} and ${_EventType} stand for what a record has.")
        {
            IsRequired = true, Importance = ConfigImportance.High, Group = "Topic"
        },
        new(LowerCase, ConfigType.Boolean, "Whether the topic's name is in lower case.")
        {
            Default = "true",
            Group = "Topic",
        },
    ];

    public static string GetTopicName(ConfigValues config, string objectType, string eventType)
    {
        var topic = config.GetString(Topic).Replace("${_ObjectType}", objectType, StringComparison.Ordinal)
            .Replace("${_EventType}", eventType, StringComparison.Ordinal);
        return config.GetBoolean(LowerCase) ? topic.ToLowerInvariant() : topic;
    }

    /// <summary>Finds problems that involve several settings.</summary>
    public static IReadOnlyList<ConfigProblem> FindProblems(ConfigValues config) =>
        ConfigChecks.CatchProblems(Grant, () => Login.From(config));

    private static string? FindAddressProblem(object value)
    {
        var isValid = Uri.TryCreate((string)value, UriKind.Absolute, out var url) && url.Scheme is "http" or "https";
        return isValid ? null : "It must be an address such as https://login.salesforce.com";
    }

    private static string? FindVersionProblem(object value)
    {
        var version = (string)value;
        var isValid = version == "latest" || System.Version.TryParse(version, out _);
        return isValid ? null : "It must be a version such as 65.0, or latest";
    }
}
