using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>Google Cloud Storage.</summary>
internal sealed class GcsKind() : StoreKind("gcs")
{
    private const string Name = "gcs.bucket.name";
    private const string KeyPath = "gcs.credentials.path";
    private const string KeyJson = "gcs.credentials.json";
    private const string Provider = "gcs.credentials.provider.class";
    private const string Group = "GCS";

    public override string Package => "io.confluent.connect.gcs";

    public override string BucketName => Name;

    public override IReadOnlyList<string> WithoutEffect => ["gcs.retry.backoff.ms"];

    public override Bucket Open(ConfigValues config)
    {
        var settings = new GcsSettings
        {
            Bucket = config.GetString(Name),
            Prefix = "",
            KeyJson = FindNonEmpty(config, KeyJson),
            KeyPath = FindNonEmpty(config, KeyPath),
        };
        return new GcsBucket(
            WithCommonSettings(settings, config), new GcsSettingNames(Name, $"set {KeyPath} or {KeyJson}"));
    }

    protected override IEnumerable<ConfigKey> OwnKeys() =>
    [
        new(Name, ConfigType.String, "The bucket. It must exist.")
        {
            IsRequired = true, Importance = ConfigImportance.High, Group = Group,
            FindProblem = value => ((string)value).Length > 0 ? null : "A name is needed"
        },
        new(KeyPath, ConfigType.String, "A file with the key of a service account. Left out, credentials are looked for where Google's tools do.")
        {
            IsPath = true, Importance = ConfigImportance.High, Group = Group
        },
        new(KeyJson, ConfigType.Password, "The key itself, in place of its file.")
        {
            Importance = ConfigImportance.High,
            Group = Group,
        },
        new(Url, ConfigType.String, "Another server than Google's, such as an emulator.")
        {
            Group = Group,
            FindProblem = FindUrlProblem,
        },
    ];

    protected override IEnumerable<ConfigProblem> FindProblems(ConfigValues config)
    {
        if (FindNonEmpty(config, KeyPath) is not null && FindNonEmpty(config, KeyJson) is not null)
        {
            yield return new ConfigProblem(KeyJson, $"Set {KeyPath} or {KeyJson}, not both.");
        }

        if (config.Settings.GetValueOrDefault(Provider) is { Length: > 0 })
        {
            yield return new ConfigProblem(
                KeyPath, $"There are no classes for {Provider} here. Set {KeyPath} or {KeyJson}.");
        }
    }
}
