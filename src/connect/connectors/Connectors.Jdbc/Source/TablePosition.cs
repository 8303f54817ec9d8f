using System.Globalization;

namespace Milena.Connectors.Jdbc;

/// <summary>The timestamp of a row's last change. At most one of the two properties is set.</summary>
/// <param name="Valid">The timestamp in UTC, if it is a valid date.</param>
/// <param name="Invalid">The result of <see cref="Dialect.ReadInvalidTime"/>, if it is an invalid date.</param>
internal readonly record struct RowTime(WideTime? Valid, string? Invalid = null)
{
    /// <param name="previous">The time of the previous row in timestamp order.</param>
    public bool IsAfter(RowTime previous) => Valid?.Ticks > previous.Valid?.Ticks || Invalid != previous.Invalid;
}

/// <summary>How far a table has been read. It is stored in the offset format of Confluent's connector.</summary>
/// <param name="Time">The last timestamp read, in UTC; null if there is none yet.</param>
/// <param name="Counter">The last value read from the incrementing column; null if there is none yet.</param>
internal sealed record TablePosition(WideTime? Time, long? Counter)
{
    public const string TableKey = "table";
    public const string QueryKey = "query";

    /// <summary>The <see cref="NullTimeCounter"/> from which all rows without a time are read.</summary>
    public const long BeforeFirstCounter = -1;

    private const string CounterKey = "incrementing";
    private const string TimeKey = "timestamp";

    /// <summary>The key for the whole fraction of the second in nanoseconds, as in Java's Timestamp.</summary>
    private const string NanosKey = "timestamp_nanos";
    private const int NanosPerTick = 100;

    private const string IncarnationKey = "milena_table";
    private const string RowKey = "milena_row";
    private const string ShiftKey = "milena_shift_ms";
    private const string TieBreakerKey = "milena_tie_breaker";
    private const string NullTimeCounterKey = "milena_null_time_counter";
    private const string InvalidTimeKey = "milena_invalid_time";
    private const string InvalidCounterKey = "milena_invalid_time_counter";

    public static readonly TablePosition Start = new(Time: null, Counter: null);

    /// <summary>
    /// Represents PostgreSQL's -infinity in offsets. Rows that really have this time are read again after a restart.
    /// </summary>
    private static readonly WideTime StoredMinusInfinity = DateTime.MinValue;

    /// <summary>
    /// Identifies the table as it was when the counter was read, to detect that it was recreated. Null if unknown, as
    /// in offsets that a user has set.
    /// </summary>
    public string? Incarnation { get; init; }

    /// <summary>
    /// The <see cref="RowFingerprint"/> of the row with this counter value, or of the nearest row before it. Null if
    /// unknown. If there is a <see cref="NullTimeCounter"/>, that is the counter.
    /// </summary>
    public long? Row { get; init; }

    /// <summary>
    /// Whether <see cref="Time"/> is known to be the real instant of a MySQL TIMESTAMP, not the server's local time.
    /// </summary>
    public bool IsInstant { get; init; }

    /// <summary>
    /// The incrementing value of the last row read at <see cref="Time"/>. Used only if <see cref="Counter"/> tracks the
    /// <see cref="Cursor.CatchUp"/> query instead. In that case, every row up to <see cref="Counter"/> either has been
    /// read, or sorts after this time and tie-breaker.
    /// </summary>
    public long? TieBreaker { get; init; }

    /// <summary>The last incrementing value of a cursor that <see cref="Cursor.ReadsNullTimes"/>.</summary>
    public long? NullTimeCounter { get; init; }

    /// <summary>
    /// The timestamp and incrementing value of the last row read, if that row sorts after <see cref="Time"/> and has an
    /// invalid date, such as MySQL's 2025-02-30.
    /// </summary>
    public (string Time, long? Counter)? Invalid { get; init; }

    /// <exception cref="ConnectException">A field of the offset is not a number.</exception>
    public static TablePosition From(IReadOnlyDictionary<string, object?>? offset)
    {
        if (offset is null)
        {
            return Start;
        }

        WideTime? time = null;
        var shiftMs = FindNumber(offset, ShiftKey);
        if (FindNumber(offset, TimeKey) is { } milliseconds)
        {
            var moment = WideTime.OfMilliseconds(milliseconds);
            if (FindNumber(offset, NanosKey) is { } nanos)
            {
                moment += new TimeSpan((nanos / NanosPerTick) - GetSubsecondTicks(moment));
            }

            time = moment == StoredMinusInfinity
                ? WideTime.MinusInfinity
                : TimestampOffsetMigration.RemoveShift(moment, shiftMs);
        }

        return new TablePosition(time, FindNumber(offset, CounterKey))
        {
            Incarnation = offset.GetValueOrDefault(IncarnationKey) as string,
            Row = FindNumber(offset, RowKey),
            IsInstant = shiftMs is not null,
            TieBreaker = FindNumber(offset, TieBreakerKey),
            NullTimeCounter = FindNumber(offset, NullTimeCounterKey),
            Invalid = offset.GetValueOrDefault(InvalidTimeKey) is string invalid
                ? (invalid, FindNumber(offset, InvalidCounterKey))
                : null,
        };
    }

    /// <summary>Returns the position after all rows with the given timestamp.</summary>
    public TablePosition AdvancePast(RowTime time)
    {
        if (time.Valid is not null)
        {
            return this with { Time = time.Valid, Counter = null, Invalid = null };
        }

        if (time.Invalid is not null)
        {
            return this with { Invalid = (time.Invalid, null) };
        }

        return this;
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
            var stored = time == WideTime.MinusInfinity ? StoredMinusInfinity : time;
            offset[TimeKey] = stored.Milliseconds;
            offset[NanosKey] = GetSubsecondTicks(stored) * NanosPerTick;
            if (IsInstant)
            {
                offset[ShiftKey] = 0L;
            }
        }

        if (TieBreaker is { } tieBreaker)
        {
            offset[TieBreakerKey] = tieBreaker;
        }

        if (NullTimeCounter is { } nullTimeCounter)
        {
            offset[NullTimeCounterKey] = nullTimeCounter;
        }

        if (Invalid is { } invalid)
        {
            offset[InvalidTimeKey] = invalid.Time;
            offset[InvalidCounterKey] = invalid.Counter;
        }

        if (Incarnation is not null)
        {
            offset[IncarnationKey] = Incarnation;
            offset[RowKey] = Row;
        }

        return offset;
    }

    /// <summary>The source partitions under which a table's offset may be stored, newest format first.</summary>
    /// <param name="database">The name of the database, which newer Java drivers put before the schema.</param>
    public static IEnumerable<IReadOnlyDictionary<string, object?>> GetSourcePartitions(
        TableName table, string? database)
    {
        yield return CreateVersionedPartition(table);
        if (table.Catalog is null && table.Schema is not null && !string.IsNullOrEmpty(database))
        {
            yield return CreateVersionedPartition(table with { Catalog = database });
        }

        yield return new Dictionary<string, object?> { [TableKey] = table.Name };

        static Dictionary<string, object?> CreateVersionedPartition(TableName table) =>
            new() { ["protocol"] = "1", [TableKey] = table.ToString() };
    }

    private static long GetSubsecondTicks(WideTime time) => time.Folded.Ticks % TimeSpan.TicksPerSecond;

    private static long? FindNumber(IReadOnlyDictionary<string, object?> offset, string name)
    {
        try
        {
            return offset.GetValueOrDefault(name) is { } value
                ? Convert.ToInt64(value, CultureInfo.InvariantCulture)
                : null;
        }
        catch (Exception e) when (e is FormatException or InvalidCastException or OverflowException)
        {
            throw new ConnectException($"'{name}' in an offset of this connector is a whole number.", e);
        }
    }
}
