namespace Milena.Connectors.Postgres;

/// <summary>
/// Captures a PostgreSQL database's row changes and writes them to topics, in commit order.
/// </summary>
[Plugin("io.debezium.connector.postgresql.PostgresConnector")]
public sealed class PostgresConnector() : ChangeConnector(CaptureConfig.Definition())
{
    public override IEnumerable<string> OtherKeys => [.. base.OtherKeys, .. CaptureConfig.IgnoredSettings];

    public override SourceTask CreateTask() => new PostgresTask();

    private protected override IEnumerable<ConfigProblem> FindProblems(ConfigValues config) =>
        CaptureConfig.FindProblems(config);

    private protected override IEnumerable<string> FindIgnored(ConfigValues config) => CaptureConfig.IgnoredSettings;

    private protected override void CheckPosition(IReadOnlyDictionary<string, object?> offset) => Position.Read(offset);
}
