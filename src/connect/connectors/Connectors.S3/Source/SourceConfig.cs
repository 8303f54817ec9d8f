using Milena.Connect.Common;

namespace Milena.Connectors.S3;

/// <summary>The source's settings. The settings for object names are shared with the sink.</summary>
internal static class SourceConfig
{
    public const string Topics = "restore.topics";
    public const string BatchSize = "record.batch.max.size";

    /// <summary>Set by the connector for each task: its number and the count of tasks, such as <c>0/3</c>.</summary>
    public const string Share = "task.share";

    /// <summary>
    /// Settings of Confluent's sources that are ignored, because the object names provide all the information that is
    /// needed.
    /// </summary>
    public static readonly IReadOnlyList<string> IgnoredSettings =
    [
        PartitionConfig.Partitioner, PartitionConfig.Fields, PartitionConfig.PathFormat, FormatConfig.KeysFormat,
        FormatConfig.HeadersFormat,
        "behavior.on.error", "filename.regex", "folders", "schema.cache.size",
    ];

    private const string Mode = "mode";
    private const string Group = "Reading";

    private static readonly string[] KeysSharedWithSink =
    [
        SinkConfig.TopicsDir,
        SinkConfig.DirectoryDelimiter,
        SinkConfig.FileDelimiter,
        SinkConfig.TombstoneFolder,
        FormatConfig.BytesExtension,
        FormatConfig.BytesSeparator,
    ];

    public static ConfigDefinition Definition(StoreKind kind) =>
    [
        .. kind.Keys(),
        new(Topics, ConfigType.List, "The topics whose objects are read. Left out, all.")
        {
            Importance = ConfigImportance.High,
            Group = Group,
        },
        new(kind.PollInterval, ConfigType.Long, "How often the bucket is listed for new objects.")
        {
            Default = "60000", Group = Group,
            FindProblem = value =>
                (long)value is >= 1 and <= int.MaxValue ? null : $"It must be from 1 to {int.MaxValue}"
        },
        new(BatchSize, ConfigType.Int, "The most records that a task passes on at a time.")
        {
            Default = "200", Importance = ConfigImportance.Low, Group = Group, FindProblem = ConfigChecks.AtLeast(1)
        },
        new(FormatConfig.StoresKeys, ConfigType.Boolean, "Whether keys are read. Left out, they are if the partition has objects with keys.")
        {
            Importance = ConfigImportance.Low, Group = Group
        },
        new(FormatConfig.StoresHeaders, ConfigType.Boolean, "Whether headers are read. Left out, they are if the partition has objects with them.")
        {
            Importance = ConfigImportance.Low, Group = Group
        },
        new(FormatConfig.ValuesFormat, ConfigType.Class, "The end of its name tells an object's format. With ByteArrayFormat, its extension comes first.")
        {
            Importance = ConfigImportance.Low, Group = Group,
            FindProblem = SinkConfig.OneOf(
                FormatConfig.Json, FormatConfig.Avro, FormatConfig.Parquet, FormatConfig.Bytes)
        },
        new(Mode, ConfigType.String, "RESTORE_BACKUP reads what the sink has written. There is no other mode.")
        {
            Default = "RESTORE_BACKUP",
            Importance = ConfigImportance.Low,
            Group = Group,
            AllowedValues = ["RESTORE_BACKUP"]
        },
        .. SinkConfig.Definition(kind)
            .Where(key => KeysSharedWithSink.Contains(key.Name))
            .Select(key => key with { Group = "As the sink has it" }),
    ];

    public static IEnumerable<ConfigProblem> FindProblems(ConfigValues config) =>
        new[] { SinkConfig.DirectoryDelimiter, SinkConfig.FileDelimiter, FormatConfig.BytesSeparator }
            .Where(name => config.Settings.GetValueOrDefault(name) is "")
            .Select(
                name => new ConfigProblem(name, $"What was written with an empty {name} cannot be taken apart again."));
}
