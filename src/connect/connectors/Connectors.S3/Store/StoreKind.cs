using System.Net;
using Milena.Connect.Common;
using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>
/// Encapsulates the differences between the S3, Azure and Google connectors: their setting names, and how a bucket is
/// opened from those settings.
/// </summary>
/// <param name="prefix">The prefix of the store-specific settings, without the dot.</param>
internal abstract class StoreKind(string prefix)
{
    public const string Url = "store.url";

    /// <summary>The timeout of one request, which sends at most one part.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    /// <summary>The timeout of the request to the store during validation.</summary>
    public TimeSpan CheckTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The Java package of Confluent's connector.</summary>
    public abstract string Package { get; }

    /// <summary>The setting that names the bucket.</summary>
    public abstract string BucketName { get; }

    public virtual string PartSize => $"{prefix}.part.size";

    public virtual string Compression => $"{prefix}.compression.type";

    public virtual string CompressionLevel => $"{prefix}.compression.level";

    public string PollInterval => $"{prefix}.poll.interval.ms";

    /// <summary>Settings of Confluent's connectors for this store that have no effect here.</summary>
    public abstract IReadOnlyList<string> WithoutEffect { get; }

    protected virtual string Retries => $"{prefix}.part.retries";

    private string ProxyUrl => $"{prefix}.proxy.url";

    private string ProxyUser => $"{prefix}.proxy.user";

    private string ProxyPassword => $"{prefix}.proxy.password";

    public static string? FindUrlProblem(object value)
    {
        var text = (string)value;
        var isHttpUrl = Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https";
        return text == "" || isHttpUrl ? null : "It must be a URL such as http://minio:9000";
    }

    /// <summary>The connection settings, which sinks and sources share.</summary>
    public IEnumerable<ConfigKey> Keys()
    {
        var storeKeys = OwnKeys().ToList();
        var group = storeKeys[0].Group;
        return
        [
            .. storeKeys,
            new(Retries, ConfigType.Int, "How often a request is repeated before the connector makes a longer pause.")
            {
                Default = "3", Group = group, FindProblem = ConfigChecks.AtLeast(0)
            },
            new(ProxyUrl, ConfigType.String, "An HTTP proxy on the way to the store.")
            {
                Importance = ConfigImportance.Low, Group = group, FindProblem = FindUrlProblem
            },
            new(ProxyUser, ConfigType.String, "The proxy's user.") { Importance = ConfigImportance.Low, Group = group },
            new(ProxyPassword, ConfigType.Password, "The proxy's password.")
            {
                Importance = ConfigImportance.Low,
                Group = group,
            },
        ];
    }

    /// <summary>The store's settings for writing.</summary>
    public virtual IEnumerable<ConfigKey> SinkKeys() =>
    [
        new(PartSize, ConfigType.Int, "Larger objects are sent in parts of so many bytes.")
        {
            Default = "26214400",
            Group = OwnKeys().First().Group,
            FindProblem = ConfigChecks.AtLeast(ObjectUpload.MinPartBytes)
        },
    ];

    /// <summary>
    /// Validates the store's settings together. If they are valid and <paramref name="others"/> has no problems either,
    /// checks that the bucket exists.
    /// </summary>
    public async ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, IEnumerable<ConfigProblem> others, CancellationToken cancellation)
    {
        List<ConfigProblem> problems = [.. FindProblems(config), .. others];
        if (problems.Count > 0)
        {
            return problems;
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(CheckTimeout);
        try
        {
            using var bucket = Open(config);
            if (!await bucket.IsMissingAsync(timeout.Token))
            {
                return [];
            }

            var message = $"{ObjectStore.Capitalize(bucket.Where)} does not exist. Create it first.";
            return [new ConfigProblem(BucketName, message)];
        }
        catch (ConfigException e)
        {
            return [new ConfigProblem(BucketName, e.Message)];
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            // An unavailable store is no configuration error: the task waits for it.
            return [];
        }
    }

    /// <exception cref="ConfigException">Settings contradict each other.</exception>
    public abstract Bucket Open(ConfigValues config);

    protected static string? FindNonEmpty(ConfigValues config, string name) =>
        config.Find(name) is { Length: > 0 } value ? value : null;

    /// <summary>The settings that are specific to this store.</summary>
    protected abstract IEnumerable<ConfigKey> OwnKeys();

    protected abstract IEnumerable<ConfigProblem> FindProblems(ConfigValues config);

    /// <summary>Applies the URL, proxy, retry and timeout settings, which all stores share.</summary>
    protected T WithCommonSettings<T>(T settings, ConfigValues config)
        where T : BucketSettings
    {
        var proxy = FindNonEmpty(config, ProxyUrl) is { } url ? new Uri(url) : null;
        var proxyLogin = FindProxyLogin(config, proxy);
        return settings with
        {
            Url = FindNonEmpty(config, Url),
            Proxy = proxy,
            ProxyLogin = proxyLogin,
            Retries = config.GetInt(Retries),
            AttemptTimeout = Timeout,
        };
    }

    /// <summary>The settings take precedence over the user and password in the proxy's URL.</summary>
    private NetworkCredential? FindProxyLogin(ConfigValues config, Uri? proxy)
    {
        var userInfo = proxy?.UserInfo.Split(':', 2) ?? [""];
        var user = config.Find(ProxyUser) ?? Uri.UnescapeDataString(userInfo[0]);
        if (user.Length == 0)
        {
            return null;
        }

        return new NetworkCredential(user, config.Find(ProxyPassword) ?? Uri.UnescapeDataString(userInfo[^1]));
    }
}
