namespace Milena.Connectors.Elasticsearch;

/// <summary>Writes records into Elasticsearch and OpenSearch.</summary>
[Plugin("io.confluent.connect.elasticsearch.ElasticsearchSinkConnector")]
public sealed class ElasticsearchSinkConnector : SinkConnector
{
    private ConfigValues _config = null!;

    public override ConfigDefinition Config => SinkKeys.Definition;

    public override IEnumerable<string> OtherKeys => SinkKeys.PemKeys.Select(name => SinkKeys.TlsPrefix + name);

    public override IEnumerable<ConfigFile> FindFiles(ConfigValues config) =>
        SinkKeys.FindCaFile(config, SinkKeys.TlsPrefix);

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation) =>
        new([.. SinkProblems.FindAll(config)]);

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _config = config;
        return Task.CompletedTask;
    }

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([.. Enumerable.Repeat(CreateTaskSettings(_config, _config.GetBoolean(SinkKeys.IgnoreKey)), max)]);

    public override SinkTask CreateTask() =>
        new ElasticsearchSinkTask(TimeProvider.System, config => (config, new Targets(config)));

    /// <summary>
    /// If keys are ignored, defaults the key converter to bytes, so that keys in any format are accepted. This is
    /// skipped if there are transforms, because they might use the keys.
    /// </summary>
    internal static IReadOnlyDictionary<string, string?> CreateTaskSettings(ConfigValues config, bool ignoresKeys)
    {
        var settings = config.Settings.ToDictionary();
        if (ignoresKeys && !settings.ContainsKey("transforms"))
        {
            settings.TryAdd("key.converter", "org.apache.kafka.connect.converters.ByteArrayConverter");
        }

        return settings;
    }
}
