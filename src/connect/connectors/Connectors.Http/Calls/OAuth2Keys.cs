namespace Milena.Connectors.Http;

/// <summary>The settings for OAuth 2.0 client credentials. The names match those of Aiven's connector.</summary>
internal static class OAuth2Keys
{
    public const string Url = "oauth2.access.token.url";
    public const string Id = "oauth2.client.id";
    public const string Secret = "oauth2.client.secret";
    public const string Scope = "oauth2.client.scope";
    public const string Mode = "oauth2.client.authorization.mode";
    public const string TokenProperty = "oauth2.response.token.property";

    private const string GrantProperty = "oauth2.request.grant.type.property";
    private const string Grant = "oauth2.grant.type";
    private const string IdProperty = "oauth2.request.client.id.property";
    private const string SecretProperty = "oauth2.request.client.secret.property";

    public static IEnumerable<ConfigKey> All() =>
    [
        new(Url, ConfigType.String, "The address that gives tokens, for OAuth2.") { Group = "Authentication" },
        new(Id, ConfigType.String, "The client's id.") { Group = "Authentication" },
        new(Secret, ConfigType.Password, "The client's secret.") { Group = "Authentication" },
        new(Scope, ConfigType.String, "The scope that is asked for.")
        {
            Group = "Authentication",
            Importance = ConfigImportance.Low,
        },
        new(Mode, ConfigType.String, "Whether id and secret are sent in a header or in the form.")
        {
            Default = "HEADER",
            Group = "Authentication",
            Importance = ConfigImportance.Low,
            AllowedValues = ["HEADER", "URL"]
        },
        new(TokenProperty, ConfigType.String, "The member of the response with the token.")
        {
            Default = "access_token", Group = "Authentication", Importance = ConfigImportance.Low
        },
        new(GrantProperty, ConfigType.String, "The name of the form's field for the grant.")
        {
            Default = "grant_type", Group = "Authentication", Importance = ConfigImportance.Low
        },
        new(Grant, ConfigType.String, "The grant.")
        {
            Default = "client_credentials",
            Group = "Authentication",
            Importance = ConfigImportance.Low,
        },
        new(IdProperty, ConfigType.String, "The name of the form's field for the id.")
        {
            Default = "client_id", Group = "Authentication", Importance = ConfigImportance.Low
        },
        new(SecretProperty, ConfigType.String, "The name of the form's field for the secret.")
        {
            Default = "client_secret", Group = "Authentication", Importance = ConfigImportance.Low
        },
    ];

    /// <param name="url">The token address, if the user has set it through another setting.</param>
    /// <exception cref="ConfigException">A setting is missing or wrong.</exception>
    public static TokenSource Read(
        ConfigValues config, string? url = null, string? tokenProperty = null, string? mode = null) =>
        TokenSource.ClientCredentials(
            address: Addresses.Parse(Url, url ?? config.GetString(Url)),
            id: config.GetString(Id),
            secret: config.GetString(Secret),
            scope: config.Find(Scope),
            isInHeader: (mode ?? config.GetString(Mode)).Equals("HEADER", StringComparison.OrdinalIgnoreCase),
            tokenProperty: tokenProperty ?? config.GetString(TokenProperty),
            idName: config.GetString(IdProperty),
            secretName: config.GetString(SecretProperty),
            grantName: config.GetString(GrantProperty),
            grant: config.GetString(Grant));
}
