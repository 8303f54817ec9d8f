namespace Milena.Connectors.S3;

/// <summary>Reads back the records that the sink has written into S3.</summary>
[Plugin("io.confluent.connect.s3.source.S3SourceConnector")]
public sealed class S3SourceConnector() : BucketSourceConnector(new S3Kind(reads: true));

/// <summary>Reads back the records that the sink has written into Azure Blob Storage.</summary>
[Plugin("io.confluent.connect.azure.blob.storage.AzureBlobStorageSourceConnector")]
public sealed class AzureBlobStorageSourceConnector() : BucketSourceConnector(new AzureKind());

/// <summary>Reads back the records that the sink has written into Google Cloud Storage.</summary>
[Plugin("io.confluent.connect.gcs.GcsSourceConnector")]
public sealed class GcsSourceConnector() : BucketSourceConnector(new GcsKind());

/// <summary>Reads back the records that a <see cref="BucketSinkConnector"/> has written.</summary>
public abstract class BucketSourceConnector : SourceConnector
{
    private readonly StoreKind _kind;
    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    private protected BucketSourceConnector(StoreKind kind)
    {
        _kind = kind;
        Config = SourceConfig.Definition(kind);
    }

    public override ConfigDefinition Config { get; }

    public override IEnumerable<string> OtherKeys => [.. SourceConfig.IgnoredSettings, .. _kind.WithoutEffect];

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation) =>
        _kind.FindProblemsAsync(config, SourceConfig.FindProblems(config), cancellation);

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        context.ReportStatus(
            "settings", ConfigCheck.DescribeIgnored(config, SourceConfig.IgnoredSettings.Concat(_kind.WithoutEffect)));
        return Task.CompletedTask;
    }

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([.. Enumerable.Range(0, max).Select(task => CreateTaskSettings(task, max))]);

    public override bool? IsExactlyOnce(ConfigValues config) => true;

    public override void CheckOffset(
        IReadOnlyDictionary<string, object?> partition, IReadOnlyDictionary<string, object?>? offset) =>
        ReadPosition.Check(partition, offset);

    public override SourceTask CreateTask() => new BucketSourceTask(_kind);

    private Dictionary<string, string?> CreateTaskSettings(int task, int taskCount) =>
        new(_settings) { [SourceConfig.Share] = $"{task}/{taskCount}" };
}
