using System.Globalization;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>The base class of the source connectors that read files from a folder.</summary>
public abstract class SpoolDirSourceConnector : SourceConnector
{
    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    private protected SpoolDirSourceConnector()
    {
    }

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation)
    {
        try
        {
            _ = CreateFormat(config, SpoolSettings.FromConfig(config, connector: ""));
            return new([]);
        }
        catch (ConfigException e)
        {
            return new([new ConfigProblem(SchemaConfig.TimestampField, e.Message)]);
        }
    }

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        var settings = SpoolSettings.FromConfig(config, context.ConnectorName);
        _ = CreateFormat(config, settings);
        if (config.Find(SpoolConfig.Topic) is null or "")
        {
            context.ReportStatus(
                SpoolConfig.Topic,
                $"The records go to the topic '{settings.Topic}', because {SpoolConfig.Topic} is not set.");
        }

        if (settings.MovesFiles && config.Find(SpoolConfig.Finished) is null or "")
        {
            context.ReportStatus(SpoolConfig.Finished,
                $"Files that have been read go to {settings.Finished}. {SpoolConfig.Cleanup}=NONE leaves them where they are.");
        }

        if (settings.FinishesInPlace)
        {
            context.ReportStatus(
                SpoolConfig.Finished,
                $"Finished files stay where they are, because {SpoolConfig.Finished} is {SpoolConfig.Input}.");
        }

        return Task.CompletedTask;
    }

    /// <summary>Gives each task its number. The tasks use it to divide the files among themselves.</summary>
    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) => new(
    [
        .. Enumerable.Range(0, max).Select(index => new Dictionary<string, string?>(_settings)
        {
            [SpoolConfig.TaskIndex] = index.ToString(CultureInfo.InvariantCulture),
            [SpoolConfig.TaskCount] = max.ToString(CultureInfo.InvariantCulture),
        }),
    ]);

    public override SourceTask CreateTask() => new SpoolTask(CreateFormat);

    /// <summary>
    /// A task cannot distinguish a finished file that a crash left in the folder from one that the user put back. It
    /// reads such a file again, unless finished files always stay, or the user requires exactly-once delivery.
    /// </summary>
    public override bool? IsExactlyOnce(ConfigValues config)
    {
        var settings = SpoolSettings.FromConfig(config, connector: "");
        return settings.Cleanup == CleanupPolicy.NONE || settings.RequiresExactlyOnce;
    }

    public override void CheckOffset(
        IReadOnlyDictionary<string, object?> partition, IReadOnlyDictionary<string, object?>? offset)
    {
        if (partition.Count != 1 || partition.GetValueOrDefault(FileOffset.PartitionKey) is not string)
        {
            throw new ConnectException(
                $"The partition of this connector is {{\"{FileOffset.PartitionKey}\": \"...\"}}, with the name of a file.");
        }

        if (offset is not null && FileOffset.Read(offset) is not { Offset: >= 0, Length: >= 0 })
        {
            throw new ConnectException(
                $"The offset of this connector is {{\"{FileOffset.OffsetKey}\": N, \"{FileOffset.LengthKey}\": BYTES}}, with "
                    + "the number of records that have been read, and the length of the file.");
        }
    }

    private protected abstract FileFormat CreateFormat(ConfigValues config, SpoolSettings settings);
}

/// <summary>Brings the rows of CSV files into a topic.</summary>
[Plugin("com.github.jcustenborder.kafka.connect.spooldir.SpoolDirCsvSourceConnector")]
public sealed class SpoolDirCsvSourceConnector : SpoolDirSourceConnector
{
    public override ConfigDefinition Config { get; } = CsvConfig.Definition();

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation)
    {
        if (config.GetBoolean(CsvConfig.StrictQuotes) && config.GetBoolean(CsvConfig.IgnoresQuotes))
        {
            var message = $"{CsvConfig.StrictQuotes} cannot be combined with {CsvConfig.IgnoresQuotes}.";
            return new([new ConfigProblem(CsvConfig.StrictQuotes, message)]);
        }

        return base.FindProblemsAsync(config, cancellation);
    }

    private protected override FileFormat CreateFormat(ConfigValues config, SpoolSettings settings) =>
        new CsvFormat(
            CsvSettings.FromConfig(config),
            SchemaSettings.FromConfig(config, settings.Timestamps),
            settings.IsTolerant);
}

/// <summary>Brings the objects of JSON files into a topic, with a schema.</summary>
[Plugin("com.github.jcustenborder.kafka.connect.spooldir.SpoolDirJsonSourceConnector")]
public sealed class SpoolDirJsonSourceConnector : SpoolDirSourceConnector
{
    public override ConfigDefinition Config { get; } =
        [.. SpoolConfig.Keys(), .. SchemaConfig.Keys(), SpoolConfig.CharsetKey()];

    private protected override FileFormat CreateFormat(ConfigValues config, SpoolSettings settings) =>
        new JsonFormat(
            SchemaSettings.FromConfig(config, settings.Timestamps),
            SpoolConfig.FindCharset(config),
            settings.IsTolerant);
}

/// <summary>Brings the values of JSON files into a topic as they are.</summary>
[Plugin("com.github.jcustenborder.kafka.connect.spooldir.SpoolDirSchemaLessJsonSourceConnector")]
public sealed class SpoolDirSchemaLessJsonSourceConnector : SpoolDirSourceConnector
{
    public override ConfigDefinition Config { get; } = SpoolConfig.DefinePlainTextKeys();

    /// <summary>
    /// Sends each value as JSON text if the converter expects strings, as in configurations written for the Java
    /// connector.
    /// </summary>
    private protected override FileFormat CreateFormat(ConfigValues config, SpoolSettings settings)
    {
        var converter = config.Settings.GetValueOrDefault("value.converter");
        var expectsStrings = converter is not null && !converter.Contains("Json", StringComparison.Ordinal);
        return new PlainJsonFormat(SpoolConfig.FindCharset(config), expectsStrings, settings.IsTolerant);
    }
}

/// <summary>Brings the lines of text files into a topic.</summary>
[Plugin("com.github.jcustenborder.kafka.connect.spooldir.SpoolDirLineDelimitedSourceConnector")]
public sealed class SpoolDirLineDelimitedSourceConnector : SpoolDirSourceConnector
{
    public override ConfigDefinition Config { get; } = SpoolConfig.DefinePlainTextKeys();

    private protected override FileFormat CreateFormat(ConfigValues config, SpoolSettings settings) =>
        new LineFormat(SpoolConfig.FindCharset(config), settings.IsTolerant);
}

/// <summary>Brings the entries of logs in the W3C Extended Log File Format into a topic.</summary>
[Plugin("com.github.jcustenborder.kafka.connect.spooldir.elf.SpoolDirELFSourceConnector")]
public sealed class SpoolDirElfSourceConnector : SpoolDirSourceConnector
{
    public override ConfigDefinition Config { get; } = SpoolConfig.DefinePlainTextKeys();

    private protected override FileFormat CreateFormat(ConfigValues config, SpoolSettings settings) =>
        new ElfFormat(SpoolConfig.FindCharset(config), settings.IsTolerant);
}

/// <summary>Brings the values of Avro container files into a topic.</summary>
[Plugin("com.github.jcustenborder.kafka.connect.spooldir.SpoolDirAvroSourceConnector")]
public sealed class SpoolDirAvroSourceConnector : SpoolDirSourceConnector
{
    public override ConfigDefinition Config { get; } =
        [.. SpoolConfig.Keys(), SpoolConfig.TimestampKey(TimestampMode.PROCESS_TIME, TimestampMode.FILE_TIME)];

    private protected override FileFormat CreateFormat(ConfigValues config, SpoolSettings settings) =>
        new AvroFileFormat(settings.IsTolerant);
}

/// <summary>Writes each file to a topic as a single record.</summary>
[Plugin("com.github.jcustenborder.kafka.connect.spooldir.SpoolDirBinaryFileSourceConnector")]
public sealed class SpoolDirBinaryFileSourceConnector : SpoolDirSourceConnector
{
    public override ConfigDefinition Config { get; } =
        [.. SpoolConfig.Keys(), SpoolConfig.TimestampKey(TimestampMode.PROCESS_TIME, TimestampMode.FILE_TIME)];

    private protected override FileFormat CreateFormat(ConfigValues config, SpoolSettings settings) =>
        new BinaryFormat();
}
