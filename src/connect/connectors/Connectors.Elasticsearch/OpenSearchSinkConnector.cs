using Milena.Connect.Common;

namespace Milena.Connectors.Elasticsearch;

/// <summary>Does what <see cref="ElasticsearchSinkConnector"/> does, with the settings of Aiven's connector.</summary>
[Plugin("io.aiven.kafka.connect.opensearch.OpenSearchSinkConnector")]
[Plugin("io.aiven.kafka.connect.opensearch.OpensearchSinkConnector")]
public sealed class OpenSearchSinkConnector : SinkConnector
{
    private ConfigValues _config = null!;

    public override ConfigDefinition Config => OpenSearchKeys.Definition;

    public override IEnumerable<string> OtherKeys => SinkKeys.PemKeys.Select(name => OpenSearchKeys.TlsPrefix + name);

    public override IEnumerable<ConfigFile> FindFiles(ConfigValues config) =>
        [.. SinkKeys.FindCaFile(config, OpenSearchKeys.TlsPrefix), .. SinkKeys.FindCaFile(config, SinkKeys.TlsPrefix)];

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation) =>
        new(ConfigChecks.CatchProblems(
            SinkKeys.Urls, () => SearchServer.CreateTlsOptions(OpenSearchKeys.Read(config).Config)));

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _config = config;
        var onConflict = config.Settings.GetValueOrDefault(OpenSearchKeys.OnConflict)?.Trim() ?? SinkKeys.Ignore;
        if (!onConflict.Equals(SinkKeys.Ignore, StringComparison.OrdinalIgnoreCase))
        {
            context.ReportStatus(
                OpenSearchKeys.OnConflict,
                $"{OpenSearchKeys.OnConflict} has no effect: records that come again or late are always ignored.");
        }

        return Task.CompletedTask;
    }

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation)
    {
        var ignoresKeys = OpenSearchKeys.Read(_config).Config.GetBoolean(SinkKeys.IgnoreKey);
        return new([.. Enumerable.Repeat(ElasticsearchSinkConnector.CreateTaskSettings(_config, ignoresKeys), max)]);
    }

    public override SinkTask CreateTask() => new ElasticsearchSinkTask(TimeProvider.System, OpenSearchKeys.Read);
}
