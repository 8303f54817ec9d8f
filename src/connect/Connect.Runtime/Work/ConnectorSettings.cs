using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>The settings that every connector has, whatever it does.</summary>
internal static class ConnectorSettings
{
    public const string Name = "name";
    public const string Class = "connector.class";
    public const string PluginVersion = "connector.plugin.version";

    /// <summary>
    /// Follows the prefix of a converter, transform or predicate: <c>value.converter.plugin.version</c>.
    /// </summary>
    public const string PluginVersionSuffix = "plugin.version";

    public const string MaxTasks = "tasks.max";
    public const string EnforceMax = "tasks.max.enforce";
    public const string KeyConverter = "key.converter";
    public const string ValueConverter = "value.converter";
    public const string HeaderConverter = "header.converter";
    public const string Transforms = "transforms";
    public const string Predicates = "predicates";
    public const string Reload = "config.action.reload";
    public const string NoReload = "none";
    public const string Tolerance = "errors.tolerance";

    private const string CommonGroup = "Common";
    private const string ErrorGroup = "Error Handling";

    /// <summary>The settings of both sources and sinks.</summary>
    public static ConfigDefinition Common { get; } =
    [
        new(Name, ConfigType.String, "What the connector is called. No other connector of the cluster may have this name.")
        {
            IsRequired = true, Importance = ConfigImportance.High, Group = CommonGroup, DisplayName = "Connector name"
        },
        new(Class, ConfigType.String, "The connector's class. Java's names work, also without their package and without the ending Connector.")
        {
            IsRequired = true,
            Importance = ConfigImportance.High,
            Group = CommonGroup,
            DisplayName = "Connector class",
            Width = ConfigWidth.Long,
        },
        new(
            PluginVersion, ConfigType.String,
            "The version of the connector, where there are several: 1.2.0, or a range such as [1.2,2.0). Without it, the newest.")
        {
            Group = CommonGroup, DisplayName = "Connector version"
        },
        new(MaxTasks, ConfigType.Int, "The connector divides its work among at most this many tasks.")
        {
            Default = "1",
            Importance = ConfigImportance.High,
            Group = CommonGroup,
            DisplayName = "Tasks max",
            Width = ConfigWidth.Short,
            FindProblem = value => (int)value < 1 ? "Write a number of at least 1" : null,
        },
        new(EnforceMax, ConfigType.Boolean, "Whether a connector that makes more tasks than that fails.")
        {
            Default = "true",
            Importance = ConfigImportance.Low,
            Group = CommonGroup,
            DisplayName = "Enforce tasks max",
            Width = ConfigWidth.Short
        },
        new(KeyConverter, ConfigType.Class, "Turns keys into bytes and back. Without it, the worker's is used.")
        {
            Importance = ConfigImportance.Low,
            Group = CommonGroup,
            DisplayName = "Key converter class",
            Width = ConfigWidth.Short
        },
        new($"{KeyConverter}.{PluginVersionSuffix}", ConfigType.String, "The version of the key converter, where there are several.")
        {
            Importance = ConfigImportance.Low, Group = CommonGroup, DisplayName = "Key converter version"
        },
        new(ValueConverter, ConfigType.Class, "Turns values into bytes and back. Without it, the worker's is used.")
        {
            Importance = ConfigImportance.Low,
            Group = CommonGroup,
            DisplayName = "Value converter class",
            Width = ConfigWidth.Short
        },
        new($"{ValueConverter}.{PluginVersionSuffix}", ConfigType.String, "The version of the value converter, where there are several.")
        {
            Importance = ConfigImportance.Low, Group = CommonGroup, DisplayName = "Value converter version"
        },
        new(HeaderConverter, ConfigType.Class, "Turns the values of headers into bytes and back. Without it, the worker's is used.")
        {
            Importance = ConfigImportance.Low,
            Group = CommonGroup,
            DisplayName = "Header converter class",
            Width = ConfigWidth.Short
        },
        new($"{HeaderConverter}.{PluginVersionSuffix}", ConfigType.String, "The version of the header converter, where there are several.")
        {
            Importance = ConfigImportance.Low, Group = CommonGroup, DisplayName = "Header converter version"
        },
        new(
            Transforms, ConfigType.List,
            "Names for the transforms that are applied to each record, in their order. The settings of each begin with 'transforms.NAME.'.")
        {
            Default = "",
            Importance = ConfigImportance.Low,
            Group = "Transforms",
            DisplayName = "Transforms",
            Width = ConfigWidth.Long
        },
        new(Predicates, ConfigType.List, "Names for the predicates that transforms may ask. The settings of each begin with 'predicates.NAME.'.")
        {
            Default = "",
            Importance = ConfigImportance.Low,
            Group = "Predicates",
            DisplayName = "Predicates",
            Width = ConfigWidth.Long
        },
        new(
            Reload, ConfigType.String,
            "What to do when a secret of a configuration provider changes: restart with it (restart), or nothing (none).")
        {
            Default = "restart", Importance = ConfigImportance.Low, Group = CommonGroup, DisplayName = "Reload Action",
            AllowedValues = [NoReload, "restart"]
        },
        new("errors.retry.timeout", ConfigType.Long, "How long a failed operation on a record is tried again, in ms; 0 for not at all, -1 for ever.")
        {
            Default = "0", Group = ErrorGroup, DisplayName = "Retry Timeout for Errors"
        },
        new("errors.retry.delay.max.ms", ConfigType.Long, "The longest pause between two tries, in ms.")
        {
            Default = "60000", Group = ErrorGroup, DisplayName = "Longest pause between retries"
        },
        new(Tolerance, ConfigType.String, "Whether a record that cannot be handled ends the task (none) or is passed over (all).")
        {
            Default = "none", Group = ErrorGroup, DisplayName = "Error Tolerance", AllowedValues = ["none", "all"]
        },
        new("errors.log.enable", ConfigType.Boolean, "Whether each record that was passed over is logged.")
        {
            Default = "false", Group = ErrorGroup, DisplayName = "Log Errors"
        },
        new("errors.log.include.messages", ConfigType.Boolean, "Whether the log also tells the record's topic, partition, offset and time.")
        {
            Default = "false", Group = ErrorGroup, DisplayName = "Log Error Details"
        },
    ];

    /// <exception cref="ConfigException">
    /// The settings name an unknown connector. The message lists the available ones.
    /// </exception>
    public static Plugin GetConnectorPlugin(
        string connector, IReadOnlyDictionary<string, string?> settings, PluginCatalog plugins)
    {
        var name = settings.GetValueOrDefault(Class)
            ?? throw new ConfigException($"The settings of {connector} have no connector.class.");
        var version = settings.GetValueOrDefault(PluginVersion);
        return plugins.FindConnector(name, version)
            ?? throw plugins.CreateNotFoundError(
                name, version, [PluginKind.Source, PluginKind.Sink], $"No connector class named {name} is installed.");
    }
}
