namespace Milena.Connectors.Postgres;

/// <summary>
/// Brings each change of a PostgreSQL database's rows into topics, in the order in which transactions were committed.
/// </summary>
[Plugin("io.debezium.connector.postgresql.PostgresConnector")]
public sealed class PostgresConnector() : ChangeConnector(CaptureConfig.Definition())
{
    public override IEnumerable<string> OtherKeys => [.. base.OtherKeys, .. CaptureConfig.WithoutEffect];

    public override SourceTask CreateTask() => new PostgresTask();

    private protected override IEnumerable<ConfigProblem> FindProblems(ConfigValues config) =>
        CaptureConfig.FindProblems(config);

    private protected override IEnumerable<string> FindIgnored(ConfigValues config) => CaptureConfig.WithoutEffect;

    private protected override void CheckPosition(IReadOnlyDictionary<string, object?> offset) => Position.Read(offset);
}
