using Milena.Patterns;
using Milena.Platform;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>
/// Takes record timestamps from the column that <c>TIMESTAMP</c> names, both when reading and when writing.
/// </summary>
internal sealed class RowTime
{
    /// <summary>Records with this timestamp are skipped.</summary>
    private static readonly DateTimeOffset InvalidTimestamp = DateTimeOffset.UnixEpoch.AddMilliseconds(-1);

    private readonly string _columnName;
    private readonly int _columnIndex;
    private readonly bool _isKey;
    private readonly DatePattern? _pattern;

    private RowTime(Source source, string name)
    {
        _columnName = name;
        _isKey = source.Keys.Any(column => column.Name == name);
        var columns = _isKey ? source.Keys : source.Values;
        _columnIndex = columns.ToList().FindIndex(column => column.Name == name);
        if (_columnIndex < 0)
        {
            throw new SqlException($"TIMESTAMP names '{name}', and the schema has no such column.");
        }

        var type = columns[_columnIndex].Type;
        if (type == SqlType.String)
        {
            if (source.TimeFormat is null)
            {
                throw new SqlException(
                    $"The TIMESTAMP column '{name}' is a STRING. Add TIMESTAMP_FORMAT to say how it is read, such as 'yyyy-MM-dd HH:mm:ss'.");
            }

            _pattern = ParsePattern(source.TimeFormat);
        }
        else if (type != SqlType.Bigint && type != SqlType.Timestamp)
        {
            throw new SqlException(
                $"The type of '{name}' holds no time. TIMESTAMP takes a column of BIGINT or TIMESTAMP, or a STRING with TIMESTAMP_FORMAT.");
        }
        else if (source.TimeFormat is not null)
        {
            throw new SqlException(
                $"TIMESTAMP_FORMAT says how a text is read, and '{name}' is not a STRING. Remove TIMESTAMP_FORMAT.");
        }
    }

    /// <exception cref="SqlException">There is no such column, or it holds no times.</exception>
    public static RowTime? Of(Source source) => source.TimeColumn is { } name ? new RowTime(source, name) : null;

    /// <returns>A time before 1970 if the column has no valid time.</returns>
    public DateTimeOffset Read(Record<SqlKey, object?[]> record, DateTimeOffset partitionTime) =>
        ExtractTime(record) ?? InvalidTimestamp;

    /// <summary>As <see cref="Read"/>, in milliseconds since 1970.</summary>
    /// <param name="columns">The key columns or the value columns, whichever have the time.</param>
    public long ReadMs(object?[] columns) =>
        (ConvertToTime(columns[_columnIndex]) ?? InvalidTimestamp).ToUnixTimeMilliseconds();

    /// <summary>
    /// As <see cref="Read"/>, for queries that fail on a record without a valid time. Such a record keeps its own
    /// timestamp, so that it reaches <see cref="RequireValidTime"/>.
    /// </summary>
    public DateTimeOffset ReadOrUseRecordTimestamp(Record<SqlKey, object?[]> record, DateTimeOffset partitionTime) =>
        ExtractTime(record) ?? record.Timestamp;

    /// <exception cref="SqlException">The record has no time.</exception>
    public void RequireValidTime(in Record<SqlKey, object?[]> record)
    {
        if (record.HasValue && ExtractTime(record) is null)
        {
            var values = _isKey ? record.Key.Values : record.Value;
            throw new SqlException(
                $"The column that TIMESTAMP names has no time: {values[_columnIndex] ?? "null"}. "
                    + "With ksql.timestamp.throw.on.invalid=false, such records are left out.");
        }
    }

    /// <summary>
    /// Sets the timestamp of each result from its column. Results without a valid time are dropped; tombstones keep
    /// their timestamp.
    /// </summary>
    public Processor<SqlKey, object?[], SqlKey, object?[]> CreateWriter() => new Stamping(this);

    private static DatePattern ParsePattern(string text)
    {
        try
        {
            return new DatePattern(text, DateDialect.DateTimeFormatter);
        }
        catch (FormatException e)
        {
            throw new SqlException($"Invalid value for TIMESTAMP_FORMAT: {e.Message}");
        }
    }

    private DateTimeOffset? ExtractTime(in Record<SqlKey, object?[]> record)
    {
        var hasColumn = _isKey ? record.HasKey : record.HasValue;
        if (!hasColumn)
        {
            return null;
        }

        return ConvertToTime(_isKey ? record.Key.Values[_columnIndex] : record.Value[_columnIndex]);
    }

    private DateTimeOffset? ConvertToTime(object? value)
    {
        try
        {
            return value switch
            {
                long ms => DateTimeOffset.FromUnixTimeMilliseconds(ms),
                string text => DateTimeOffset.FromUnixTimeMilliseconds(_pattern!.Read(text, TimeZoneInfo.Utc)),
                _ => null,
            };
        }
        catch (Exception e) when (e is FormatException or ArgumentOutOfRangeException)
        {
            return null;
        }
    }

    private sealed class Stamping(RowTime time) : Processor<SqlKey, object?[], SqlKey, object?[]>
    {
        public override void Process(Record<SqlKey, object?[]> record)
        {
            if (!record.HasValue)
            {
                Context.Forward(record);
            }
            else if (time.ExtractTime(record) is { } timestamp && timestamp >= DateTimeOffset.UnixEpoch)
            {
                Context.Forward(record.WithTimestamp(timestamp));
            }
            else
            {
                RowProblems.Report(
                    new RowProblem(
                        new DropCause("its result has no time from 1970 on", time._columnName), null, record.Value));
            }
        }
    }
}
