namespace Milena.Connectors.Changes;

/// <summary>
/// The base of the connectors that bring the changes of a database into topics. Only Milena's own connectors can derive
/// from it.
/// </summary>
public abstract class ChangeConnector : SourceConnector
{
    private protected ChangeConnector(ConfigDefinition config) => Config = config;

    public override ConfigDefinition Config { get; }

    public override IEnumerable<string> OtherKeys => ChangeConfig.OtherKeys;

    /// <summary>The configuration with which the connector was started.</summary>
    private protected ConfigValues StartedConfig { get; private set; } = null!;

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation) =>
        new([.. FindProblems(config)]);

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        if (FindProblems(config).FirstOrDefault() is { } problem)
        {
            throw new ConfigException(problem.Message);
        }

        StartedConfig = config;
        var withoutEffect = FindIgnored(config).Union(ChangeConfig.FindUnneeded(config, Config));
        ChangeConfig.ReportNotes(context, GetTaskSettings(config), withoutEffect);
        return Task.CompletedTask;
    }

    /// <summary>A single task, because the database's log must be read in order.</summary>
    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([GetTaskSettings(StartedConfig)]);

    public override bool? IsExactlyOnce(ConfigValues config) => true;

    public override void CheckOffset(
        IReadOnlyDictionary<string, object?> partition, IReadOnlyDictionary<string, object?>? offset)
    {
        Envelope.CheckPartition(partition);
        if (offset is not null)
        {
            CheckPosition(offset);
            SnapshotProgress.Read(offset);
        }
    }

    private protected abstract IEnumerable<ConfigProblem> FindProblems(ConfigValues config);

    /// <summary>Debezium's settings that have no effect here. The status names those that the user has set.</summary>
    private protected abstract IEnumerable<string> FindIgnored(ConfigValues config);

    /// <exception cref="ConnectException">The offset has no valid position.</exception>
    private protected abstract void CheckPosition(IReadOnlyDictionary<string, object?> offset);

    private IReadOnlyDictionary<string, string?> GetTaskSettings(ConfigValues config) =>
        TableSync.IsEnabled(config, Config) ? TableSync.AddDefaults(config.Settings) : config.Settings;
}
