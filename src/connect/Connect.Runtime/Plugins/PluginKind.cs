using Milena.Connect.Api;
using Milena.Connect.Api.Databases;

namespace Milena.Connect.Runtime;

/// <summary>What a plug-in does, in the order of Connect's REST API.</summary>
public enum PluginKind
{
    Sink,
    Source,
    Converter,
    HeaderConverter,
    Transformation,
    Predicate,

    /// <summary>
    /// A database for the JDBC connectors. Kafka has no such kind, so Connect's REST API does not show it.
    /// </summary>
    Database,
}

internal static class PluginKinds
{
    private static readonly (PluginKind Kind, Type Type, string Name)[] All =
    [
        (PluginKind.Sink, typeof(SinkConnector), "sink"),
        (PluginKind.Source, typeof(SourceConnector), "source"),
        (PluginKind.Converter, typeof(Converter), "converter"),
        (PluginKind.HeaderConverter, typeof(HeaderConverter), "header_converter"),
        (PluginKind.Transformation, typeof(Transform), "transformation"),
        (PluginKind.Predicate, typeof(Predicate), "predicate"),
        (PluginKind.Database, typeof(DatabaseDialect), "database"),
    ];

    /// <summary>Null if the class is not a plug-in.</summary>
    public static PluginKind? Of(Type type) =>
        All.Where(entry => entry.Type.IsAssignableFrom(type)).Select(entry => (PluginKind?)entry.Kind).FirstOrDefault();

    /// <summary>The name that the REST API uses.</summary>
    public static string NameOf(PluginKind kind) => All[(int)kind].Name;
}
