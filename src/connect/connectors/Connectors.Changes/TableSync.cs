namespace Milena.Connectors.Changes;

/// <summary>The setting that keeps the latest records of each topic equal to the rows of its table.</summary>
/// <remarks>
/// A database's log has no rows for TRUNCATE and ALTER TABLE. With this setting, each snapshot is an incremental one
/// inside a refresh of its topic, and so deletes the keys that the table no longer has. Every change of a table's
/// definition starts such a snapshot, and TRUNCATE is a refresh without rows.
/// </remarks>
internal static class TableSync
{
    public const string Setting = "table.sync";

    private const string Tolerance = "errors.tolerance";

    public static ConfigKey Key { get; } = new(
        Setting,
        ConfigType.Boolean,
        "Whether each topic stays equal to its table, as SQL's format CDC needs: TRUNCATE deletes all keys, an altered "
        + "table is read again, large values are always sent, and JSON values have schemas.")
    {
        Default = "false",
        Group = ChangeConfig.RecordsGroup,
    };

    /// <summary>False for connectors that do not have the setting.</summary>
    public static bool IsEnabled(ConfigValues config, ConfigDefinition definition) =>
        definition.Find(Setting) is not null && config.GetBoolean(Setting);

    /// <summary>A task's settings. Keys get no schemas, so that their bytes stay when a column is widened.</summary>
    public static Dictionary<string, string?> AddDefaults(IReadOnlyDictionary<string, string?> settings)
    {
        var result = settings.ToDictionary();
        result.TryAdd("value.converter.schemas.enable", "true");
        return result;
    }

    /// <summary>Finds the settings with which a topic would lack rows, or hold those of several tables.</summary>
    public static IEnumerable<ConfigProblem> FindProblems(ConfigValues config)
    {
        if (!config.GetBoolean(Setting))
        {
            yield break;
        }

        if (!ChangeSettings.ReadsAddedTables(config))
        {
            yield return CreateProblem(ChangeConfig.Snapshot);
        }

        if (config.GetList(ChangeConfig.SkippedOperations).Any(code => code.ToLowerInvariant() is "c" or "u" or "d"))
        {
            yield return CreateProblem(ChangeConfig.SkippedOperations);
        }

        foreach (var name in ChangeConfig.FindEnabledSettings(config, [ChangeConfig.SnapshotTables, "transforms"]))
        {
            yield return CreateProblem(name);
        }

        if (string.Equals(config.Settings.GetValueOrDefault(Tolerance), "all", StringComparison.OrdinalIgnoreCase))
        {
            yield return CreateProblem(Tolerance);
        }

        ConfigProblem CreateProblem(string name) => new(
            name,
            $"With {name}={config.Settings[name]}, topics cannot stay equal to their tables. Remove it, or {Setting}.");
    }

    /// <exception cref="ConnectException">Tables share a topic. A refresh of one would delete the others.</exception>
    public static void CheckTopics(IEnumerable<ListedTable> listed, ChangeSettings settings)
    {
        var tables = listed.DistinctBy(table => (table.Schema, table.Name));
        var tablesByTopic = tables.GroupBy(table => settings.TopicOf(table.Schema, table.Name));
        if (tablesByTopic.FirstOrDefault(sharing => sharing.Count() > 1) is { } shared)
        {
            throw new ConnectException(
                $"With {Setting}, each table needs its own topic, but {string.Join(" and ", shared)} share "
                + $"{shared.Key}. Rename one, or give it a connector with another {ChangeConfig.Prefix}.");
        }
    }

    /// <summary>
    /// Gives the partitions that share a topic one version, which changes with any of them. A refresh needs the rows of
    /// all of them.
    /// </summary>
    public static List<T> ShareVersions<T>(List<T> tables)
        where T : ListedTable
    {
        var versions = tables.GroupBy(table => (table.Schema, table.Name)).ToDictionary(
            parts => parts.Key, parts => string.Join('\n', parts.Select(part => $"{part.Id} {part.Version}")));
        return tables.ConvertAll(table => table with { Version = ("", versions[(table.Schema, table.Name)]) });
    }
}
