using System.Globalization;

namespace Milena.Sql.Tests.Windows;

/// <summary>A record of the stream that is grouped.</summary>
/// <param name="Time">Milliseconds.</param>
public sealed record Reading(string Sensor, int? Value, long Time);

/// <summary>An entry of the table that the groups become.</summary>
/// <param name="Results">
/// COUNT(*), COUNT, SUM, MIN, MAX and LATEST_BY_OFFSET of the values; null once the window is gone.
/// </param>
/// <param name="Time">The timestamp of the result record.</param>
public sealed record Reported(string Sensor, long Start, long End, string? Results, long Time);

/// <summary>
/// Random records, a windowed query over them, and its expected results. The model keeps all records and aggregates
/// them again for each result.
/// </summary>
/// <remarks>
/// Times are multiples of <see cref="Tick"/>, so that records often lie right at the bounds of windows.
/// </remarks>
public sealed class PlainWindows
{
    public const string Aggregates =
        "COUNT(*) AS a, COUNT(val) AS b, SUM(val) AS c, MIN(val) AS d, MAX(val) AS e, LATEST_BY_OFFSET(val) AS f";

    private const int Records = 50;
    private const int Tick = 500;
    private const long Day = 24 * 60 * 60 * 1000;

    private readonly string _kind;
    private readonly long _size;
    private readonly long _advance;
    private readonly long _grace;

    /// <param name="kind">TUMBLING, HOPPING or SESSION.</param>
    /// <param name="isFinal">Whether each window is emitted once, when it takes no more records.</param>
    public PlainWindows(int seed, string kind, bool isFinal)
    {
        var random = new Random(seed);
        _kind = kind;
        _size = random.Next(1, 9) * Tick;
        _advance = kind == "HOPPING" ? random.Next(1, (int)(_size / Tick) + 1) * Tick : _size;
        long? grace = random.Next(4) == 0 ? null : random.Next(8) * Tick;
        _grace = grace ?? (isFinal ? 0 : Day - _size);
        var sizeKeyword = kind == "SESSION" ? "" : "SIZE ";
        var advanceClause = kind == "HOPPING" ? $", ADVANCE BY {_advance} MILLISECONDS" : "";
        var graceClause = grace is null ? "" : $", GRACE PERIOD {grace} MILLISECONDS";
        Clause = $"WINDOW {kind} ({sizeKeyword}{_size} MILLISECONDS{advanceClause}{graceClause})";
        var time = 20 * Tick;
        for (var i = 0; i < Records; i++)
        {
            var ticks = random.Next(10) switch
            {
                0 => -random.Next(30),
                1 => random.Next(20),
                < 5 => -random.Next(6),
                _ => random.Next(5),
            };
            time = Math.Max(0, time + (ticks * Tick));
            var sensor = random.Next(3) switch { 0 => "a", 1 => "b", _ => "c" };
            int? value = random.Next(5) == 0 ? null : random.Next(-9, 10);
            Input.Add(new Reading(sensor, value, time));
        }

        if (kind == "SESSION")
        {
            ComputeSessions(isFinal);
        }
        else
        {
            ComputeTimeWindows(isFinal);
        }
    }

    /// <summary>The query's WINDOW clause.</summary>
    public string Clause { get; }

    public List<Reading> Input { get; } = [];

    /// <summary>The query's expected results, in order.</summary>
    public List<Reported> Output { get; } = [];

    /// <summary>How many records came too late for some window.</summary>
    public int Late { get; private set; }

    private static string FormatAggregates(IEnumerable<Reading> group)
    {
        var readings = group.ToList();
        var values = readings.Select(reading => reading.Value).OfType<int>().ToList();
        int? min = values.Count == 0 ? null : values.Min();
        int? max = values.Count == 0 ? null : values.Max();
        int? latest = values.Count == 0 ? null : values[^1];
        int?[] results = [readings.Count, values.Count, values.Sum(), min, max, latest];
        return string.Join(' ', results.Select(result => result?.ToString(CultureInfo.InvariantCulture) ?? "null"));
    }

    /// <summary>A window takes records until stream time reaches its end plus the grace period.</summary>
    private void ComputeTimeWindows(bool isFinal)
    {
        var streamTime = 0L;
        var groups = new SortedDictionary<(long Start, string Sensor), List<Reading>>();
        foreach (var reading in Input)
        {
            streamTime = Math.Max(streamTime, reading.Time);
            for (var start = 0L; start <= reading.Time; start += _advance)
            {
                if (start + _size <= reading.Time)
                {
                    continue;
                }

                if (start + _size + _grace <= streamTime)
                {
                    Late++;
                    continue;
                }

                if (!groups.TryGetValue((start, reading.Sensor), out var group))
                {
                    group = [];
                    groups[(start, reading.Sensor)] = group;
                }

                group.Add(reading);
                if (!isFinal)
                {
                    Output.Add(
                        new Reported(
                            reading.Sensor,
                            start,
                            start + _size,
                            FormatAggregates(group),
                            group.Max(grouped => grouped.Time)));
                }
            }
        }

        if (isFinal)
        {
            Output.AddRange(groups.Where(group => group.Key.Start + _size + _grace <= streamTime)
                .Select(
                    group =>
                        new Reported(
                            group.Key.Sensor, group.Key.Start, group.Key.Start + _size, FormatAggregates(group.Value),
                            group.Value.Max(reading => reading.Time))));
        }
    }

    /// <summary>
    /// A record merges all open sessions of its sensor that are within the inactivity gap. The record is late if the
    /// resulting session would already be closed.
    /// </summary>
    private void ComputeSessions(bool isFinal)
    {
        var streamTime = 0L;
        var sessions = new List<List<(int Number, Reading Reading)>>();
        Reported CreateResult(List<(int Number, Reading Reading)> session, bool isGone)
        {
            var end = session.Max(entry => entry.Reading.Time);
            return new Reported(
                session[0].Reading.Sensor,
                session.Min(entry => entry.Reading.Time),
                end,
                isGone ? null : FormatAggregates(session.OrderBy(entry => entry.Number).Select(entry => entry.Reading)),
                end);
        }

        for (var i = 0; i < Input.Count; i++)
        {
            var reading = Input[i];
            streamTime = Math.Max(streamTime, reading.Time);
            bool IsClosed(List<(int Number, Reading Reading)> session) =>
                session.Max(entry => entry.Reading.Time) + _size + _grace < streamTime;
            var near = sessions.Where(
                session => !IsClosed(session) && session[0].Reading.Sensor == reading.Sensor
                    && session.Exists(entry => Math.Abs(entry.Reading.Time - reading.Time) <= _size))
                .OrderBy(session => session.Max(entry => entry.Reading.Time)).ToList();
            List<(int Number, Reading Reading)> merged = [(i, reading), .. near.SelectMany(session => session)];
            if (IsClosed(merged))
            {
                Late++;
                continue;
            }

            sessions.RemoveAll(near.Contains);
            sessions.Add(merged);
            if (!isFinal)
            {
                // A session that keeps its bounds is not replaced.
                Output.AddRange(
                    near.Select(session => CreateResult(session, isGone: true))
                        .Where(gone => (gone.Start, gone.End) != (reading.Time, reading.Time)));
                Output.Add(CreateResult(merged, isGone: false));
            }
        }

        if (isFinal)
        {
            Output.AddRange(
                sessions.Select(session => CreateResult(session, isGone: false))
                    .Where(reported => reported.End + _size + _grace < streamTime));
        }
    }
}
