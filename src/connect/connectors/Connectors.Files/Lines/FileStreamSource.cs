using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Brings the lines of one file into a topic, including lines that are appended later.</summary>
[Plugin("org.apache.kafka.connect.file.FileStreamSourceConnector")]
public sealed class FileStreamSourceConnector : SourceConnector
{
    internal const string File = "file";
    internal const string Topic = "topic";
    internal const string BatchSize = "batch.size";
    internal const string PartitionKey = "filename";

    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    public override ConfigDefinition Config { get; } = Definition();

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        return Task.CompletedTask;
    }

    /// <summary>Always makes one task, because there is only one file.</summary>
    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([_settings]);

    public override SourceTask CreateTask() => new FileStreamSourceTask();

    /// <summary>Always true: the offset is the exact position after a line.</summary>
    public override bool? IsExactlyOnce(ConfigValues config) => true;

    public override void CheckOffset(
        IReadOnlyDictionary<string, object?> partition, IReadOnlyDictionary<string, object?>? offset)
    {
        if (partition.Count != 1 || !partition.ContainsKey(PartitionKey))
        {
            throw new ConnectException($"The partition of this connector is {{\"{PartitionKey}\": \"...\"}}.");
        }

        if (offset is not null && offset.GetValueOrDefault(LineOffset.Key) is not >= 0L)
        {
            throw new ConnectException(
                $"The offset of this connector is {{\"{LineOffset.Key}\": N}}, with the byte to go on at.");
        }
    }

    internal static ConfigDefinition Definition() =>
    [
        new(File, ConfigType.String, "Source filename.")
        {
            IsRequired = true,
            IsPath = true,
            Importance = ConfigImportance.High,
        },
        new(Topic, ConfigType.String, "The topic that gets the lines.")
        {
            IsRequired = true,
            Importance = ConfigImportance.High,
            FindProblem = value => ((string)value).Length == 0 ? "String must be non-empty" : null,
        },
        new(BatchSize, ConfigType.Int, "How many lines are read at once, at most.")
        {
            Default = "2000",
            Importance = ConfigImportance.Low,
            FindProblem = SpoolConfig.AtLeast(1),
        },
    ];
}
