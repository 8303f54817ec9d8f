using System.Text.Json;
using Milena.Connect.Common;

namespace Milena.Connectors.Jdbc;

/// <summary>Copies the rows of a database's tables to topics, and then polls for new and changed rows.</summary>
[Plugin("io.confluent.connect.jdbc.JdbcSourceConnector")]
public sealed class JdbcSourceConnector : SourceConnector
{
    private static readonly string[] TableListKeys =
        [SourceConfig.Include, SourceConfig.Exclude, SourceConfig.IncludePatterns, SourceConfig.ExcludePatterns];

    private ConfigValues _config = null!;
    private TableMonitor? _tableMonitor;

    public override ConfigDefinition Config { get; } = SourceConfig.Definition();

    public override IEnumerable<ConfigFile> FindFiles(ConfigValues config) => DatabaseFiles.Find(config, Databases);

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation)
    {
        var problems = ConfigChecks.CatchProblems(Database.Url, () => Database.From(config, Databases));
        if (SourceSettings.FindQuery(config) is not null && TableListKeys.FirstOrDefault(HasEntries) is { } list)
        {
            problems.Add(
                new ConfigProblem(
                    list, $"A connector reads a query or tables: {SourceConfig.Query} and {list} exclude each other."));
        }

        if (HasEntries(SourceConfig.Include) && HasEntries(SourceConfig.Exclude))
        {
            problems.Add(
                new ConfigProblem(
                    SourceConfig.Exclude, $"{SourceConfig.Include} and {SourceConfig.Exclude} exclude each other."));
        }

        return new(problems);

        bool HasEntries(string setting) => config.GetList(setting).Any(text => text.Length > 0);
    }

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _config = config;
        var database = Database.From(config, Databases);
        database.ReportIgnored(context);
        if (SourceSettings.FindQuery(config) is null)
        {
            _tableMonitor = new TableMonitor(
                database,
                new TableFilter(config, database.Dialect),
                context,
                config.GetMs(SourceConfig.TablePollIntervalMs));
        }

        return Task.CompletedTask;
    }

    public override async ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation)
    {
        if (_tableMonitor is null)
        {
            return [_config.Settings];
        }

        var tables = await _tableMonitor.CheckAsync(cancellation);
        var count = Math.Min(max, tables.Count);
        return [.. Enumerable.Range(0, count).Select(task => CreateTaskSettings(AssignTables(task)))];

        List<TableTopic> AssignTables(int task) => [.. tables.Where((_, index) => index % count == task)];
    }

    public override SourceTask CreateTask() => new JdbcSourceTask(Databases);

    /// <summary>
    /// True only for modes with an incrementing column. In other modes a table may have only a timestamp to resume
    /// from, or no position at all.
    /// </summary>
    public override bool? IsExactlyOnce(ConfigValues config) =>
        SourceSettings.From(config).Mode is ReadMode.Incrementing or ReadMode.TimestampIncrementing;

    public override void CheckOffset(
        IReadOnlyDictionary<string, object?> partition, IReadOnlyDictionary<string, object?>? offset)
    {
        if (!partition.ContainsKey(TablePosition.TableKey) && !partition.ContainsKey(TablePosition.QueryKey))
        {
            throw new ConnectException(
                "The partition of this connector is {\"protocol\": \"1\", \"table\": \"schema.name\"}, or {\"query\": \"query\"}.");
        }

        TablePosition.From(offset);
    }

    public override async ValueTask DisposeAsync()
    {
        if (_tableMonitor is not null)
        {
            await _tableMonitor.DisposeAsync();
        }

        await base.DisposeAsync();
    }

    private Dictionary<string, string?> CreateTaskSettings(IReadOnlyList<TableTopic> tables) =>
        new(_config.Settings) { [SourceConfig.Tables] = JsonSerializer.Serialize(tables) };
}
