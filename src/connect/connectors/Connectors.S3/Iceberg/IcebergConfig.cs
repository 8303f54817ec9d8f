using Milena.Connect.Common;

namespace Milena.Connectors.S3.Iceberg;

/// <summary>The settings of Iceberg tables. Confluent's connector has none.</summary>
internal static class IcebergConfig
{
    public const string Enabled = "milena.iceberg.enabled";
    public const string Folder = "milena.iceberg.dir";
    public const string KeptVersions = "milena.iceberg.kept.versions";

    private const string Group = "Iceberg";

    public static IEnumerable<ConfigKey> Keys() =>
    [
        new(Enabled, ConfigType.Boolean, "Keep an Iceberg table of each topic's Parquet objects.")
        {
            Default = "false",
            Group = Group,
        },
        new(Folder, ConfigType.String, "The folder for the tables' metadata. Each table has a folder in it.")
        {
            Default = "iceberg", Group = Group, IsVisible = IsEnabled,
            FindProblem = FindFolderProblem,
        },
        new(KeptVersions, ConfigType.Int, "How many commits of a table keep their metadata. A query must be planned before so many others follow.")
        {
            Default = "1000", Importance = ConfigImportance.Low, Group = Group, IsVisible = IsEnabled,
            FindProblem = ConfigChecks.AtLeast(TableVersion.MaxSnapshots),
        },
    ];

    public static ConfigProblem? FindProblem(ConfigValues config)
    {
        if (IsEnabled(config)
            && SinkConfig.GetSimpleClassName(config.GetString(FormatConfig.ValuesFormat)) != FormatConfig.Parquet)
        {
            return new ConfigProblem(
                Enabled, $"Iceberg tables need {FormatConfig.ValuesFormat}={FormatConfig.Parquet}.");
        }

        return null;
    }

    private static string? FindFolderProblem(object value)
    {
        var segments = ((string)value).Trim('/').Split('/');
        return segments.Any(segment => segment is "" or "." or "..") ? "It must be a folder's name" : null;
    }

    private static bool IsEnabled(ConfigValues config) =>
        "true".Equals(config.Find(Enabled), StringComparison.OrdinalIgnoreCase);
}
