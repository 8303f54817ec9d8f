using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>Amazon S3 and S3-compatible stores.</summary>
/// <param name="reads">
/// Whether the connector is the source, which needs other rights and has no settings for writing.
/// </param>
internal sealed class S3Kind(bool reads = false) : StoreKind("s3")
{
    public override string Package => "io.confluent.connect.s3";

    public override string BucketName => StoreConfig.Bucket;

    public override IReadOnlyList<string> WithoutEffect =>
        [
            "s3.elastic.buffer.enable",
            "s3.elastic.buffer.init.capacity",
            "s3.http.send.expect.continue",
            "s3.retry.backoff.ms",
            "s3.send.digest",
        ];

    public override IEnumerable<ConfigKey> SinkKeys() => StoreConfig.SinkKeys();

    public override Bucket Open(ConfigValues config)
    {
        var settings = new S3Settings
        {
            Bucket = config.GetString(StoreConfig.Bucket),
            Prefix = "",
            Region = ConfigCheck.IsExplicitlySet(config, StoreConfig.Region)
                ? FindNonEmpty(config, StoreConfig.Region)
                : null,
            PathStyle = config.GetBoolean(StoreConfig.PathStyle),
            Accelerates = config.GetBoolean(StoreConfig.Accelerates),
            KeyId = FindNonEmpty(config, StoreConfig.KeyId),
            Secret = FindNonEmpty(config, StoreConfig.Secret),
            IsAnonymous = SinkConfig.GetSimpleClassName(config.GetString(StoreConfig.Provider))
                == "AnonymousCredentialsProvider",
            Acl = FindSinkSetting(config, StoreConfig.Acl),
            Encryption = FindSinkSetting(config, StoreConfig.Encryption),
            KmsKey = FindSinkSetting(config, StoreConfig.KmsKey),
            CustomerKey = FindNonEmpty(config, StoreConfig.CustomerKey),
        };
        var credentialsAdvice = $"set {StoreConfig.KeyId} and {StoreConfig.Secret}";
        var permissions = reads ? "s3:ListBucket and s3:GetObject" : "s3:PutObject and s3:AbortMultipartUpload";
        var names = new S3SettingNames(StoreConfig.Bucket, Url, StoreConfig.Region, credentialsAdvice, permissions);
        if (HasIncompleteAccessKey(config))
        {
            throw new ConfigException($"{StoreConfig.KeyId} and {StoreConfig.Secret} belong together.");
        }

        return new S3Bucket(WithCommonSettings(settings, config), names);
    }

    protected override IEnumerable<ConfigKey> OwnKeys() => StoreConfig.Keys();

    protected override IEnumerable<ConfigProblem> FindProblems(ConfigValues config)
    {
        if (config.GetBoolean(StoreConfig.Accelerates) && ConfigCheck.IsExplicitlySet(config, StoreConfig.PathStyle)
            && config.GetBoolean(StoreConfig.PathStyle))
        {
            yield return new ConfigProblem(
                StoreConfig.PathStyle, $"{StoreConfig.Accelerates}=true needs {StoreConfig.PathStyle}=false.");
        }

        if (HasIncompleteAccessKey(config))
        {
            yield return new ConfigProblem(
                StoreConfig.KeyId, $"{StoreConfig.KeyId} and {StoreConfig.Secret} belong together.");
        }
    }

    private string? FindSinkSetting(ConfigValues config, string name) => reads ? null : FindNonEmpty(config, name);

    private static bool HasIncompleteAccessKey(ConfigValues config)
    {
        var hasKeyId = FindNonEmpty(config, StoreConfig.KeyId) is not null;
        var hasSecret = FindNonEmpty(config, StoreConfig.Secret) is not null;
        return hasKeyId != hasSecret;
    }
}
