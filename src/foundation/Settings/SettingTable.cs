using System.Collections.Frozen;
using Milena.Platform;

namespace Milena.Settings;

/// <summary>The settings of one kind, by name, read from a table that is built into the assembly.</summary>
public sealed class SettingTable
{
    private const string BrokerFile = "BrokerSettings.table";

    private readonly FrozenDictionary<string, SettingDefinition> _byName;
    private readonly bool _isBrokerTable;

    private SettingTable(IEnumerable<SettingDefinition> definitions, bool isBrokerTable)
    {
        _byName = definitions.ToFrozenDictionary(definition => definition.Name);
        _isBrokerTable = isBrokerTable;
    }

    public static SettingTable Topic { get; } = Load("TopicSettings.table");
    public static SettingTable Group { get; } = Load("GroupSettings.table");
    public static SettingTable ClientMetrics { get; } = Load("ClientMetricsSettings.table");
    public static SettingTable Broker { get; } = Load(BrokerFile);

    public IEnumerable<SettingDefinition> All => _byName.Values;

    internal IReadOnlyDictionary<string, SettingDefinition> ByName => _byName;

    /// <param name="name">
    /// The name of a setting. The broker table also resolves per-listener and <c>config.providers.*</c> settings.
    /// </param>
    public SettingDefinition? Find(string name)
    {
        if (_byName.TryGetValue(name, out var definition))
        {
            return definition;
        }

        if (!_isBrokerTable)
        {
            return null;
        }

        return ListenerSettings.Find(name, _byName) ?? FindProviderSetting(name);
    }

    /// <summary>Returns the error message for an unknown setting, with the most similar known name.</summary>
    /// <param name="others">More names that the user may have meant.</param>
    public string DescribeUnknown(string name, params IEnumerable<string> others) =>
        KnownKeys.Describe(name, Spelling.Nearest(name, _byName.Keys.Concat(others)));

    /// <summary>
    /// A suggestion to append to Kafka's message about an unknown setting; empty if no name is similar.
    /// </summary>
    public string Suggest(string name) =>
        Spelling.Suggest(name, _byName.Keys) is { Length: > 0 } suggestion ? $".{suggestion}" : "";

    private static SettingDefinition? FindProviderSetting(string name)
    {
        if (!name.StartsWith("config.providers.", StringComparison.Ordinal))
        {
            return null;
        }

        // The first three parts are the prefix and the provider's name.
        var isKnown = name.Split('.') is [_, _, _, .., "class"]
            or [_, _, _, .., "param", "allowed", "paths"]
            or [_, _, _, .., "param", "allowlist", "pattern"];
        return isKnown
            ? new SettingDefinition(name, SettingType.String, Default: null, Valid: "", BrokerSynonyms: [])
            : null;
    }

    private static SettingTable Load(string file) =>
        new(EmbeddedTable.Read(file).Select(ParseDefinition), isBrokerTable: file == BrokerFile);

    private static SettingDefinition ParseDefinition(string line)
    {
        var cells = line.Split(" |", StringSplitOptions.TrimEntries);
        var type = Enum.Parse<SettingType>(cells[1], ignoreCase: true);
        var defaultValue = cells[2] switch
        {
            "null" or "(required)" => null,
            "\"\"" => "",
            var text => text,
        };
        var synonyms = cells.Length > 5 && cells[5].Length > 0 ? cells[5].Split(',') : [];
        return new SettingDefinition(Name: cells[0], type, defaultValue, Valid: cells[3], synonyms);
    }
}
