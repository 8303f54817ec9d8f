using Milena.Connect.Common;

namespace Milena.Connectors.Http;

/// <summary>Polls an HTTP service for JSON, and writes its new records to a topic.</summary>
[Plugin("com.github.castorm.kafka.connect.http.HttpSourceConnector")]
public sealed class HttpSourceConnector : SourceConnector
{
    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    public override ConfigDefinition Config { get; } = SourceKeys.Definition();

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation)
    {
        var problems = new List<ConfigProblem>();
        CheckSetting(SourceKeys.Url, () => new RequestTemplate(config));
        CheckSetting(SourceKeys.OffsetPointers, () => new ResponseReader(config));
        CheckSetting(SourceKeys.NextPointer, () => new Pages(config));
        CheckSetting(SourceKeys.InitialOffset, () => HttpSourceTask.ReadInitialPosition(config));
        CheckSetting(SourceKeys.AuthType, () => SourceConnection.Create(config).Dispose());
        if (config.Find(SourceKeys.NextParam) is { Length: > 0 }
            && config.Find(SourceKeys.NextPointer) is not { Length: > 0 })
        {
            problems.Add(
                new ConfigProblem(
                    SourceKeys.NextParam,
                    $"The token for {SourceKeys.NextParam} is found with {SourceKeys.NextPointer}, which is missing."));
        }

        return new(problems);

        void CheckSetting(string setting, Action read) => problems.AddRange(ConfigChecks.CatchProblems(setting, read));
    }

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        return Task.CompletedTask;
    }

    /// <summary>Returns a single task configuration, because the requests must be sent sequentially.</summary>
    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([_settings]);

    public override SourceTask CreateTask() => new HttpSourceTask();

    public override void CheckOffset(
        IReadOnlyDictionary<string, object?> partition, IReadOnlyDictionary<string, object?>? offset)
    {
        if (partition.Count > 0)
        {
            throw new ConnectException("The partition of this connector is {}.");
        }

        if (offset is not null)
        {
            Position.From(offset);
        }
    }
}
