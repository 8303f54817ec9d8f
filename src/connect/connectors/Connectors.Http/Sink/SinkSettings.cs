using System.Net;
using System.Text.RegularExpressions;

namespace Milena.Connectors.Http;

internal enum NullBehavior
{
    Ignore,
    Delete,
    Fail,
}

/// <summary>The settings of a sink's task.</summary>
/// <param name="Retries">Null for no limit.</param>
/// <param name="MediaType">Null to derive it from the records.</param>
/// <param name="IdempotencyHeader">The name of the idempotency key header, or empty to omit the header.</param>
/// <param name="QuotesTexts">Whether strings and bytes are sent as quoted JSON strings instead of unchanged.</param>
internal sealed record SinkSettings(
    Template Url,
    HttpMethod Method,
    IReadOnlyList<KeyValuePair<string, Template>> Headers,
    string? MediaType,
    string IdempotencyHeader,
    bool QuotesTexts,
    bool HasNumericDecimals,
    int BatchSize,
    string Prefix,
    string Suffix,
    string Separator,
    NullBehavior NullValues,
    int? Retries,
    TimeSpan Backoff,
    StatusCodes RetryCodes,
    StatusCodes RejectCodes)
{
    private const int DefaultBatchSize = 500;
    private const int MaxResponseBytes = 64 << 10;

    /// <exception cref="ConfigException">A setting is missing or wrong.</exception>
    public static SinkSettings From(ConfigValues config)
    {
        var isConfluent = config.Find(SinkKeys.Url) is null && config.Find(SinkKeys.ApiUrl) is not null;
        var urlSetting = isConfluent ? SinkKeys.ApiUrl : SinkKeys.Url;
        var urlText = config.Find(urlSetting)
            ?? throw new ConfigException($"The required setting \"{SinkKeys.Url}\" is missing.");
        var url = Template.Parse(urlText);
        Addresses.CheckTemplate(urlSetting, url);

        var asArray = config.GetBoolean(SinkKeys.AsArray);
        var defaultBodyFormat = asArray ? "json" : "string";
        var bodyFormat = config.Find(SinkKeys.BodyFormat) ?? defaultBodyFormat;
        var (prefix, suffix, separator) = asArray ? ("[", "]", ",") : ReadBatchDelimiters(config, isConfluent);
        int? retries = config.Find(SinkKeys.Retries) is null ? null : config.GetInt(SinkKeys.Retries);
        return new SinkSettings(
            Url: url,
            Method: new HttpMethod(config.GetString(SinkKeys.Method).ToUpperInvariant()),
            Headers: ReadHeaders(config),
            MediaType: config.Find(SinkKeys.MediaType),
            IdempotencyHeader: config.GetString(SinkKeys.IdempotencyHeader),
            QuotesTexts: bodyFormat.Equals("json", StringComparison.OrdinalIgnoreCase),
            HasNumericDecimals: config.GetString(SinkKeys.Decimals)
                .Equals("NUMERIC", StringComparison.OrdinalIgnoreCase),
            BatchSize: ReadBatchSize(config, isConfluent, asArray),
            Prefix: prefix,
            Suffix: suffix,
            Separator: separator,
            NullValues: ReadNullBehavior(config, isConfluent),
            Retries: retries,
            Backoff: config.GetMs(SinkKeys.Backoff),
            RetryCodes: StatusCodes.Parse(config.GetString(SinkKeys.RetryCodes)),
            RejectCodes: StatusCodes.Parse(config.GetString(SinkKeys.RejectCodes)));
    }

    /// <exception cref="ConfigException">A setting is missing or wrong.</exception>
    public static ServiceCaller CreateCaller(ConfigValues config)
    {
        var timeout = ReadRequestTimeout(config);
        var proxy = CreateProxy(config);
        // The sink needs only a response's status code and error text, so long responses can be truncated.
        var options = new HttpCallerOptions(
            config.GetMs(SinkKeys.ConnectTimeout),
            timeout,
            MaxResponseBytes,
            proxy,
            FollowsRedirects: false,
            config.GetBoolean(SinkKeys.TrustAll))
        {
            TruncatesResponses = true,
            TimeoutSetting = SinkKeys.TimeoutSeconds
        };
        return new ServiceCaller(options, CreateAuthorization(config, options with { TruncatesResponses = false }));
    }

    private static List<KeyValuePair<string, Template>> ReadHeaders(ConfigValues config)
    {
        var configuredSeparator = config.GetString(SinkKeys.HeaderSeparator)[0];
        var headers = new List<KeyValuePair<string, Template>>();
        AddHeaders(SinkKeys.AdditionalHeaders, ',');
        AddHeaders(SinkKeys.Headers, configuredSeparator);
        AddHeaders(SinkKeys.SecretHeaders, configuredSeparator);
        return headers;

        void AddHeaders(string setting, char separator)
        {
            foreach (var (name, value) in HeaderList.Parse(setting, config.Find(setting) ?? "", separator))
            {
                headers.Add(KeyValuePair.Create(name, Template.Parse(value)));
            }
        }
    }

    private static int ReadBatchSize(ConfigValues config, bool isConfluent, bool asArray)
    {
        // As in Aiven's connector, setting only the batch size does not turn batching on.
        var hasBatches = config.GetBoolean(SinkKeys.Batching) || isConfluent || asArray;
        if (!hasBatches)
        {
            return 1;
        }

        if (config.Find(SinkKeys.BatchSize) is not null)
        {
            return config.GetInt(SinkKeys.BatchSize);
        }

        return isConfluent ? 1 : DefaultBatchSize;
    }

    private static (string Prefix, string Suffix, string Separator) ReadBatchDelimiters(
        ConfigValues config, bool isConfluent)
    {
        var defaultSuffix = isConfluent ? "" : "\n";
        var defaultSeparator = isConfluent ? "," : "\n";
        return (
            FindDelimiter(config, SinkKeys.BatchPrefix) ?? "",
            FindDelimiter(config, SinkKeys.BatchSuffix) ?? defaultSuffix,
            FindDelimiter(config, SinkKeys.BatchSeparator) ?? defaultSeparator);
    }

    private static NullBehavior ReadNullBehavior(ConfigValues config, bool isConfluent) =>
        config.Find(SinkKeys.NullValues)?.ToLowerInvariant() switch
        {
            "ignore" => NullBehavior.Ignore,
            "delete" => NullBehavior.Delete,
            "fail" => NullBehavior.Fail,
            _ => isConfluent ? NullBehavior.Ignore : NullBehavior.Fail,
        };

    private static TimeSpan ReadRequestTimeout(ConfigValues config)
    {
        if (config.Find(SinkKeys.RequestTimeout) is not null)
        {
            return config.GetMs(SinkKeys.RequestTimeout);
        }

        return TimeSpan.FromSeconds(config.GetInt(SinkKeys.TimeoutSeconds));
    }

    private static WebProxy? CreateProxy(ConfigValues config)
    {
        var host = config.Find(SinkKeys.ProxyHost);
        if (string.IsNullOrEmpty(host))
        {
            return null;
        }

        var proxy = new WebProxy(host, config.GetInt(SinkKeys.ProxyPort));
        if (config.Find(SinkKeys.ProxyUser) is { Length: > 0 } user)
        {
            proxy.Credentials = new NetworkCredential(user, config.Find(SinkKeys.ProxySecret));
        }

        return proxy;
    }

    private static Authorization CreateAuthorization(ConfigValues config, HttpCallerOptions options) =>
        (config.Find(SinkKeys.AuthType) ?? config.Find(SinkKeys.ConfluentAuthType))?.ToLowerInvariant() switch
        {
            "static" => Authorization.Fixed(config.GetString(SinkKeys.StaticAuth)),
            "basic" => Authorization.Basic(config.GetString(SinkKeys.User), config.Find(SinkKeys.Secret) ?? ""),
            "bearer" => Authorization.Fixed($"Bearer {config.GetString(SinkKeys.BearerToken)}"),
            "oauth2" => Authorization.Renewed(
                OAuth2Keys.Read(
                    config,
                    config.Find(SinkKeys.TokenUrl),
                    config.Find(SinkKeys.TokenProperty),
                    config.Find(SinkKeys.TokenMode)),
                options),
            _ => Authorization.None,
        };

    /// <summary>
    /// Reads a setting untrimmed, unlike the others, so that it keeps its spaces and line breaks. Backslash escapes are
    /// resolved.
    /// </summary>
    private static string? FindDelimiter(ConfigValues config, string name) =>
        config.Settings.GetValueOrDefault(name) is { } text ? Unescape(text) : null;

    private static string Unescape(string text) =>
        Regex.Replace(text, @"\\([nrt\\])", match => match.Groups[1].Value switch
        {
            "n" => "\n",
            "r" => "\r",
            "t" => "\t",
            _ => "\\",
        });
}
