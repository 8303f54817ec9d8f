using Milena.Operations.Connectors;
using Milena.WebConsole.Components.Shared;
using Milena.WebConsole.Hosting;
using Milena.WebConsole.Texts;
using MudBlazor;

namespace Milena.WebConsole.Components.Pages.Connectors;

internal static class Workers
{
    /// <summary>Creates a Connect client; null if no Connect worker is available.</summary>
    public static ConnectorAdministration? ConnectorsOf(ClusterAccess cluster) =>
        cluster.Clients.Connect is { } address ? new ConnectorAdministration(cluster.Http, address) : null;

    /// <summary>Returns the URL of a connector's page. The name is escaped, as it may contain any character.</summary>
    public static string AddressOf(string name) => $"connector?name={Uri.EscapeDataString(name)}";

    public static string Describe(Condition condition) => condition switch
    {
        Condition.Failed => ConnectorTexts.Failed,
        Condition.Retrying => ConnectorTexts.Retrying,
        Condition.Unknown => ConnectorTexts.UnknownState,
        Condition.Unassigned => ConnectorTexts.Unassigned,
        Condition.Restarting => ConnectorTexts.Restarting,
        Condition.Stopped => ConnectorTexts.Stopped,
        Condition.Paused => ConnectorTexts.Paused,
        _ => ConnectorTexts.Running,
    };

    /// <summary>Shows Running as Unknown if the data is stale because the last reload failed.</summary>
    public static Condition Confirmed(Condition condition, bool isStale) =>
        isStale && condition == Condition.Running ? Condition.Unknown : condition;

    public static Color ColorOf(Condition condition) =>
        condition switch
        {
            Condition.Failed => Color.Error,
            Condition.Retrying or Condition.Unknown => Color.Warning,
            _ => Color.Default,
        };

    /// <summary>Why a connector has failed or is unknown, or since when and why it retries; otherwise null.</summary>
    public static string? ReasonOf(ConnectorStatus connector, int max) => connector switch
    {
        { Reason: null } => null,
        { RetryingSince: { } since } =>
            string.Format(
                null,
                ConnectorTexts.RetryingFor,
                Amounts.Duration(DateTimeOffset.UtcNow - since),
                LongText.Cut(connector.Reason, max)),
        _ => LongText.Cut(connector.Reason, max),
    };

    /// <summary>
    /// Kafka's workers report neither rates nor drops, so zero drops are shown only if a rate is reported.
    /// </summary>
    public static string DroppedOf(ConnectorStatus connector) =>
        connector is { DroppedRecords: 0, RecordsPerSecond: null } ? "–" : Amounts.Count(connector.DroppedRecords);

    public static string DescribeKind(string kind) =>
        kind switch
        {
            "source" => ConnectorTexts.Source,
            "sink" => ConnectorTexts.Sink,
            "transform" or "transformation" => ConnectorTexts.Transform,
            "predicate" => ConnectorTexts.Predicate,
            "converter" => ConnectorTexts.Converter,
            "header_converter" => ConnectorTexts.HeaderConverter,
            "database" => ConnectorTexts.Database,
            _ => ConnectorTexts.UnknownKind,
        };

    public static string DescribeSupport(string support) =>
        support == "built-in" ? ConnectorTexts.BuiltIn : ConnectorTexts.Community;

    public static string ShortName(string className) => className[(className.LastIndexOf('.') + 1)..];
}
