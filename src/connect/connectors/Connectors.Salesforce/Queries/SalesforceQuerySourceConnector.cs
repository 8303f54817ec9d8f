namespace Milena.Connectors.Salesforce;

/// <summary>Polls Salesforce for new, changed and deleted records of one object type.</summary>
[Plugin("io.confluent.connect.salesforce.SalesforceBulkApiSourceConnector")]
public sealed class SalesforceQuerySourceConnector : SourceConnector
{
    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    public override ConfigDefinition Config { get; } = QueryKeys.Definition();

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation) =>
        new(SalesforceKeys.FindProblems(config));

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        return Task.CompletedTask;
    }

    /// <summary>Returns a single task configuration, because changes must be read in order.</summary>
    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([_settings]);

    public override SourceTask CreateTask() => new SalesforceQuerySourceTask();

    public override void CheckOffset(
        IReadOnlyDictionary<string, object?> partition, IReadOnlyDictionary<string, object?>? offset)
    {
        if (!partition.ContainsKey("sobject"))
        {
            throw new ConnectException("""The partition of this connector is {"sobject": "Lead"}.""");
        }

        QueryPosition.From(offset);
    }
}
