namespace Milena.Connectors.SqlServer;

/// <summary>
/// Captures row changes from SQL Server's change data capture (CDC) tables, and writes them to topics.
/// </summary>
[Plugin("io.debezium.connector.sqlserver.SqlServerConnector")]
public sealed class SqlServerConnector : ChangeConnector
{
    private readonly OpenSession _open;

    public SqlServerConnector()
        : this(Session.OpenAsync)
    {
    }

    internal SqlServerConnector(OpenSession open)
        : base(SqlServerConfig.Definition()) => _open = open;

    /// <summary>Each database has its own log, and so its own task.</summary>
    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation)
    {
        var databases = StartedConfig.GetList(SqlServerConfig.Databases);
        if (databases.Count > max)
        {
            throw new ConfigException(
                $"Each database has a task of its own, so tasks.max must be at least {databases.Count}.");
        }

        return new(
        [
            .. databases.Select(
                name => new Dictionary<string, string?>(StartedConfig.Settings) { [SqlServerConfig.Databases] = name }),
        ]);
    }

    public override IEnumerable<string> OtherKeys => SqlServerConfig.OtherKeys;

    public override SourceTask CreateTask() => new SqlServerTask(_open);

    public override void CheckOffset(
        IReadOnlyDictionary<string, object?> partition, IReadOnlyDictionary<string, object?>? offset)
    {
        if (!partition.ContainsKey(Envelope.Database))
        {
            throw new ConnectException(
                $"The partition of an offset is {{\"{Envelope.Server}\":\"PREFIX\",\"{Envelope.Database}\":\"NAME\"}}.");
        }

        base.CheckOffset(partition, offset);
    }

    private protected override IEnumerable<ConfigProblem> FindProblems(ConfigValues config) =>
        SqlServerConfig.FindProblems(config);

    private protected override IEnumerable<string> FindIgnored(ConfigValues config) =>
        SqlServerConfig.FindIgnored(config);

    private protected override void CheckPosition(IReadOnlyDictionary<string, object?> offset) => Position.Read(offset);

    private sealed class SqlServerTask(OpenSession open) : ChangeTask
    {
        public override Task StartAsync(ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
        {
            var settings = new SqlServerSettings(config);
            return StartAsync(context, settings, CreateSource, cancellation);

            ChangeSource CreateSource(IReadOnlyDictionary<string, object?>? offset)
            {
                var position = offset is null ? null : Position.Read(offset);
                return new ChangeSource(open, settings, context, Progress, position);
            }
        }
    }
}
