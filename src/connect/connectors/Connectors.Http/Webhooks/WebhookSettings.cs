using System.Net;
using Milena.Connect.Common;

namespace Milena.Connectors.Http;

/// <summary>How a request shows that its sender knows the secret.</summary>
internal enum WebhookProof
{
    None,

    /// <summary>The request has the secret in a header.</summary>
    Secret,
    GitHub,
    Stripe,
}

/// <summary>The settings of the webhook source. They are specific to Milena.</summary>
/// <param name="Topics">
/// The topic for each path. A path that ends in an asterisk matches all paths with that prefix.
/// </param>
/// <param name="KeyPointer">Null for records without keys.</param>
internal sealed record WebhookSettings(
    IPEndPoint Listen,
    IReadOnlyList<KeyValuePair<string, string>> Topics,
    WebhookProof Proof,
    string Secret,
    string SecretHeader,
    long MaxBytes,
    int MaxRequests,
    TimeSpan Timeout,
    JsonPointer? KeyPointer,
    IReadOnlyList<string> Headers,
    IReadOnlyList<string> AllowedOrigins)
{
    public const string ListenKey = "webhook.listen";
    public const string TopicsKey = "webhook.topics";
    public const string SecretKey = "webhook.secret";
    public const string SecretHeaderKey = "webhook.secret.header";
    public const string SignatureKey = "webhook.signature";
    public const string MaxBytesKey = "webhook.max.bytes";
    public const string MaxRequestsKey = "webhook.max.requests";
    public const string TimeoutKey = "webhook.timeout.ms";
    public const string PointerKey = "webhook.key.pointer";
    public const string HeadersKey = "webhook.headers";
    public const string AllowedOriginsKey = "webhook.allowed.origins";

    public static ConfigDefinition Definition() =>
    [
        new(TopicsKey, ConfigType.String, "The topics by path: /orders=orders, /github/*=events.")
        {
            IsRequired = true, Importance = ConfigImportance.High, Group = "Webhook"
        },
        new(ListenKey, ConfigType.String, "The address and port to listen on. 0.0.0.0:8089 takes requests from other machines.")
        {
            Default = "127.0.0.1:8089", Importance = ConfigImportance.High, Group = "Webhook"
        },
        new(SecretKey, ConfigType.Password, "What senders must know. Left out, every request is taken.")
        {
            Importance = ConfigImportance.High, Group = "Security"
        },
        new(SignatureKey, ConfigType.String, "How senders show it: in a header (none), or by a signature as GitHub or Stripe make it.")
        {
            Default = "none", Group = "Security", AllowedValues = ["none", "github", "stripe"]
        },
        new(SecretHeaderKey, ConfigType.String, "The header with the secret. With Authorization, the word Bearer may stand before it.")
        {
            Default = "Authorization", Group = "Security"
        },
        new(AllowedOriginsKey, ConfigType.List, "The web sites whose pages may post: https://shop.example.com, or * for all.")
        {
            Default = "", Group = "Security"
        },
        new(MaxBytesKey, ConfigType.Long, "The largest body. Topics take 1 MiB by default.")
        {
            Default = "1000000", Group = "Limits", FindProblem = ConfigChecks.AtLeast(1)
        },
        new(MaxRequestsKey, ConfigType.Int, "The most requests at once.")
        {
            Default = "100", Group = "Limits", FindProblem = ConfigChecks.AtLeast(1)
        },
        new(TimeoutKey, ConfigType.Long, "How long a request waits for its record to arrive in the topic.")
        {
            Default = "30000", Group = "Limits", FindProblem = ConfigChecks.AtLeast(1)
        },
        new(PointerKey, ConfigType.String, "The record's key within a JSON body: /id.") { Group = "Records" },
        new(HeadersKey, ConfigType.List, "Headers of the request that the record gets as well: X-GitHub-Event.")
        {
            Default = "",
            Group = "Records",
        },
    ];

    /// <exception cref="ConfigException">A setting is wrong.</exception>
    public static WebhookSettings From(ConfigValues config)
    {
        var listen = config.GetString(ListenKey);
        var secret = config.Find(SecretKey) ?? "";
        var proof = config.GetString(SignatureKey).ToLowerInvariant() switch
        {
            "github" => WebhookProof.GitHub,
            "stripe" => WebhookProof.Stripe,
            _ => secret.Length > 0 ? WebhookProof.Secret : WebhookProof.None,
        };
        var topics = PairList.Parse(TopicsKey, config.GetString(TopicsKey));
        if (!IPEndPoint.TryParse(listen, out var endPoint) || !listen.Contains(':', StringComparison.Ordinal))
        {
            throw new ConfigException(
                $"{ListenKey} must be an address and a port such as 127.0.0.1:8089, and not '{listen}'.");
        }

        if (topics.Count == 0 || !topics.All(topic => topic.Key.StartsWith('/') && topic.Value.Length > 0))
        {
            throw new ConfigException($"{TopicsKey} must have paths and topics such as /orders=orders.");
        }

        if (secret.Length == 0 && proof != WebhookProof.None)
        {
            throw new ConfigException($"Signatures are checked with {SecretKey}, which is missing.");
        }

        var keyPointer = config.Find(PointerKey) is { Length: > 0 } pointer ? JsonPointer.Parse(pointer) : null;
        return new WebhookSettings(
            endPoint,
            topics,
            proof,
            secret,
            config.GetString(SecretHeaderKey),
            config.GetLong(MaxBytesKey),
            config.GetInt(MaxRequestsKey),
            config.GetMs(TimeoutKey),
            keyPointer,
            [.. config.GetList(HeadersKey).Where(text => text.Length > 0)],
            [.. config.GetList(AllowedOriginsKey).Where(text => text.Length > 0)]);
    }

    /// <summary>
    /// Whether a web page from this origin may post. Browsers send the Origin header with every POST, even if the
    /// page's host name resolves to this listener.
    /// </summary>
    public bool AllowsOrigin(string origin)
    {
        var reliesOnLoopback = Proof == WebhookProof.None && IPAddress.IsLoopback(Listen.Address);
        if (!reliesOnLoopback && AllowedOrigins.Count == 0)
        {
            return true;
        }

        var isLocalPage = Uri.TryCreate(origin, UriKind.Absolute, out var site) && site.IsLoopback;
        return isLocalPage
            || AllowedOrigins.Contains("*")
            || AllowedOrigins.Contains(origin, StringComparer.OrdinalIgnoreCase);
    }

    /// <returns>Null if no topic is configured for the path.</returns>
    public string? FindTopic(string path) => Topics.FirstOrDefault(topic => IsPathMatch(topic.Key, path)).Value;

    private static bool IsPathMatch(string pattern, string path)
    {
        if (pattern.EndsWith('*'))
        {
            return path.StartsWith(pattern[..^1], StringComparison.Ordinal);
        }

        return path.TrimEnd('/') == pattern.TrimEnd('/');
    }
}
