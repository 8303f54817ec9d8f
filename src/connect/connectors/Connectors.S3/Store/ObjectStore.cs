using System.Net;
using Microsoft.Extensions.Logging;
using Milena.Connect.Api;
using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>The bucket that the connector's settings describe. Thread-safe.</summary>
internal sealed partial class ObjectStore(ConfigValues config, ILogger log) : IDisposable
{
    /// <summary>The timeout of one request, which sends at most one part.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    private static readonly S3SettingNames Names = new(
        StoreConfig.Bucket, StoreConfig.Url, StoreConfig.Region, $"set {StoreConfig.KeyId} and {StoreConfig.Secret}",
        "s3:PutObject and s3:AbortMultipartUpload");

    private readonly int _partBytes = config.GetInt(StoreConfig.PartSize);

    /// <summary>Set when the store or the credentials do not allow listing incomplete uploads.</summary>
    private volatile bool _cannotList;

    public S3Bucket Bucket { get; } = new(SettingsOf(config), Names);

    /// <summary>The bucket and its store, for the beginning of a sentence.</summary>
    public string Where => Capitalize(Bucket.Where);

    public static string Capitalize(string text) => $"{char.ToUpperInvariant(text[0])}{text[1..]}";

    public ObjectUpload Upload(string key, long expectedBytes) => Bucket.Upload(key, _partBytes, expectedBytes);

    /// <summary>Removes the parts of an object that a crash left incomplete, if the store lists them.</summary>
    /// <exception cref="S3Exception">The store is unavailable or overloaded.</exception>
    public async Task RemovePartsAsync(string key, CancellationToken cancellation)
    {
        try
        {
            await (_cannotList ? Task.CompletedTask : Bucket.AbortUploadsAsync(key, cancellation));
        }
        catch (IOException e) when (e is not S3Exception { IsTemporary: true })
        {
            _cannotList = true;
            KeepsParts(log, Capitalize(e.Message));
        }
    }

    public void Dispose() => Bucket.Dispose();

    /// <exception cref="ConfigException">Settings contradict each other.</exception>
    private static S3Settings SettingsOf(ConfigValues config)
    {
        var proxy = Given(StoreConfig.ProxyUrl) is { } url ? new Uri(url) : null;
        var login = proxy?.UserInfo.Split(':', 2) ?? [""];
        var user = config.Find(StoreConfig.ProxyUser) ?? Uri.UnescapeDataString(login[0]);
        var settings = new S3Settings
        {
            Bucket = config.GetString(StoreConfig.Bucket),
            Prefix = "",
            Url = Given(StoreConfig.Url),
            Region = config.Settings.GetValueOrDefault(StoreConfig.Region) is null ? null : Given(StoreConfig.Region),
            PathStyle = config.GetBoolean(StoreConfig.PathStyle),
            Accelerates = config.GetBoolean(StoreConfig.Accelerates),
            Proxy = proxy,
            ProxyLogin = user.Length > 0
                ? new NetworkCredential(user, config.Find(StoreConfig.ProxyPassword) ?? Uri.UnescapeDataString(login[^1]))
                : null,
            KeyId = Given(StoreConfig.KeyId),
            Secret = Given(StoreConfig.Secret),
            IsAnonymous = SinkConfig.ClassName(config.GetString(StoreConfig.Provider)) == "AnonymousCredentialsProvider",
            Acl = Given(StoreConfig.Acl),
            Encryption = Given(StoreConfig.Encryption),
            KmsKey = Given(StoreConfig.KmsKey),
            CustomerKey = Given(StoreConfig.CustomerKey),
            Retries = config.GetInt(StoreConfig.Retries),
            AttemptPatience = Patience,
        };
        return settings.KeyId is null == settings.Secret is null
            ? settings
            : throw new ConfigException($"{StoreConfig.KeyId} and {StoreConfig.Secret} belong together.");

        string? Given(string name) => config.Find(name) is { Length: > 0 } value ? value : null;
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Parts of objects that were sent before a crash stay in the store, because it does not list them. "
            + "A lifecycle rule can remove them. {Reason}")]
    private static partial void KeepsParts(ILogger log, string reason);
}
