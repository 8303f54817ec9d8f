using Milena.Connect.Common;

namespace Milena.Connectors.Salesforce;

/// <summary>The base of the sources that read a channel of events.</summary>
public abstract class EventSourceConnector : SourceConnector
{
    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    private protected EventSourceConnector()
    {
    }

    public sealed override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation) =>
        new(
        [
            .. SalesforceKeys.FindProblems(config),
            .. ConfigChecks.CatchProblems(EventKeys.Channel, () => FindChannel(config)),
        ]);

    public sealed override Task StartAsync(
        IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        return Task.CompletedTask;
    }

    /// <summary>Returns a single task configuration, because a channel's events must be read in order.</summary>
    public sealed override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([_settings]);

    public sealed override SourceTask CreateTask() => new SalesforceEventSourceTask(FindChannel);

    public sealed override void CheckOffset(
        IReadOnlyDictionary<string, object?> partition, IReadOnlyDictionary<string, object?>? offset)
    {
        var lacksReplayId = offset is { Count: > 0 } && !offset.ContainsKey(EventRecords.ReplayName);
        if (!partition.ContainsKey("channel") || lacksReplayId)
        {
            throw new ConnectException(
                """The partition of this connector is {"channel": "/data/LeadChangeEvent"}, and its offset {"replayId": 123}.""");
        }
    }

    /// <exception cref="ConfigException">The settings name no channel.</exception>
    private protected abstract (string Path, string Name) FindChannel(ConfigValues config);
}

/// <summary>
/// Streams changes to Salesforce records into topics, using Change Data Capture.
/// </summary>
[Plugin("io.confluent.salesforce.SalesforceCdcSourceConnector")]
public sealed class SalesforceCdcSourceConnector : EventSourceConnector
{
    public override ConfigDefinition Config { get; } =
    [
        .. EventKeys.Common(),
        new(EventKeys.Channel, ConfigType.String, "The channel: LeadChangeEvent, Invoice__ChangeEvent, ChangeEvents for all, or one of your own.")
        {
            Importance = ConfigImportance.High, Group = "Events"
        },
        new(EventKeys.OldChannel, ConfigType.String, "The old name of salesforce.cdc.channel.")
        {
            Group = "Events", Importance = ConfigImportance.Low
        },
        new(EventKeys.Entities, ConfigType.List, "The types whose changes are wanted, in a channel for several: Lead, Account. Left out, all are.")
        {
            Default = "", Group = "Events"
        },
    ];

    private protected override (string Path, string Name) FindChannel(ConfigValues config)
    {
        var name = config.Find(EventKeys.Channel) ?? config.GetString(EventKeys.OldChannel);
        return ($"/data/{name.Replace("/data/", "", StringComparison.Ordinal)}", name);
    }
}

/// <summary>Streams Salesforce platform events into topics.</summary>
[Plugin("io.confluent.salesforce.SalesforcePlatformEventSourceConnector")]
public sealed class SalesforcePlatformEventSourceConnector : EventSourceConnector
{
    public override ConfigDefinition Config { get; } =
    [
        .. EventKeys.Common(),
        new(EventKeys.PlatformEvent, ConfigType.String, "The event: Login__e.")
        {
            IsRequired = true, Importance = ConfigImportance.High, Group = "Events",
            FindProblem = value =>
                ((string)value).EndsWith("__e", StringComparison.Ordinal) ? null : "It must end in __e"
        },
    ];

    private protected override (string Path, string Name) FindChannel(ConfigValues config) =>
        ($"/event/{config.GetString(EventKeys.PlatformEvent)}", config.GetString(EventKeys.PlatformEvent));
}

/// <summary>Streams the notifications of a Salesforce PushTopic into topics.</summary>
[Plugin("io.confluent.salesforce.SalesforcePushTopicSourceConnector")]
public sealed class SalesforcePushTopicSourceConnector : EventSourceConnector
{
    public override ConfigDefinition Config { get; } =
    [
        .. EventKeys.Common(),
        new(EventKeys.PushTopic, ConfigType.String, "The PushTopic, which must be there.")
        {
            IsRequired = true, Importance = ConfigImportance.High, Group = "Events"
        },
        new(SalesforceKeys.Object, ConfigType.String, "The type of its records: Lead.")
        {
            IsRequired = true,
            Importance = ConfigImportance.High,
            Group = "Events",
            FindProblem = QueryKeys.FindNameProblem
        },
    ];

    private protected override (string Path, string Name) FindChannel(ConfigValues config) =>
        ($"/topic/{config.GetString(EventKeys.PushTopic)}", config.GetString(SalesforceKeys.Object));
}
