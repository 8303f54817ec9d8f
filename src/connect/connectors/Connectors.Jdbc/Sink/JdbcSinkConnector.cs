using Milena.Connect.Common;

namespace Milena.Connectors.Jdbc;

/// <summary>Writes records into the tables of a database.</summary>
[Plugin("io.confluent.connect.jdbc.JdbcSinkConnector")]
public sealed class JdbcSinkConnector : SinkConnector
{
    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    public override ConfigDefinition Config { get; } = SinkSettings.Definition();

    public override IEnumerable<ConfigFile> FindFiles(ConfigValues config) => DatabaseFiles.Find(config, Databases);

    public override string? FindOwnOffsets(IReadOnlyDictionary<string, string?> settings)
    {
        if (!bool.TryParse(settings.GetValueOrDefault(SinkSettings.ExactlyOnceKey), out var isExactlyOnce)
            || !isExactlyOnce)
        {
            return null;
        }

        var table = settings.GetValueOrDefault(SinkSettings.OffsetTableKey) ?? "milena_offsets";
        return $"the table {table}";
    }

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation)
    {
        var problems = ConfigChecks.CatchProblems(Database.Url, () => Database.From(config, Databases));
        var settings = SinkSettings.From(config);
        if (settings.Deletes && settings.Keys != KeyMode.RecordKey)
        {
            problems.Add(new ConfigProblem(
                SinkSettings.DeleteEnabledKey,
                $"Rows are deleted by the records' keys: {SinkSettings.DeleteEnabledKey} needs {SinkSettings.KeyModeKey}=record_key."));
        }

        if (settings.Insert != InsertMode.Insert && settings.Keys == KeyMode.None)
        {
            problems.Add(new ConfigProblem(
                SinkSettings.KeyModeKey,
                $"Rows are found by their primary key: {SinkSettings.InsertModeKey}={settings.Insert.ToString().ToLowerInvariant()} "
                + $"needs a {SinkSettings.KeyModeKey} other than none."));
        }

        if (settings.Keys == KeyMode.Kafka && settings.KeyFields.Count is not (0 or 3))
        {
            problems.Add(new ConfigProblem(
                SinkSettings.KeyFieldsKey,
                $"With {SinkSettings.KeyModeKey}=kafka there are three columns, for topic, partition and offset."));
        }

        return new(problems);
    }

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        Database.From(config, Databases).ReportIgnored(context);
        return Task.CompletedTask;
    }

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([.. Enumerable.Repeat(_settings, max)]);

    public override SinkTask CreateTask() => new JdbcSinkTask(Databases);
}
