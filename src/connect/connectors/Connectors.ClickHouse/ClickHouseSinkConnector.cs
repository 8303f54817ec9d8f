using Milena.Connect.Common;

namespace Milena.Connectors.ClickHouse;

/// <summary>Writes records into tables of ClickHouse.</summary>
[Plugin("com.clickhouse.kafka.connect.ClickHouseSinkConnector")]
public sealed class ClickHouseSinkConnector : SinkConnector
{
    internal const string Host = "hostname";
    internal const string Port = "port";
    internal const string Ssl = "ssl";
    internal const string Database = "database";
    internal const string User = "username";
    internal const string Secret = "password";
    internal const string Timeout = "timeoutSeconds";
    internal const string TableMap = "topic2TableMap";
    internal const string RefreshEvery = "tableRefreshInterval";
    internal const string ExactlyOnce = "exactlyOnce";
    internal const string ServerSettings = "clickhouseSettings";
    internal const string SkipsMissingTables = "suppressTableExistenceException";
    internal const string CreatesTables = "auto.create";
    internal const string ClampsTimes = "milena.clamp.times";

    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    public override ConfigDefinition Config { get; } =
    [
        new(Host, ConfigType.String, "The server's name.")
        {
            IsRequired = true,
            Importance = ConfigImportance.High,
            Group = "Connection",
        },
        new(Port, ConfigType.Int, "The port of its HTTP interface: mostly 8443 with TLS, and 8123 without.")
        {
            Default = "8443", Importance = ConfigImportance.High, Group = "Connection",
            FindProblem = ConfigChecks.Between(1, 65535)
        },
        new(Ssl, ConfigType.Boolean, "Whether the connection uses TLS.")
        {
            Default = "true", Importance = ConfigImportance.High, Group = "Connection"
        },
        new(Database, ConfigType.String, "The database with the tables.")
        {
            Default = "default", Importance = ConfigImportance.High, Group = "Connection"
        },
        new(User, ConfigType.String, "The user's name.")
        {
            Default = "default",
            Importance = ConfigImportance.High,
            Group = "Connection",
        },
        new(Secret, ConfigType.Password, "The user's password.")
        {
            Importance = ConfigImportance.High,
            Group = "Connection",
        },
        new(Timeout, ConfigType.Int, "How long to wait for a response.")
        {
            Default = "30", Group = "Connection", Importance = ConfigImportance.Low,
            FindProblem = ConfigChecks.AtLeast(1)
        },
        new(ServerSettings, ConfigType.String, "Settings for the statements: name=value,name=value.")
        {
            Default = "", Group = "Connection", Importance = ConfigImportance.Low
        },
        new(TableMap, ConfigType.String, "Tables with other names than their topics: topic=table,topic=table.")
        {
            Default = "",
            Group = "Tables",
        },
        new(RefreshEvery, ConfigType.Long, "After how many seconds the columns of the tables are asked for again; 0 for only after an error.")
        {
            Default = "0", Group = "Tables", Importance = ConfigImportance.Low,
            FindProblem = ConfigChecks.AtLeast(0)
        },
        new(SkipsMissingTables, ConfigType.Boolean, "Leave out records whose table is missing, rather than end the task.")
        {
            Default = "false", Group = "Tables", Importance = ConfigImportance.Low
        },
        new(CreatesTables, ConfigType.Boolean, "Create tables that are missing. The records need a schema.")
        {
            Default = "false",
            Group = "Tables",
        },
        new(ClampsTimes, ConfigType.Boolean, "Write the closest date or time that a column holds, rather than refuse the record.")
        {
            Default = "false", Group = "Tables", Importance = ConfigImportance.Low
        },
        new(ExactlyOnce, ConfigType.Boolean, "Write each record once, even after a crash. Tables must deduplicate.")
        {
            Default = "false", Group = "Tables", Importance = ConfigImportance.Low
        },
    ];

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation) =>
        new(
        [
            .. new[] { TableMap, ServerSettings }.SelectMany(
                name => ConfigChecks.CatchProblems(name, () => ParsePairs(config, name))),
        ]);

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        return Task.CompletedTask;
    }

    /// <summary>
    /// Defaults the key converter to bytes: the sink does not use keys, so they may be in any format.
    /// </summary>
    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation)
    {
        var settings = _settings.ToDictionary();
        settings.TryAdd("key.converter", "org.apache.kafka.connect.converters.ByteArrayConverter");
        return new([.. Enumerable.Repeat(settings, max)]);
    }

    public override SinkTask CreateTask() => new ClickHouseSinkTask();

    public override string? FindOwnOffsets(IReadOnlyDictionary<string, string?> settings)
    {
        var isExactlyOnce = bool.TryParse(settings.GetValueOrDefault(ExactlyOnce), out var value) && value;
        return isExactlyOnce ? $"the table {ProgressTable.Name}" : null;
    }

    /// <exception cref="ConfigException">The setting is not of the form name=value,name=value.</exception>
    internal static IReadOnlyList<KeyValuePair<string, string>> ParsePairs(ConfigValues config, string name)
    {
        var text = config.Find(name) ?? "";
        var pairs = new List<KeyValuePair<string, string>>();
        foreach (var pair in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            var parts = pair.Split('=', 2, StringSplitOptions.TrimEntries);
            if (parts.Length != 2 || parts[0].Length == 0)
            {
                throw new ConfigException(name, pair, "A pair looks like name=value");
            }

            pairs.Add(KeyValuePair.Create(parts[0], parts[1]));
        }

        return pairs;
    }
}
