using System.Globalization;
using Milena.Connect.Api;
using Milena.Platform.Text;

namespace Milena.Connectors.Files;

/// <summary>Generates sample data for experiments.</summary>
[Plugin("io.confluent.kafka.connect.datagen.DatagenConnector")]
public sealed class DatagenConnector : SourceConnector
{
    internal const string Topic = "kafka.topic";
    internal const string Quickstart = "quickstart";
    internal const string SchemaText = "schema.string";
    internal const string SchemaFile = "schema.filename";
    internal const string KeyField = "schema.keyfield";
    internal const string MaxInterval = "max.interval";
    internal const string Iterations = "iterations";
    internal const string Seed = "random.seed";
    internal const string TaskId = "task.id";

    private static readonly Dictionary<string, SampleKind> Kinds = ShopSamples.All
        .Concat(WebSamples.All)
        .Concat(CompanySamples.All)
        .Concat(MachineSamples.All)
        .ToDictionary(StringComparer.OrdinalIgnoreCase);

    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    public override ConfigDefinition Config { get; } =
    [
        new(Topic, ConfigType.String, "Topic to write to") { IsRequired = true, Importance = ConfigImportance.High },
        new(Quickstart, ConfigType.String, "What the records are about.")
        {
            Default = "orders",
            Importance = ConfigImportance.High,
            AllowedValues = [.. Kinds.Keys.Order(StringComparer.Ordinal)],
        },
        new(SchemaText, ConfigType.String,
            "An Avro schema to make records by, in place of a quickstart. Its arg.properties say what values look like.")
        {
            Importance = ConfigImportance.High,
            Width = ConfigWidth.Long,
        },
        new(SchemaFile, ConfigType.String, "The file with such a schema.")
        {
            IsPath = true,
            Importance = ConfigImportance.High,
        },
        new(KeyField, ConfigType.String, "The field that is also the record's key. Left out, it is the one that tells the things apart."),
        new(MaxInterval, ConfigType.Long, "The longest pause between two records, in ms.")
        {
            Default = "500",
            FindProblem = value => (long)value < 0 ? "Write a number of at least 0" : null,
        },
        new(Iterations, ConfigType.Long, "How many records each task makes before it stops. With 0 or less, it never stops.") { Default = "-1" },
        new(Seed, ConfigType.Long,
            "Makes the records repeatable: a connector with the same seed makes the same records again, and each of its tasks different ones."),
    ];

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation)
    {
        try
        {
            ResolveKind(config);
            return new([]);
        }
        catch (ConfigException e)
        {
            return new([new ConfigProblem(FindInvalidSetting(e), e.Message)]);
        }
    }

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        ResolveKind(config);
        return System.Threading.Tasks.Task.CompletedTask;
    }

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([.. Enumerable.Range(0, max)
            .Select(
                index => new Dictionary<string, string?>(_settings)
                {
                    [TaskId] = index.ToString(CultureInfo.InvariantCulture),
                })]);

    public override SourceTask CreateTask() => new DatagenTask();

    /// <exception cref="ConfigException">The schema cannot be used, or it lacks the key's field.</exception>
    internal static SampleKind ResolveKind(ConfigValues config)
    {
        var kind = LoadKind(config);
        var field = config.Find(KeyField);
        if (string.IsNullOrEmpty(field))
        {
            return kind;
        }

        if (kind.Schema.FieldOf(field) is null)
        {
            var names = string.Join(", ", kind.Schema.Fields.Select(known => known.Name));
            throw new ConfigException(KeyField, field, $"The fields are {names}");
        }

        return kind with { KeyField = field };
    }

    private static SampleKind LoadKind(ConfigValues config)
    {
        if (config.Find(SchemaText) is { Length: > 0 } text)
        {
            return AvroSamples.Read(SchemaText, text);
        }

        if (config.Find(SchemaFile) is { Length: > 0 } file)
        {
            return AvroSamples.Read(SchemaFile, ReadSchemaFile(file));
        }

        return Kinds[config.GetString(Quickstart)];
    }

    private static string FindInvalidSetting(ConfigException error)
    {
        if (error.Message.Contains(SchemaFile, StringComparison.Ordinal))
        {
            return SchemaFile;
        }

        return error.Message.Contains(SchemaText, StringComparison.Ordinal) ? SchemaText : KeyField;
    }

    private static string ReadSchemaFile(string path)
    {
        try
        {
            return TextFile.WithLineFeeds(TextFile.Read(path));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or EncodingException)
        {
            throw new ConfigException(SchemaFile, path, e.Message);
        }
    }
}

internal sealed class DatagenTask : SourceTask
{
    private const int MaxBatchSize = 1000;
    private const string Iteration = "iteration";

    private Dictionary<string, object?> _partition = [];
    private string _topic = "";
    private SampleKind _kind = null!;
    private long _seed;
    private long _maxPauseMs;
    private long _maxIterations;
    private long _nextIteration;

    public override async Task StartAsync(
        ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        var task = long.Parse(
            config.Settings.GetValueOrDefault(DatagenConnector.TaskId) ?? "0", CultureInfo.InvariantCulture);
        _topic = config.GetString(DatagenConnector.Topic);
        _kind = DatagenConnector.ResolveKind(config);
        _maxPauseMs = config.GetLong(DatagenConnector.MaxInterval);
        _maxIterations = config.GetLong(DatagenConnector.Iterations);
        var hasSeed = config.Find(DatagenConnector.Seed) is not null;
        var baseSeed = hasSeed ? config.GetLong(DatagenConnector.Seed) : Random.Shared.NextInt64(int.MaxValue);
        _seed = baseSeed + task;
        _partition = new Dictionary<string, object?> { [DatagenConnector.TaskId] = task };
        var offset = await context.FindOffsetAsync(_partition, cancellation);
        _nextIteration = offset?.GetValueOrDefault(Iteration) as long? ?? 0;
    }

    public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
    {
        if (_maxIterations > 0 && _nextIteration >= _maxIterations)
        {
            await System.Threading.Tasks.Task.Delay(Timeout.Infinite, cancellation);
        }

        if (_maxPauseMs > 0)
        {
            await System.Threading.Tasks.Task.Delay(
                TimeSpan.FromMilliseconds(Random.Shared.NextInt64(_maxPauseMs + 1)), cancellation);
        }

        var count = GetBatchSize();
        var records = new List<SourceRecord>();
        for (var i = 0; i < count; i++)
        {
            records.Add(GenerateRecord(_nextIteration));
            _nextIteration++;
        }

        return records;
    }

    private long GetBatchSize()
    {
        if (_maxPauseMs > 0)
        {
            return 1;
        }

        return _maxIterations > 0 ? Math.Min(MaxBatchSize, _maxIterations - _nextIteration) : MaxBatchSize;
    }

    private SourceRecord GenerateRecord(long iteration)
    {
        // Each record has its own random generator, so that a restarted task continues with the same data.
        var random = new Random(unchecked((int)((_seed * 1_000_003) + iteration)));
        var value = _kind.MakeRecord(iteration, random);
        Schema? keySchema = null;
        object? key = null;
        if (_kind.KeyField is { } field)
        {
            keySchema = _kind.Schema.FieldOf(field)!.Schema;
            key = value[field];
        }

        var offset = new Dictionary<string, object?> { [Iteration] = iteration + 1 };
        return new SourceRecord(_partition, offset, _topic, value.Schema, value, keySchema, key);
    }
}
