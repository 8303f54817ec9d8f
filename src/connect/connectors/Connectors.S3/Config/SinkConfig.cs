using Milena.Connect.Common;
using Milena.Connectors.S3.Iceberg;

namespace Milena.Connectors.S3;

/// <summary>The sink's settings. Names and defaults match Confluent's connector.</summary>
internal static class SinkConfig
{
    public const string TopicsDir = "topics.dir";
    public const string DirectoryDelimiter = "directory.delim";
    public const string FileDelimiter = "file.delim";
    public const string OffsetWidth = "filename.offset.zero.pad.width";
    public const string Affix = "s3.schema.partition.affix.type";

    public const string FlushSize = "flush.size";
    public const string RotateInterval = "rotate.interval.ms";
    public const string RotateSchedule = "rotate.schedule.interval.ms";
    public const string RotateOnChange = "rotate.file.on.partition.change";
    public const string MaxOpenFiles = "partitioner.max.open.files";
    public const string Compatibility = "schema.compatibility";

    public const string NullValues = "behavior.on.null.values";
    public const string ReportNulls = "report.null.values.to.dlq";
    public const string TombstoneFolder = "tombstone.encoded.partition";

    /// <summary>Settings of all of Confluent's sinks that have no effect here. The status lists them.</summary>
    public static readonly IReadOnlyList<string> IgnoredSettings =
    [
        "allow.optional.map.keys", "enable.conditional.writes", "enhanced.avro.schema.support", "max.files.scan.limit",
        "max.write.duration.ms",
        "retry.backoff.ms", "schema.generator.class", "schemas.cache.config", "shutdown.timeout.ms", "storage.class",
    ];

    private const string NamingGroup = "Names";
    private const string CompletionGroup = "Completion";
    private const string TombstoneGroup = "Records without a value";

    public static ConfigDefinition Definition(StoreKind kind) =>
    [
        .. kind.Keys(),
        .. kind.SinkKeys(),
        .. FormatConfig.Keys(kind),
        new(FlushSize, ConfigType.Int, "An object is complete when its partition has so many records.")
        {
            Default = "1000",
            Importance = ConfigImportance.High,
            Group = CompletionGroup,
            FindProblem = ConfigChecks.AtLeast(1)
        },
        new(
            RotateInterval, ConfigType.Long,
            "An object is complete when a record is so much younger than its first one, by the time that timestamp.extractor finds. -1 for never.")
        {
            Default = "-1", Importance = ConfigImportance.High, Group = CompletionGroup
        },
        new(RotateSchedule, ConfigType.Long, "Objects are complete each time when so much time has gone by, counted from midnight. -1 for never.")
        {
            Default = "-1", Group = CompletionGroup
        },
        new(
            RotateOnChange, ConfigType.Boolean,
            "With rotate.interval.ms and a partitioner by time, an object is also complete when a record belongs into another folder.")
        {
            Default = "true", Importance = ConfigImportance.Low, Group = CompletionGroup
        },
        new(MaxOpenFiles, ConfigType.Int, "Objects of a partition are complete when a record would begin one more than so many. -1 for 1000.")
        {
            Default = "-1", Importance = ConfigImportance.Low, Group = CompletionGroup
        },
        new(
            Compatibility, ConfigType.String,
            "NONE completes an object at each change of the schema. The others bring records into the schema of the object where that is possible.")
        {
            Default = "NONE",
            Importance = ConfigImportance.High,
            Group = CompletionGroup,
            AllowedValues = ["NONE", "BACKWARD", "FORWARD", "FULL"]
        },
        new(TopicsDir, ConfigType.String, "The folder above all others. May be empty.")
        {
            Default = "topics", Importance = ConfigImportance.High, Group = NamingGroup
        },
        new(DirectoryDelimiter, ConfigType.String, "What separates folders.")
        {
            Default = "/",
            Group = NamingGroup,
            Importance = ConfigImportance.Low,
        },
        new(FileDelimiter, ConfigType.String, "What separates topic, partition and offset in an object's name.")
        {
            Default = "+", Group = NamingGroup, Importance = ConfigImportance.Low
        },
        new(OffsetWidth, ConfigType.Int, "The digits of offsets in names, so that names sort as offsets do.")
        {
            Default = "10",
            Group = NamingGroup,
            Importance = ConfigImportance.Low,
            FindProblem = ConfigChecks.AtLeast(0)
        },
        new(Affix, ConfigType.String, "Whether a folder with the schema's name stands before or behind the others.")
        {
            Default = "NONE",
            Group = NamingGroup,
            Importance = ConfigImportance.Low,
            AllowedValues = ["NONE", "PREFIX", "SUFFIX"]
        },
        .. PartitionConfig.Keys(),
        .. IcebergConfig.Keys(),
        new(NullValues, ConfigType.String, "fail rejects a record without a value, ignore leaves it out, write keeps its key.")
        {
            Default = "fail",
            Importance = ConfigImportance.Low,
            Group = TombstoneGroup,
            AllowedValues = ["fail", "ignore", "write"]
        },
        new(ReportNulls, ConfigType.Boolean, "Whether records that are left out go to the topic of dead letters, where there is one.")
        {
            Default = "true", Importance = ConfigImportance.Low, Group = TombstoneGroup
        },
        new(TombstoneFolder, ConfigType.String, "The folder for keys of records without a value.")
        {
            Default = "tombstone", Importance = ConfigImportance.Low, Group = TombstoneGroup
        },
    ];

    /// <summary>
    /// The last part of a Java class's name: <c>JsonFormat</c> of
    /// <c>io.confluent.connect.s3.format.json.JsonFormat</c>.
    /// </summary>
    public static string GetSimpleClassName(string name) => name[(name.LastIndexOfAny(['.', '$']) + 1)..].Trim();

    /// <summary>A validator that accepts these Java class names, with or without their package.</summary>
    public static Func<object, string?> OneOf(params string[] classes) => value =>
    {
        var isKnown = classes.Contains(GetSimpleClassName((string)value), StringComparer.Ordinal);
        return isKnown ? null : $"There is no such class here. It must be one of {string.Join(", ", classes)}";
    };
}
