using Milena.Connect.Common;

namespace Milena.Connectors.Salesforce;

/// <summary>Writes records to one Salesforce object type.</summary>
[Plugin("io.confluent.salesforce.SalesforceSObjectSinkConnector")]
public sealed class SalesforceSObjectSinkConnector : SinkConnector
{
    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    public override ConfigDefinition Config { get; } = SObjectSinkSettings.Definition();

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation) => new(
    [
        .. SalesforceKeys.FindProblems(config),
        .. ConfigChecks.CatchProblems(SObjectSinkSettings.ExternalIdKey, () => SObjectSinkSettings.From(config)),
    ]);

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        return Task.CompletedTask;
    }

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([.. Enumerable.Repeat(_settings, max)]);

    public override SinkTask CreateTask() => new SObjectSinkTask();
}
