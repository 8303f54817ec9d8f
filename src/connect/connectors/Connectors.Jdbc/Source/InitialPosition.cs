using System.Data.Common;

namespace Milena.Connectors.Jdbc;

/// <summary>Completes the position of a table that is read by time, from <c>timestamp.initial</c>.</summary>
internal sealed class InitialPosition(Dialect dialect, SourceSettings settings)
{
    /// <summary>The initial timestamp that stands for the database's current time.</summary>
    private const long Now = -1;

    /// <summary>Whether the position comes from the database's present state, which a restart cannot find.</summary>
    private bool _mustBeStored;

    private bool IsSet => settings.Config.Find(SourceConfig.InitialTimestamp) is not null;

    private long TimestampMs => settings.Config.GetLong(SourceConfig.InitialTimestamp);

    /// <param name="column">The first timestamp column.</param>
    public async Task<TablePosition> ResolveTimeAsync(
        DbConnection connection, TablePosition position, Column column, CancellationToken cancellation)
    {
        if (dialect is MySqlDialect && TimeColumns.IsMoment(dialect, column))
        {
            position = await TimestampOffsetMigration.ResolveInstantAsync(
                connection, position, settings.Clock, cancellation);
        }

        if (position.Time is not null || !IsSet)
        {
            return position;
        }

        if (TimestampMs != Now)
        {
            return position with { Time = WideTime.OfMilliseconds(TimestampMs) };
        }

        var now = await ReadNowAsync(connection, column, cancellation);
        _mustBeStored = true;
        return position with { Time = TimeColumns.ToUtc(dialect, column, now, settings.Clock) };
    }

    /// <summary>With an initial timestamp, the existing rows without a time count as older than it.</summary>
    public async Task<TablePosition> ResolveNullTimeCounterAsync(
        RowLookup rows, TablePosition position, CancellationToken cancellation)
    {
        if (position.NullTimeCounter is not null || !IsSet)
        {
            return position;
        }

        var last = await rows.FindRowAsync(upTo: null, cancellation);
        _mustBeStored = true;
        return position with { NullTimeCounter = last?.Counter ?? TablePosition.BeforeFirstCounter, Incarnation = null };
    }

    /// <summary>Returns the offset to store before the first row, once; null if none is needed.</summary>
    /// <remarks>A fixed initial time is left out, so that the user can still correct the setting.</remarks>
    public IReadOnlyDictionary<string, object?>? TakeOffset(TablePosition position)
    {
        if (!_mustBeStored)
        {
            return null;
        }

        _mustBeStored = false;
        var hasFixedTime = position.Time == WideTime.OfMilliseconds(TimestampMs);
        return (hasFixedTime ? position with { Time = null } : position).ToOffset();
    }

    private async Task<WideTime> ReadNowAsync(DbConnection connection, Column column, CancellationToken cancellation)
    {
        var zone = settings.Clock.Zone;
        var isEarly = !column.IsTouched;
        if (await dialect.ReadNowAsync(connection, column.Type, TimeSpan.Zero, zone, isEarly, cancellation) is { } now)
        {
            return now;
        }

        await using var command = connection.CreateCommand();
        command.CommandText = $"SELECT {dialect.Now(column.Type, TimeSpan.Zero, zone, isEarly)}";
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        await reader.ReadAsync(cancellation);
        return dialect.ReadTime(reader, 0) ?? DateTime.UtcNow;
    }
}
