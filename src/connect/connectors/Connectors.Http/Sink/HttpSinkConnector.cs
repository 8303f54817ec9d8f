using Milena.Connect.Common;

namespace Milena.Connectors.Http;

/// <summary>Sends records to an HTTP service.</summary>
[Plugin("io.aiven.kafka.connect.http.HttpSinkConnector")]
[Plugin("io.confluent.connect.http.HttpSinkConnector")]
public sealed class HttpSinkConnector : SinkConnector
{
    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    public override ConfigDefinition Config { get; } = SinkKeys.Definition();

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation) => new(
    [
        .. ConfigChecks.CatchProblems(SinkKeys.Url, () => SinkSettings.From(config)),
        .. ConfigChecks.CatchProblems(SinkKeys.AuthType, () => SinkSettings.CreateCaller(config).Dispose()),
    ]);

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        return Task.CompletedTask;
    }

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([.. Enumerable.Repeat(_settings, max)]);

    public override SinkTask CreateTask() => new HttpSinkTask();
}
