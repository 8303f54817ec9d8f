using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>The converters of one task: those that its connector names, or else the worker's.</summary>
internal sealed class RecordConverters : IDisposable
{
    public const string DefaultConverterClass = "org.apache.kafka.connect.json.JsonConverter";
    public const string DefaultHeaderConverterClass = "org.apache.kafka.connect.storage.SimpleHeaderConverter";

    /// <exception cref="ConfigException">A converter is unknown, or a setting of it is wrong.</exception>
    /// <param name="schemas">
    /// For converters that write records with a schema. Null if the worker has no registry.
    /// </param>
    /// <param name="task">Gets the reports of changed values. Null for none.</param>
    public RecordConverters(
        PluginCatalog plugins,
        ISchemaRegistry? schemas,
        IReadOnlyDictionary<string, string?> connector,
        IReadOnlyDictionary<string, string?> worker,
        IPluginContext? task = null)
    {
        var replacesNulls = connector.GetValueOrDefault("replace.null.with.default");
        var keepsNulls = bool.TryParse(replacesNulls, out var replaces) && !replaces;
        var changes = task is null ? null : new ValueChanges(task.ReportDataLoss) { SinkKeepsNulls = keepsNulls };
        (KeyClass, Key) = CreateConverter(ConnectorSettings.KeyConverter, isKey: true);
        (ValueClass, Value) = CreateConverter(ConnectorSettings.ValueConverter, isKey: false);
        var (headerClass, settings) = Find(
            ConnectorSettings.HeaderConverter, DefaultHeaderConverterClass, connector, worker);
        HeaderClass = headerClass;
        Header = plugins.CreateForSetting<HeaderConverter>(
            ConnectorSettings.HeaderConverter, PluginKind.HeaderConverter, HeaderClass,
            settings.GetValueOrDefault(ConnectorSettings.PluginVersionSuffix));
        Prefixed.Start($"{ConnectorSettings.HeaderConverter}.", Header.Config, settings, Header.Start);

        (string Class, Converter Converter) CreateConverter(string name, bool isKey)
        {
            var (className, converterSettings) = Find(name, DefaultConverterClass, connector, worker);
            var converter = plugins.CreateForSetting<Converter>(
                name,
                PluginKind.Converter,
                className,
                converterSettings.GetValueOrDefault(ConnectorSettings.PluginVersionSuffix));
            if (converter is IUsesSchemaRegistry registryUser)
            {
                registryUser.WorkersRegistry = schemas;
            }

            if (converter is IChangesValues valueChanger)
            {
                valueChanger.Changes = changes;
            }

            Prefixed.Start($"{name}.", converter.Config, converterSettings, config => converter.Start(config, isKey));
            return (JavaNames.Of(plugins.Find(PluginKind.Converter, className)!, className), converter);
        }
    }

    public Converter Key { get; }

    public string KeyClass { get; }

    public Converter Value { get; }

    public string ValueClass { get; }

    public HeaderConverter Header { get; }

    public string HeaderClass { get; }

    /// <summary>
    /// Finds a converter's class and settings. If the connector names no class, its settings are merged over the
    /// worker's.
    /// </summary>
    public static (string Class, IReadOnlyDictionary<string, string?> Settings) Find(
        string name,
        string defaultClass,
        IReadOnlyDictionary<string, string?> connector,
        IReadOnlyDictionary<string, string?> worker)
    {
        var connectorSettings = connector.Under($"{name}.");
        if (connector.GetValueOrDefault(name) is { } className)
        {
            return (className, connectorSettings);
        }

        var settings = worker.Under($"{name}.");
        foreach (var (setting, value) in connectorSettings)
        {
            settings[setting] = value;
        }

        return (worker.GetValueOrDefault(name) ?? defaultClass, settings);
    }

    public void Dispose()
    {
        Key.Dispose();
        Value.Dispose();
    }
}
