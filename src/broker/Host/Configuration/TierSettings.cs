using Milena.ObjectStorage;
using Milena.Tier;

namespace Milena.Host.Configuration;

/// <summary>The configured store for tiered storage, and a function that opens it.</summary>
/// <param name="Place">The store's location without credentials. The same store always gives the same string.</param>
public sealed record TierChoice(string Place, Func<ITierStore> Open);

/// <summary>Reads the settings that select the store for tiered storage: a folder or a bucket.</summary>
/// <remarks>Bucket settings are named like those of the matching connector, after <c>milena.tier.</c></remarks>
internal static class TierSettings
{
    private const string StoreUrl = "milena.tier.store.url";
    private const string Region = "milena.tier.s3.region";
    private const string PathStyle = "milena.tier.s3.path.style.access.enabled";
    private const string KeyId = "milena.tier.aws.access.key.id";
    private const string Secret = "milena.tier.aws.secret.access.key";
    private const string Account = "milena.tier.azblob.account.name";
    private const string AccountKey = "milena.tier.azblob.account.key";
    private const string SasToken = "milena.tier.azblob.sas.token";
    private const string KeyPath = "milena.tier.gcs.credentials.path";

    private const string S3CredentialsHint = $"set {KeyId} and {Secret}, or the variables that Amazon's tools read";
    private const string GcsCredentialsHint = $"set {KeyPath}, or the variable GOOGLE_APPLICATION_CREDENTIALS";

    /// <summary>The settings for buckets.</summary>
    public static IReadOnlyList<string> Keys { get; } =
        [StoreUrl, Region, PathStyle, KeyId, Secret, Account, AccountKey, SasToken, KeyPath];

    private static AzureSettingNames AzureNames => new(NodeKeys.TierUrl, Account, AccountKey, SasToken);

    /// <returns>Null if no store is configured.</returns>
    /// <exception cref="StartupException">
    /// The settings name no usable store. The message contains no credentials.
    /// </exception>
    public static TierChoice? Read(IReadOnlyDictionary<string, string> nodeSettings)
    {
        if (FindSetting(nodeSettings, NodeKeys.TierUrl) is not { } url)
        {
            return null;
        }

        if (url.StartsWith("file:///", StringComparison.Ordinal)
            && Uri.TryCreate(url, UriKind.Absolute, out var address)
            && address is { IsFile: true, IsUnc: false })
        {
            var folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(address.LocalPath));
            return new TierChoice(new Uri(folder).AbsoluteUri, () => new FolderTierStore(folder));
        }

        return ReadBucket(url, nodeSettings);
    }

    private static TierChoice ReadBucket(string url, IReadOnlyDictionary<string, string> nodeSettings)
    {
        if (BucketAddress.Parse(url) is not { } address)
        {
            throw CreateInvalidUrlError(url);
        }

        var server = ValidateStoreUrl(FindSetting(nodeSettings, StoreUrl));
        var openBucket = address.Scheme switch
        {
            BucketAddress.Azure => ReadAzure(address, server, nodeSettings),
            BucketAddress.Gcs => ReadGcs(address, server, nodeSettings),
            _ => ReadS3(address, server, nodeSettings),
        };
        var location = server?.TrimEnd('/');
        if (location is null && address.Scheme == BucketAddress.Azure)
        {
            // The name of a container is unique only within its account.
            location = FindSetting(nodeSettings, Account);
        }

        var place = location is null ? $"{address}" : $"{address} at {location}";
        return new TierChoice(place, () => new BucketTierStore(openBucket()));
    }

    private static StartupException CreateInvalidUrlError(string url)
    {
        if (!BucketAddress.MayHoldCredentials(url))
        {
            return new StartupException(
                $"'{url}' is no value for {NodeKeys.TierUrl}: it takes the address of a folder, such as file:///mnt/share/milena, or of a bucket, "
                    + $"such as {BucketAddress.Examples}.");
        }

        var scheme = url.Split(':')[0];
        var hint = scheme switch
        {
            BucketAddress.Azure => AzureNames.Credentials,
            BucketAddress.Gcs => GcsCredentialsHint,
            _ => S3CredentialsHint,
        };
        return new StartupException($"{NodeKeys.TierUrl} takes no credentials: {hint}.");
    }

    private static Func<Bucket> ReadS3(
        BucketAddress address, string? server, IReadOnlyDictionary<string, string> nodeSettings)
    {
        var settings = new S3Settings
        {
            Bucket = address.Bucket,
            Prefix = address.Prefix,
            Url = server,
            Region = FindSetting(nodeSettings, Region)
                ?? FindVariable("AWS_REGION") ?? FindVariable("AWS_DEFAULT_REGION"),
            PathStyle = ReadPathStyle(nodeSettings),
            KeyId = FindSetting(nodeSettings, KeyId),
            Secret = FindSetting(nodeSettings, Secret),
        };
        var hasKeyId = settings.KeyId is not null;
        var hasSecret = settings.Secret is not null;
        if (hasKeyId != hasSecret)
        {
            throw new StartupException($"{KeyId} and {Secret} need each other: one of them is not set.");
        }

        return () => new S3Bucket(settings, new S3SettingNames(NodeKeys.TierUrl, StoreUrl, Region, S3CredentialsHint));
    }

    private static bool ReadPathStyle(IReadOnlyDictionary<string, string> nodeSettings)
    {
        if (FindSetting(nodeSettings, PathStyle) is not { } text)
        {
            return true;
        }

        if (!bool.TryParse(text, out var isPathStyle))
        {
            throw new StartupException($"'{text}' is no value for {PathStyle}: it takes true or false.");
        }

        return isPathStyle;
    }

    private static Func<Bucket> ReadAzure(
        BucketAddress address, string? server, IReadOnlyDictionary<string, string> nodeSettings)
    {
        var settings = new AzureSettings
        {
            Bucket = address.Bucket,
            Prefix = address.Prefix,
            Url = server,
            Account = FindSetting(nodeSettings, Account),
            Key = FindSetting(nodeSettings, AccountKey),
            SasToken = FindSetting(nodeSettings, SasToken),
        };
        if (settings.FindProblem(AzureNames) is { } problem)
        {
            throw new StartupException(problem);
        }

        return () => new AzureBucket(settings, AzureNames);
    }

    private static Func<Bucket> ReadGcs(
        BucketAddress address, string? server, IReadOnlyDictionary<string, string> nodeSettings)
    {
        var settings = new GcsSettings
        {
            Bucket = address.Bucket,
            Prefix = address.Prefix,
            Url = server,
            KeyPath = FindSetting(nodeSettings, KeyPath),
        };
        return () => new GcsBucket(settings, new GcsSettingNames(NodeKeys.TierUrl, GcsCredentialsHint));
    }

    private static string? ValidateStoreUrl(string? url)
    {
        if (url is null)
        {
            return null;
        }

        var isValid = Uri.TryCreate(url, UriKind.Absolute, out var address)
            && address is { Scheme: "http" or "https", UserInfo: "", Query: "" };
        if (!isValid)
        {
            throw new StartupException($"{StoreUrl} must be a URL without credentials, such as http://minio:9000.");
        }

        return url;
    }

    private static string? FindSetting(IReadOnlyDictionary<string, string> nodeSettings, string key) =>
        nodeSettings.GetValueOrDefault(key) is { Length: > 0 } value ? value : null;

    private static string? FindVariable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;
}
