using Milena.Connect.Common;

namespace Milena.Connectors.Http;

/// <summary>Receives HTTP requests from other services, and writes their bodies to topics.</summary>
public sealed class WebhookSourceConnector : SourceConnector
{
    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    public override ConfigDefinition Config { get; } = WebhookSettings.Definition();

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation) =>
        new(ConfigChecks.CatchProblems(WebhookSettings.TopicsKey, () => WebhookSettings.From(config)));

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        var isUnauthenticated = WebhookSettings.From(config).Proof == WebhookProof.None;
        var warning = isUnauthenticated
            ? $"Every request is taken, because {WebhookSettings.SecretKey} is not set."
            : null;
        context.ReportStatus("security", warning);
        return Task.CompletedTask;
    }

    /// <summary>Returns a single task configuration, because only one task can listen on the port.</summary>
    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([_settings]);

    public override SourceTask CreateTask() => new WebhookSourceTask();
}
