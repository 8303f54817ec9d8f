namespace Milena.Connect.Runtime;

/// <summary>The consumer group that a sink's tasks read in.</summary>
internal static class SinkGroup
{
    public const string Setting = "consumer.override.group.id";

    public static string Of(ConnectorConfig connector) => Of(connector.Name, connector.Settings);

    public static string Of(string connector, IReadOnlyDictionary<string, string?> settings) =>
        settings.GetValueOrDefault(Setting) ?? $"connect-{connector}";
}
