namespace Milena.Connectors.MySql;

/// <summary>Captures a server's row changes and writes them to topics, in binary log order.</summary>
/// <param name="name">
/// The connector name written to records. It does not select MySQL or MariaDB: the server type is detected after
/// connecting.
/// </param>
public abstract class BinlogConnector(string name) : ChangeConnector(MySqlConfig.Definition())
{
    public override IEnumerable<string> OtherKeys =>
        [.. base.OtherKeys, .. MySqlConfig.UnsupportedSettings, .. MySqlConfig.IgnoredSettings];

    public override SourceTask CreateTask() => new BinlogTask(name);

    private protected override IEnumerable<ConfigProblem> FindProblems(ConfigValues config) =>
        MySqlConfig.FindProblems(config);

    private protected override IEnumerable<string> FindIgnored(ConfigValues config) =>
        ChangeConfig.FindEnabledSettings(config, MySqlConfig.IgnoredSettings);

    private protected override void CheckPosition(IReadOnlyDictionary<string, object?> offset) => Position.Read(offset);

    private sealed class BinlogTask(string connector) : ChangeTask
    {
        public override Task StartAsync(ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
        {
            var settings = new MySqlSettings(config, connector);
            var server = new Server(config);
            return StartAsync(context, settings, CreateSource, cancellation);

            ChangeSource CreateSource(IReadOnlyDictionary<string, object?>? offset)
            {
                var position = offset is null ? null : Position.Read(offset);
                return new ChangeSource(server, settings, context, Progress, position);
            }
        }
    }
}

/// <summary>Captures row changes from a MySQL server.</summary>
[Plugin("io.debezium.connector.mysql.MySqlConnector")]
public sealed class MySqlConnector() : BinlogConnector("mysql");

/// <summary>Captures row changes from a MariaDB server.</summary>
[Plugin("io.debezium.connector.mariadb.MariaDbConnector")]
public sealed class MariaDbConnector() : BinlogConnector("mariadb");
