using Milena.Operations.Connectors;
using Milena.WebConsole.Hosting;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Components.Pages.Connectors;

internal static class Workers
{
    /// <summary>The cluster's connectors; null where the node runs none.</summary>
    public static ConnectorAdministration? ConnectorsOf(ClusterAccess cluster) =>
        cluster.Ways.Connect is { } address ? new ConnectorAdministration(cluster.Http, address) : null;

    /// <summary>Where a connector has its page. Its name may hold any character.</summary>
    public static string AddressOf(string name) => $"connector?name={Uri.EscapeDataString(name)}";

    public static string SayKind(string kind) =>
        kind switch { "source" => ConnectorTexts.Source, "sink" => ConnectorTexts.Sink, _ => ConnectorTexts.UnknownKind };

    public static string ShortName(string className) => className[(className.LastIndexOf('.') + 1)..];
}
