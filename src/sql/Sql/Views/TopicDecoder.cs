using System.Buffers;
using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>The value of a record as one source reads it.</summary>
/// <param name="Error">
/// The decoding error, if any. It is passed on instead of thrown, because a table must delete the row of that key.
/// </param>
internal readonly record struct DecodedValue(object?[]? Columns, Exception? Error);

/// <summary>
/// Decodes a topic's values once for each source that reads it, with the columns that any of its steps needs.
/// </summary>
internal sealed class TopicDecoder : ISerde<DecodedValue[]>
{
    private readonly List<Source> _sources;
    private readonly RowFormat[] _formats;
    private readonly RowTime? _timeColumn;
    private readonly bool _failsOnUnreadable;

    public TopicDecoder(string topic, ViewContext context)
    {
        _sources = context.Sources.FindAll(source => source.Topic == topic);
        _formats = [.. _sources.Select(source => CreateValueFormat(source, context))];
        // A source without a time column needs the record's own timestamp.
        var allHaveTimeColumn = _sources.TrueForAll(
            source => source.Values.Any(column => column.Name == source.TimeColumn));
        _timeColumn = allHaveTimeColumn ? RowTime.Of(_sources[0]) : null;
        _failsOnUnreadable = context.FailsOnUnreadable;
    }

    public bool HasTable => _sources.Exists(source => source.IsTable);

    public int IndexOf(Source source) => _sources.FindIndex(known => known.Name == source.Name);

    /// <summary>
    /// Returns the event time that results inherit. An invalid time is replaced by the partition time, so that the
    /// record is not dropped here: a view must see the same records as a pull query.
    /// </summary>
    public DateTimeOffset ExtractTimestamp(Record<byte[], DecodedValue[]> record, DateTimeOffset partitionTime)
    {
        if (FindEventTime(record, partitionTime) is { } eventTime && eventTime >= DateTimeOffset.UnixEpoch)
        {
            return eventTime;
        }

        return partitionTime > DateTimeOffset.UnixEpoch ? partitionTime : DateTimeOffset.UnixEpoch;
    }

    public DecodedValue[] Read(ReadOnlySpan<byte> bytes)
    {
        var values = new DecodedValue[_formats.Length];
        for (var i = 0; i < values.Length; i++)
        {
            try
            {
                values[i] = new DecodedValue(_formats[i].Read(bytes), null);
            }
            catch (Exception e) when (!_failsOnUnreadable && !FailureClassifier.MayRecordBeValid(e))
            {
                values[i] = new DecodedValue(null, e);
            }
        }

        return values;
    }

    public void Write(DecodedValue[] value, IBufferWriter<byte> destination) =>
        throw new NotSupportedException("A view only reads its sources.");

    private DateTimeOffset? FindEventTime(in Record<byte[], DecodedValue[]> record, DateTimeOffset partitionTime)
    {
        if (_timeColumn is null)
        {
            return record.Timestamp;
        }

        if (!record.HasValue || record.Value[0].Columns is not { } columns)
        {
            return null;
        }

        var time = DateTimeOffset.FromUnixTimeMilliseconds(_timeColumn.ReadMs(columns));

        // Brokers reject such a timestamp, so one row would stop the view. The row itself keeps its time.
        return IsFutureOutlier(time, partitionTime) ? null : time;
    }

    /// <summary>Whether a time is more than an hour ahead of the clock, unlike the earlier ones.</summary>
    private static bool IsFutureOutlier(DateTimeOffset time, DateTimeOffset partitionTime)
    {
        if (time <= partitionTime || partitionTime < DateTimeOffset.UnixEpoch)
        {
            return false;
        }

        var latestAccepted = DateTimeOffset.UtcNow.AddHours(1);
        return time > latestAccepted && partitionTime <= latestAccepted;
    }

    private static RowFormat CreateValueFormat(Source source, ViewContext context)
    {
        var steps = context.SourceSteps.FindAll(step => step.Source == source.Name);
        var firstValueIndex = SourceStep.GetFirstValueIndex(source);
        var needed = source.Values
            .Where(
                (column, index) => column.Name == source.TimeColumn
                    || steps.Exists(step => step.Node.IsNeeded(firstValueIndex + index)));
        var neededNames = needed.Select(column => column.Name).ToHashSet();
        return source.CreateValueFormat().Only(neededNames.Contains);
    }
}
