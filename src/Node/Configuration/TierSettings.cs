using Milena.ObjectStorage;
using Milena.Tier;

namespace Milena.Node.Configuration;

/// <param name="Place">The store's location without credentials. The same store always gives the same string.</param>
public sealed record TierChoice(string Place, Func<ITierStore> Open);

/// <summary>Which store the tiered storage has: a folder, or a bucket.</summary>
internal static class TierSettings
{
    /// <summary>The settings for buckets.</summary>
    public static IReadOnlyList<string> Keys { get; } =
        [S3TierStore.UrlName, S3TierStore.RegionName, S3TierStore.PathStyleName, S3TierStore.KeyIdName, S3TierStore.SecretName];

    /// <returns>Null where no store is named.</returns>
    /// <exception cref="StartupException">The settings name no usable store. The message contains no credentials.</exception>
    public static TierChoice? Read(IReadOnlyDictionary<string, string> own)
    {
        if (own.GetValueOrDefault(NodeKeys.TierUrl) is not { Length: > 0 } url)
        {
            return null;
        }

        if (url.StartsWith("file:///", StringComparison.Ordinal) && Uri.TryCreate(url, UriKind.Absolute, out var address)
            && address is { IsFile: true, IsUnc: false })
        {
            var folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(address.LocalPath));
            return new TierChoice(new Uri(folder).AbsoluteUri, () => new FolderTierStore(folder));
        }

        var parts = url.Split('/', 4);
        if (parts is not ["s3:", "", { Length: > 0 } bucket, ..] || bucket.AsSpan().IndexOfAny("@:?#%") >= 0)
        {
            // Do not print a URL with '@': it may hold credentials, as other tools accept them there.
            throw new StartupException(url.Contains('@', StringComparison.Ordinal)
                ? $"{NodeKeys.TierUrl} takes no credentials: set {S3TierStore.KeyIdName} and {S3TierStore.SecretName}, "
                    + "or the variables that Amazon's tools read."
                : $"'{url}' is no value for {NodeKeys.TierUrl}: it takes the address of a folder, such as file:///mnt/share/milena, or of a bucket, "
                    + "such as s3://bucket/prefix.");
        }

        var prefix = parts.Length > 3 ? parts[3].Trim('/') : "";
        var settings = new S3Settings
        {
            Bucket = bucket,
            Prefix = prefix.Length > 0 ? $"{prefix}/" : "",
            Url = StoreUrlOf(Given(S3TierStore.UrlName)),
            Region = Given(S3TierStore.RegionName) ?? Variable("AWS_REGION") ?? Variable("AWS_DEFAULT_REGION"),
            PathStyle = Given(S3TierStore.PathStyleName) is not { } style || (bool.TryParse(style, out var isPath)
                ? isPath
                : throw new StartupException($"'{style}' is no value for {S3TierStore.PathStyleName}: it takes true or false.")),
            KeyId = Given(S3TierStore.KeyIdName),
            Secret = Given(S3TierStore.SecretName),
        };
        return settings.KeyId is null == settings.Secret is null
            ? new TierChoice(
                $"s3://{bucket}/{prefix}".TrimEnd('/') + (settings.Url is { } server ? $" at {server.TrimEnd('/')}" : ""),
                () => new S3TierStore(settings))
            : throw new StartupException($"{S3TierStore.KeyIdName} and {S3TierStore.SecretName} need each other: one of them is not set.");

        string? Given(string key) => own.GetValueOrDefault(key) is { Length: > 0 } value ? value : null;
    }

    private static string? StoreUrlOf(string? url) =>
        url is null || (Uri.TryCreate(url, UriKind.Absolute, out var address) && address is { Scheme: "http" or "https", UserInfo: "" }) ? url
        : throw new StartupException($"{S3TierStore.UrlName} must be a URL without credentials, such as http://minio:9000.");

    private static string? Variable(string name) => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;
}
