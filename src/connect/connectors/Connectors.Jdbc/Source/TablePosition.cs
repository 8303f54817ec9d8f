using System.Globalization;
using Milena.Connect.Api;

namespace Milena.Connectors.Jdbc;

/// <summary>How far a table has been read, kept in the form of Confluent's connector.</summary>
/// <param name="Time">In UTC; null before the first one.</param>
/// <param name="Counter">Null before the first one.</param>
internal sealed record TablePosition(WideTime? Time, long? Counter)
{
    public const string TableKey = "table";
    public const string QueryKey = "query";

    private const string CounterKey = "incrementing";
    private const string TimeKey = "timestamp";

    /// <summary>The fraction of the second, as Java's timestamps have it.</summary>
    private const string NanosKey = "timestamp_nanos";
    private const int NanosPerTick = 100;

    private const string IncarnationKey = "milena_table";
    private const string RowKey = "milena_row";
    private const string ShiftKey = "milena_shift_ms";

    public static readonly TablePosition Start = new(null, null);

    /// <summary>How offsets hold PostgreSQL's -infinity. Rows that really have this time come again after a restart.</summary>
    private static readonly WideTime StoredMinusInfinity = DateTime.MinValue;

    /// <summary>What the database said of the table when the counter was read. Null where unknown, as in offsets that a user has set.</summary>
    public string? Incarnation { get; init; }

    /// <summary>The <see cref="RowPrint"/> of the row that had the counter, or of the nearest one before it. Null where unknown.</summary>
    public long? Row { get; init; }

    /// <summary>How much earlier than <see cref="Time"/> the offset's timestamp is: see <see cref="ServerClock"/>. Null where unknown.</summary>
    public TimeSpan? Shift { get; init; }

    /// <exception cref="ConnectException">A part is no number.</exception>
    public static TablePosition From(IReadOnlyDictionary<string, object?>? offset)
    {
        if (offset is null)
        {
            return Start;
        }

        WideTime? time = null;
        TimeSpan? shift = NumberOf(offset, ShiftKey) is { } shiftMs ? TimeSpan.FromMilliseconds(shiftMs) : null;
        if (NumberOf(offset, TimeKey) is { } milliseconds)
        {
            var moment = WideTime.OfMilliseconds(milliseconds);
            moment = NumberOf(offset, NanosKey) is { } nanos ? moment + new TimeSpan((nanos / NanosPerTick) - FractionOf(moment)) : moment;
            time = moment == StoredMinusInfinity ? WideTime.MinusInfinity : moment + (shift ?? TimeSpan.Zero);
        }

        return new TablePosition(time, NumberOf(offset, CounterKey))
        {
            Incarnation = offset.GetValueOrDefault(IncarnationKey) as string,
            Row = NumberOf(offset, RowKey),
            Shift = shift,
        };
    }

    public IReadOnlyDictionary<string, object?> ToOffset()
    {
        var offset = new Dictionary<string, object?>();
        if (Counter is { } counter)
        {
            offset[CounterKey] = counter;
        }

        if (Time is { } time)
        {
            var stored = time == WideTime.MinusInfinity ? StoredMinusInfinity : time - (Shift ?? TimeSpan.Zero);
            (offset[TimeKey], offset[NanosKey]) = (stored.Milliseconds, FractionOf(stored) * NanosPerTick);
            if (Shift is { } shift)
            {
                offset[ShiftKey] = (long)shift.TotalMilliseconds;
            }
        }

        if (Incarnation is not null)
        {
            (offset[IncarnationKey], offset[RowKey]) = (Incarnation, Row);
        }

        return offset;
    }

    /// <summary>Where offsets of a table may stand, the newest form first.</summary>
    /// <param name="database">Newer drivers of Java put its name before the schema.</param>
    public static IEnumerable<IReadOnlyDictionary<string, object?>> PartitionsOf(TableName table, string? database)
    {
        yield return Versioned(table);
        if (table.Catalog is null && table.Schema is not null && !string.IsNullOrEmpty(database))
        {
            yield return Versioned(table with { Catalog = database });
        }

        yield return new Dictionary<string, object?> { [TableKey] = table.Name };

        static Dictionary<string, object?> Versioned(TableName table) => new() { ["protocol"] = "1", [TableKey] = table.ToString() };
    }

    private static long FractionOf(WideTime time) => time.Folded.Ticks % TimeSpan.TicksPerSecond;

    private static long? NumberOf(IReadOnlyDictionary<string, object?> offset, string name)
    {
        try
        {
            return offset.GetValueOrDefault(name) is { } value ? Convert.ToInt64(value, CultureInfo.InvariantCulture) : null;
        }
        catch (Exception e) when (e is FormatException or InvalidCastException or OverflowException)
        {
            throw new ConnectException($"'{name}' in an offset of this connector is a whole number.", e);
        }
    }
}
