namespace Milena.Connectors.MySql;

/// <summary>Brings each change of a server's rows into topics, in the order of its binary log.</summary>
/// <param name="name">The connector's name in records. The kind of server is found out by asking it.</param>
public abstract class BinlogConnector(string name) : ChangeConnector(MySqlConfig.Definition())
{
    public override IEnumerable<string> OtherKeys =>
        [.. base.OtherKeys, .. MySqlConfig.Missing, .. MySqlConfig.Ignored];

    public override SourceTask CreateTask() => new BinlogTask(name);

    private protected override IEnumerable<ConfigProblem> FindProblems(ConfigValues config) =>
        MySqlConfig.FindProblems(config);

    private protected override IEnumerable<string> FindIgnored(ConfigValues config) =>
        ChangeConfig.FindSet(config, MySqlConfig.Ignored);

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

/// <summary>The changes of a MySQL server.</summary>
[Plugin("io.debezium.connector.mysql.MySqlConnector")]
public sealed class MySqlConnector() : BinlogConnector("mysql");

/// <summary>The changes of a MariaDB server.</summary>
[Plugin("io.debezium.connector.mariadb.MariaDbConnector")]
public sealed class MariaDbConnector() : BinlogConnector("mariadb");
