using System.Globalization;
using Milena.Patterns;

namespace Milena.Connectors.S3;

/// <summary>Chooses the folder of a record, below that of its topic.</summary>
internal abstract class FolderPartitioner
{
    /// <exception cref="ConfigException">A setting is missing or wrong.</exception>
    public static FolderPartitioner From(ConfigValues config)
    {
        var delimiter = config.GetString(SinkConfig.DirectoryDelimiter);
        return PartitionConfig.GetPartitionerName(config) switch
        {
            PartitionConfig.ByField => new FieldPartitioner(
                [.. config.GetList(PartitionConfig.Fields).Where(name => name.Length > 0)], delimiter),
            PartitionConfig.ByTime =>
                new TimePartitioner(config, GetPathFormat(config), config.GetLong(PartitionConfig.Duration)),
            PartitionConfig.ByDay =>
                new TimePartitioner(config, TimePartitioner.GetDailyFormat(delimiter), duration: 0),
            PartitionConfig.ByHour =>
                new TimePartitioner(
                    config, $"{TimePartitioner.GetDailyFormat(delimiter)}{delimiter}'hour'=HH", duration: 0),
            _ => new KafkaPartitioner(),
        };
    }

    /// <param name="time">The record's time.</param>
    /// <exception cref="DataException">No folder can be derived from the record.</exception>
    public abstract string FolderOf(SinkRecord record, DateTimeOffset time);

    private static string GetPathFormat(ConfigValues config)
    {
        var format = config.Find(PartitionConfig.PathFormat);
        return string.IsNullOrEmpty(format) ? $"{TimePartitioner.GetDailyFormat("/")}/'hour'=HH" : format;
    }
}

/// <summary>A folder for each partition of the topic.</summary>
internal sealed class KafkaPartitioner : FolderPartitioner
{
    private (int Partition, string Folder) _last = (0, "partition=0");

    public override string FolderOf(SinkRecord record, DateTimeOffset time)
    {
        if (_last.Partition != record.Origin.Partition)
        {
            _last = (record.Origin.Partition,
                string.Create(CultureInfo.InvariantCulture, $"partition={record.Origin.Partition}"));
        }

        return _last.Folder;
    }
}

/// <summary>A folder for each value of one or more fields.</summary>
internal sealed class FieldPartitioner : FolderPartitioner
{
    private readonly IReadOnlyList<string> _fields;
    private readonly string _delimiter;

    /// <exception cref="ConfigException">No field is named.</exception>
    public FieldPartitioner(IReadOnlyList<string> fields, string delimiter)
    {
        if (fields.Count == 0)
        {
            throw new ConfigException($"The {PartitionConfig.ByField} needs {PartitionConfig.Fields}.");
        }

        _fields = fields;
        _delimiter = delimiter;
    }

    public override string FolderOf(SinkRecord record, DateTimeOffset time) =>
        string.Join(
            _delimiter,
            _fields.Select(field => $"{field}={FormatFieldValue(field, RecordFields.Find(record.Value, field))}"));

    private static string FormatFieldValue(string field, object? value) => value switch
    {
        null => "null",
        string text => text,
        bool flag => flag ? "true" : "false",
        sbyte or short or int or long => Convert.ToString(value, CultureInfo.InvariantCulture)!,
        DateOnly date => date.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture),
        WideTime wideDate => wideDate.ToString(""),
        _ => throw new DataException(
            $"The field '{field}' is {value.GetType().Name}. Folders are made of texts, whole numbers, dates and booleans."),
    };
}

/// <summary>A folder for each period of time.</summary>
internal sealed class TimePartitioner : FolderPartitioner
{
    private readonly DatePattern _pattern;
    private readonly bool _hasFractions;
    private readonly TimeZoneInfo _zone;
    private readonly long _durationTicks;
    private (DateTimeOffset Time, string Folder) _last;

    /// <param name="duration">The period in milliseconds; zero or less for the smallest unit of the format.</param>
    /// <exception cref="ConfigException">A setting is wrong.</exception>
    public TimePartitioner(ConfigValues config, string format, long duration)
    {
        var delimiter = config.GetString(SinkConfig.DirectoryDelimiter);
        if (delimiter.Length > 0 && format.EndsWith(delimiter, StringComparison.Ordinal))
        {
            format = format[..^delimiter.Length];
        }

        _pattern = new DatePattern(format, DateDialect.Joda);
        _hasFractions = _pattern.Parts.Any(part => part.Letter == 'S');
        _zone = Zones.Find(config.GetString(PartitionConfig.TimeZone))!;
        _durationTicks = duration * TimeSpan.TicksPerMillisecond;
        var language = config.GetString(PartitionConfig.Locale);
        var hasLocalizedNames = _pattern.Parts.Any(
            part => part is { Letter: 'E' or 'a' or 'G' } or { Letter: 'M', Count: > 2 });
        if (hasLocalizedNames && language.Length > 0 && !language.StartsWith("en", StringComparison.OrdinalIgnoreCase))
        {
            throw new ConfigException(
                PartitionConfig.Locale, language,
                $"Names of months and weekdays are written in English only. Use numbers in {PartitionConfig.PathFormat}, such as MM");
        }
    }

    public static string GetDailyFormat(string delimiter) => $"'year'=YYYY{delimiter}'month'=MM{delimiter}'day'=dd";

    public override string FolderOf(SinkRecord record, DateTimeOffset time)
    {
        // Cache the folder per second, because consecutive records usually share their second.
        var second = time.AddTicks(-(time.Ticks % TimeSpan.TicksPerSecond));
        if (_last.Folder is null || _last.Time != second || _hasFractions)
        {
            var local = TimeZoneInfo.ConvertTime(time, _zone);
            _last = (second, _pattern.Format(GetPeriodStart(local)));
        }

        return _last.Folder!;
    }

    private DateTimeOffset GetPeriodStart(DateTimeOffset local)
    {
        if (_durationTicks <= 0)
        {
            return local;
        }

        // Apply the modulo twice, because % gives a negative result for times before 1970.
        var sinceEpoch = local.DateTime - DateTime.UnixEpoch;
        var ticksIntoPeriod = ((sinceEpoch.Ticks % _durationTicks) + _durationTicks) % _durationTicks;
        return local.AddTicks(-ticksIntoPeriod);
    }
}
