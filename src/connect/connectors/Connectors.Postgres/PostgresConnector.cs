using Milena.Connect.Api;

namespace Milena.Connectors.Postgres;

/// <summary>Brings each change of a PostgreSQL database's rows into topics, in the order in which transactions were committed.</summary>
[Plugin("io.debezium.connector.postgresql.PostgresConnector")]
public sealed class PostgresConnector : SourceConnector
{
    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    public override ConfigDefinition Config { get; } = CaptureConfig.Definition();

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(ConfigValues config, CancellationToken cancellation) =>
        new([.. CaptureConfig.FindProblems(config)]);

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        if (CaptureConfig.FindProblems(config).FirstOrDefault() is { } problem)
        {
            throw new ConfigException(problem.Message);
        }

        _settings = config.Settings;
        var ignored = CaptureConfig.WithoutEffect.Where(name => config.Settings.GetValueOrDefault(name) is not null).ToList();
        context.Tell("settings", ignored.Count == 0 ? null : $"These settings have no effect: {string.Join(", ", ignored)}.");
        var isUnreadable = LogicalTypes.MayLoseSchemas(config.Settings)
            && !(config.Settings.ContainsKey(CaptureConfig.Decimals) && config.Settings.ContainsKey(CaptureConfig.Times));
        context.Tell(
            "types",
            isUnreadable
                ? $"JSON without a schema has decimals as Base64, and dates and times as numbers. {CaptureConfig.Decimals}=string and "
                    + $"{CaptureConfig.Times}=isostring make them readable, which changes the form of the records."
                : null);
        return Task.CompletedTask;
    }

    /// <summary>One replication slot has one reader.</summary>
    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(int max, CancellationToken cancellation) =>
        new([_settings]);

    public override SourceTask CreateTask() => new PostgresTask();

    public override bool? IsExactlyOnce(ConfigValues config) => true;

    public override void CheckOffset(IReadOnlyDictionary<string, object?> partition, IReadOnlyDictionary<string, object?>? offset)
    {
        if (!partition.ContainsKey(Position.Server))
        {
            throw new ConnectException($"The partition of an offset is {{\"{Position.Server}\":\"PREFIX\"}}, with the prefix of the topics.");
        }

        if (offset is not null)
        {
            Position.Read(offset);
        }
    }
}
