using Milena.Connect.Api;
using Milena.Platform;

namespace Milena.Connectors.Files;

/// <summary>The settings about the fields of records and their types.</summary>
internal static class SchemaConfig
{
    public const string Key = "key.schema";
    public const string Value = "value.schema";
    public const string Generate = "schema.generation.enabled";
    public const string KeyFields = "schema.generation.key.fields";
    public const string KeyName = "schema.generation.key.name";
    public const string ValueName = "schema.generation.value.name";
    public const string Types = "schema.generation.types";
    public const string TimestampField = "timestamp.field";
    public const string DateFormats = "parser.timestamp.date.formats";
    public const string Zone = "parser.timestamp.timezone";

    private const string Group = "Schema";

    public static IEnumerable<ConfigKey> Keys() =>
    [
        new(Key, ConfigType.String, "The schema of keys, whose fields are among those of the value.")
        {
            Importance = ConfigImportance.High,
            Group = Group,
            Width = ConfigWidth.Long,
            FindProblem = FindSchemaProblem,
        },
        new(Value, ConfigType.String, "The schema of values. Left out, it is made from the fields of each file.")
        {
            Importance = ConfigImportance.High,
            Group = Group,
            Width = ConfigWidth.Long,
            FindProblem = FindSchemaProblem,
        },
        new(Generate, ConfigType.Boolean, "Makes the schema from each file, with texts only unless schema.generation.types is set.")
        {
            Group = Group,
        },
        new(Types, ConfigType.String, "Which types a schema has that is made from a file: all, dates as texts such as 2025-12-31 (plain), or texts "
            + "only (none). Left out, all where the value's converter keeps schemas, and otherwise plain.")
        {
            Group = Group,
            AllowedValues = ["all", "plain", "none"],
        },
        new(KeyFields, ConfigType.List, "The fields that make the key.") { Group = Group },
        new(KeyName, ConfigType.String, "The name of the key's schema.")
        {
            Default = "com.github.jcustenborder.kafka.connect.model.Key",
            Group = Group,
        },
        new(ValueName, ConfigType.String, "The name of the value's schema.")
        {
            Default = "com.github.jcustenborder.kafka.connect.model.Value",
            Group = Group,
        },
        SpoolConfig.TimestampKey(TimestampMode.PROCESS_TIME, TimestampMode.FILE_TIME, TimestampMode.FIELD),
        new(TimestampField, ConfigType.String, "The field with the record's time.") { Group = "Timestamps" },
        new(DateFormats, ConfigType.List,
            "How dates and times are written, as in Java: dd/MM/yyyy, yyyy-MM-dd'T'HH:mm:ss. Left out, the usual ways are known.")
        {
            Importance = ConfigImportance.Low,
            Group = "Timestamps",
            FindProblem = FindFormatProblem,
        },
        new(Zone, ConfigType.String, "The time zone of times that are written without one.")
        {
            Default = "UTC",
            Importance = ConfigImportance.Low,
            Group = "Timestamps",
            FindProblem = FindZoneProblem,
        },
    ];

    private static string? FindSchemaProblem(object value)
    {
        try
        {
            _ = WrittenSchema.Read((string)value);
            return null;
        }
        catch (DataException e)
        {
            return e.Message;
        }
    }

    private static string? FindFormatProblem(object value)
    {
        try
        {
            _ = ((IReadOnlyList<string>)value).Select(DateNotation.FromJavaPattern).ToList();
            return null;
        }
        catch (FormatException e)
        {
            return e.Message;
        }
    }

    private static string? FindZoneProblem(object value)
    {
        var exists = TimeZoneInfo.TryFindSystemTimeZoneById(ZoneIds.ToSystemId((string)value), out _);
        return exists ? null : "There is no such time zone on this machine";
    }
}
