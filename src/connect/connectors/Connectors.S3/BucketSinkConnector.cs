namespace Milena.Connectors.S3;

/// <summary>Writes records to objects in Amazon S3 or in an S3-compatible store.</summary>
[Plugin("io.confluent.connect.s3.S3SinkConnector")]
[Plugin("io.confluent.connect.s3.S3Connector")]
public sealed class S3SinkConnector() : BucketSinkConnector(new S3Kind());

/// <summary>Writes records into the blobs of Azure Blob Storage.</summary>
[Plugin("io.confluent.connect.azure.blob.AzureBlobStorageSinkConnector")]
public sealed class AzureBlobStorageSinkConnector() : BucketSinkConnector(new AzureKind());

/// <summary>Writes records into the objects of Google Cloud Storage.</summary>
[Plugin("io.confluent.connect.gcs.GcsSinkConnector")]
public sealed class GcsSinkConnector() : BucketSinkConnector(new GcsKind());

/// <summary>Writes records into the objects of a bucket.</summary>
public abstract class BucketSinkConnector : SinkConnector
{
    private readonly StoreKind _kind;
    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    private protected BucketSinkConnector(StoreKind kind)
    {
        _kind = kind;
        Config = SinkConfig.Definition(kind);
    }

    public override ConfigDefinition Config { get; }

    public override IEnumerable<string> OtherKeys => [.. SinkConfig.IgnoredSettings, .. _kind.WithoutEffect];

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation) =>
        _kind.FindProblemsAsync(config, ConfigCheck.FindProblems(config, _kind), cancellation);

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        foreach (var (subject, sentence) in ConfigCheck.Describe(config, _kind))
        {
            context.ReportStatus(subject, sentence);
        }

        return Task.CompletedTask;
    }

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([.. Enumerable.Repeat(_settings, max)]);

    public override bool WritesExactlyOnce(ConfigValues config) => true;

    public override SinkTask CreateTask() => new S3SinkTask(TimeProvider.System, _kind);
}
