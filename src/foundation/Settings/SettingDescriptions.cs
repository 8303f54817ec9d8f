using System.Collections.Frozen;

namespace Milena.Settings;

/// <summary>What a setting does, for DescribeConfigs and the reference pages.</summary>
/// <param name="UnsetValue">
/// The effective default, if it differs from <see cref="SettingDefinition.Default"/>; otherwise null.
/// </param>
public sealed record SettingDescription(string Text, string? UnsetValue = null)
{
    public override string ToString() => UnsetValue is null ? Text : $"{Text} If it is not set, {UnsetValue} applies.";
}

/// <summary>The descriptions of all settings that have an effect, from <c>Descriptions.table</c>.</summary>
public static class SettingDescriptions
{
    private static readonly FrozenDictionary<(SettingTable Table, string Name), SettingDescription> All = LoadDescriptions().ToFrozenDictionary();

    /// <param name="name">The setting's name. A broker setting may have a listener prefix.</param>
    /// <returns>Null if the setting is unknown, or has no effect.</returns>
    public static SettingDescription? Find(SettingTable table, string name)
    {
        if (All.TryGetValue((table, name), out var description))
        {
            return description;
        }

        if (table != SettingTable.Broker || SettingsWithoutEffect.Contains(name))
        {
            return null;
        }

        var unprefixed = ListenerSettings.WithoutPrefix(name);
        return unprefixed is null ? null : All.GetValueOrDefault((table, unprefixed));
    }

    private static Dictionary<(SettingTable Table, string Name), SettingDescription> LoadDescriptions()
    {
        var tables = new Dictionary<string, SettingTable>
        {
            ["broker"] = SettingTable.Broker,
            ["topic"] = SettingTable.Topic,
            ["group"] = SettingTable.Group,
            ["client-metrics"] = SettingTable.ClientMetrics,
        };
        var descriptions = new Dictionary<(SettingTable Table, string Name), SettingDescription>();
        foreach (var cells in EmbeddedTable.Read("Descriptions.table").Select(line => line.Split(" | ")))
        {
            // A line has the form "KIND NAME | TEXT", optionally followed by "| UNSET VALUE".
            var kind = cells[0].Split(' ')[0];
            var name = cells[0].Split(' ')[1];
            var text = cells[1];
            descriptions.Add((tables[kind], name), new SettingDescription(text, cells.ElementAtOrDefault(2)));
            var synonyms = tables[kind].Find(name)?.BrokerSynonyms ?? [];
            foreach (var (index, synonym) in synonyms.Index())
            {
                var unless = index == 0 ? "" : $", unless {string.Join(" or ", synonyms.Take(index))} is set";
                descriptions.Add(
                    (SettingTable.Broker, synonym),
                    new SettingDescription(
                        $"{text} The default of each {kind}'s {name}{DescribeUnit(synonym)}{unless}."));
            }
        }

        return descriptions;
    }

    private static string DescribeUnit(string name)
    {
        var unit = name.Split('.')[^1];
        return unit is ("hours" or "minutes") ? $", in {unit}" : "";
    }
}
