using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>Azure Blob Storage.</summary>
internal sealed class AzureKind() : StoreKind("azblob")
{
    private const string Container = "azblob.container.name";
    private const string Account = "azblob.account.name";
    private const string Key = "azblob.account.key";
    private const string SasToken = "azblob.sas.token";
    private const string ConnectionString = "azblob.connection.string";
    private const string Group = "Azure";

    private static readonly AzureSettingNames Names = new(Container, Account, Key, SasToken);

    public override string Package => "io.confluent.connect.azure.blob";

    public override string BucketName => Container;

    public override string PartSize => "azblob.block.size";

    public override string Compression => "az.compression.type";

    public override string CompressionLevel => "az.compression.level";

    public override IReadOnlyList<string> WithoutEffect =>
    [
        "azblob.connection.timeout.ms",
        "azblob.retry.backoff.ms",
        "azblob.retry.max.backoff.ms",
        "azblob.retry.secondary.host",
        "azblob.retry.type"
    ];

    protected override string Retries => "azblob.retry.retries";

    public override Bucket Open(ConfigValues config)
    {
        try
        {
            return new AzureBucket(ReadSettings(config), Names);
        }
        catch (StoreException e)
        {
            throw new ConfigException(e.Message, e);
        }
    }

    protected override IEnumerable<ConfigKey> OwnKeys() =>
    [
        new(Account, ConfigType.String, "The storage account.") { Importance = ConfigImportance.High, Group = Group },
        new(Key, ConfigType.Password, "The account's key. Left out, credentials are looked for where Azure's tools do: environment, identity.")
        {
            Importance = ConfigImportance.High, Group = Group
        },
        new(Container, ConfigType.String, "The container. It must exist.")
        {
            Default = "default",
            Importance = ConfigImportance.High,
            Group = Group,
        },
        new(SasToken, ConfigType.Password, "A shared access signature, in place of the key.") { Group = Group },
        new(ConnectionString, ConfigType.Password, "Account, server and credentials in one, in place of their settings.") { Group = Group },
        new(Url, ConfigType.String, "The account's URL outside of Azure's public cloud, such as http://azurite:10000/devstoreaccount1.")
        {
            Group = Group, FindProblem = FindUrlProblem
        },
    ];

    protected override IEnumerable<ConfigProblem> FindProblems(ConfigValues config)
    {
        if (FindNonEmpty(config, ConnectionString) is not null && FindNonEmpty(config, Url) is not null)
        {
            yield return new ConfigProblem(
                Url, $"{ConnectionString} names the server itself. Leave out one of the two.");
        }
        else if (ReadSettings(config).FindProblem(Names) is { } problem)
        {
            // The message names the faulty setting, so report the problem under that setting.
            var named = Array.Find([Container, Account], name => problem.Contains(name, StringComparison.Ordinal));
            yield return new ConfigProblem(named ?? Key, problem);
        }
    }

    private AzureSettings ReadSettings(ConfigValues config)
    {
        var settings = new AzureSettings
        {
            Bucket = config.GetString(Container),
            Prefix = "",
            Account = FindNonEmpty(config, Account),
            Key = FindNonEmpty(config, Key),
            SasToken = FindNonEmpty(config, SasToken),
            ConnectionString = FindNonEmpty(config, ConnectionString),
        };
        return WithCommonSettings(settings, config);
    }
}
