using System.Data.Common;
using System.Globalization;

namespace Milena.Connectors.Jdbc;

/// <summary>Converts the time in an offset for a MySQL TIMESTAMP column to the real instant.</summary>
/// <remarks>
/// Release 0.2.0 stores the server's local time, interpreted in <c>db.timezone</c>. Confluent's connector and users
/// store the instant in the same form, so the task continues from the earlier of the two readings. Releases 0.3.0 to
/// 0.5.0 store the instant minus a shift, and the shift. The current form has the shift 0.
/// </remarks>
internal static class TimestampOffsetMigration
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    public static WideTime RemoveShift(WideTime stored, long? shiftMs) =>
        stored + TimeSpan.FromMilliseconds(shiftMs ?? 0);

    /// <returns>A position that <see cref="TablePosition.IsInstant"/>.</returns>
    public static async Task<TablePosition> ResolveInstantAsync(
        DbConnection connection, TablePosition position, WallClock clock, CancellationToken cancellation)
    {
        if (position is not { IsInstant: false, Time: { FitsDateTime: true } stored })
        {
            return position with { IsInstant = true };
        }

        // Near a daylight saving change, use the larger UTC offset: it gives the earlier instant.
        var localTime = stored + clock.OffsetAt(stored);
        var before = await QueryServerOffsetAsync(connection, localTime - Day, cancellation);
        var after = await QueryServerOffsetAsync(connection, localTime + Day, cancellation);
        var largerOffset = before > after ? before : after;
        var instant = localTime - largerOffset;
        return position with { Time = instant.Ticks < stored.Ticks ? instant : stored, IsInstant = true };
    }

    private static async Task<TimeSpan> QueryServerOffsetAsync(
        DbConnection connection, WideTime moment, CancellationToken cancellation)
    {
        await using var command = connection.CreateCommand();
        var time = $"'{((WideTime)moment.Clamped).ToString(" HH:mm:ss")}'";
        command.CommandText = $"SELECT TIMESTAMPDIFF(SECOND, {time}, {MySqlDialect.ToServerLocalTime(time)})";
        return TimeSpan.FromSeconds(
            Convert.ToInt64(await command.ExecuteScalarAsync(cancellation), CultureInfo.InvariantCulture));
    }
}
