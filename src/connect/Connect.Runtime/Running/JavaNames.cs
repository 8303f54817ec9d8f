using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>The class names that Kafka's workers write: tools that read dead letters look for them.</summary>
internal static class JavaNames
{
    public const string SinkTask = "org.apache.kafka.connect.sink.SinkTask";

    /// <param name="configuredName">The name used in the configuration, possibly without its package.</param>
    public static string Of(Plugin plugin, string configuredName)
    {
        var fullNames = plugin.Names.Where(name => name.Contains('.', StringComparison.Ordinal));
        var match = fullNames.FirstOrDefault(
            name => name == configuredName || name.EndsWith($".{configuredName}", StringComparison.Ordinal));
        return match ?? plugin.ClassName;
    }

    /// <summary>
    /// The name of a connector's tasks by Java's convention: <c>FileStreamSinkConnector</c> has
    /// <c>FileStreamSinkTask</c>.
    /// </summary>
    /// <inheritdoc cref="Of(Plugin, string)"/>
    public static string GetTaskClassName(Plugin connector, string configuredName)
    {
        const string Suffix = "Connector";
        var name = Of(connector, configuredName);
        if (name.EndsWith(Suffix, StringComparison.Ordinal))
        {
            name = name[..^Suffix.Length];
        }

        return $"{name}Task";
    }

    public static string Of(Exception error) => error switch
    {
        RetriableException => "org.apache.kafka.connect.errors.RetriableException",
        DataException => "org.apache.kafka.connect.errors.DataException",
        ConfigException => "org.apache.kafka.common.config.ConfigException",
        ConnectException => "org.apache.kafka.connect.errors.ConnectException",
        _ => error.GetType().FullName!,
    };
}
