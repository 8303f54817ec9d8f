using Milena.Patterns;

namespace Milena.Connectors.S3;

/// <summary>Settings for the folders into which records are sorted.</summary>
internal static class PartitionConfig
{
    public const string Partitioner = "partitioner.class";
    public const string Fields = "partition.field.name";
    public const string Duration = "partition.duration.ms";
    public const string PathFormat = "path.format";
    public const string Locale = "locale";
    public const string TimeZone = "timezone";
    public const string Extractor = "timestamp.extractor";
    public const string TimeField = "timestamp.field";

    public const string ByDefault = "DefaultPartitioner";
    public const string ByField = "FieldPartitioner";
    public const string ByTime = "TimeBasedPartitioner";
    public const string ByDay = "DailyPartitioner";
    public const string ByHour = "HourlyPartitioner";

    private const string Group = "Partitioner";

    private static readonly Func<object, string?> ExtractorValidator = SinkConfig.OneOf(
        "Wallclock",
        "Record",
        "RecordField",
        "WallclockTimestampExtractor",
        "RecordTimestampExtractor",
        "RecordFieldTimestampExtractor");

    public static IEnumerable<ConfigKey> Keys() =>
    [
        new(Partitioner, ConfigType.Class, "How records are sorted into folders: by their partition, by a field, or by time.")
        {
            Default = $"io.confluent.connect.storage.partitioner.{ByDefault}",
            Importance = ConfigImportance.High,
            Group = Group,
            Dependents = [Fields, Duration, PathFormat, Locale, TimeZone],
            FindProblem = SinkConfig.OneOf(ByDefault, ByField, ByTime, ByDay, ByHour),
        },
        new(Fields, ConfigType.List, "The fields of the FieldPartitioner. A dot leads into a field: address.city")
        {
            Group = Group, IsVisible = config => GetPartitionerName(config) == ByField
        },
        new(Duration, ConfigType.Long, "How much time goes into one folder, for the TimeBasedPartitioner. -1 for what path.format tells apart.")
        {
            Default = "-1", Group = Group, IsVisible = config => GetPartitionerName(config) == ByTime
        },
        new(
            PathFormat, ConfigType.String,
            "The folders of the TimeBasedPartitioner, in Java's letters for dates: 'year'=YYYY/'month'=MM/'day'=dd/'hour'=HH")
        {
            Group = Group, FindProblem = FindFormatProblem, IsVisible = config => GetPartitionerName(config) == ByTime
        },
        new(Locale, ConfigType.String, "The language of months and weekdays in path.format: English.")
        {
            Default = "en", Group = Group, IsVisible = IsByTime
        },
        new(TimeZone, ConfigType.String, "The zone for folders and for rotate.schedule.interval.ms, such as Europe/Paris or +02:00.")
        {
            Default = "UTC", Group = Group,
            FindProblem = value =>
                Zones.Find((string)value) is null ? "There is no such time zone on this machine" : null
        },
        new(Extractor, ConfigType.String, "The time of a record: Wallclock takes the time of writing, Record the record's own, RecordField a field.")
        {
            Default = "Wallclock", Group = Group, FindProblem = ExtractorValidator
        },
        new(
            TimeField, ConfigType.String,
            "The field with the time, for timestamp.extractor=RecordField: milliseconds since 1970, or a text such as 2026-05-01T12:00:00Z.")
        {
            Default = "timestamp", Group = Group
        },
    ];

    public static string GetPartitionerName(ConfigValues config) =>
        SinkConfig.GetSimpleClassName(config.Find(Partitioner) ?? ByDefault);

    public static bool IsByTime(ConfigValues config) => GetPartitionerName(config) is ByTime or ByDay or ByHour;

    private static string? FindFormatProblem(object value)
    {
        try
        {
            _ = new DatePattern((string)value, DateDialect.Joda);
            return null;
        }
        catch (FormatException e)
        {
            return e.Message;
        }
    }
}
