using System.Data.Common;
using System.Globalization;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// Prevents skipped rows when a task resumes from an offset in a MySQL TIMESTAMP column. The timestamp in such an
/// offset is ambiguous.
/// </summary>
/// <remarks>
/// Earlier versions store the server's local time, interpreted in <c>db.timezone</c>. Confluent's connector and users
/// store the real instant. An offset without a <see cref="TablePosition.Shift"/> may be either, so the task continues
/// from the earlier of the two.
/// </remarks>
internal static class ServerClock
{
    /// <summary>Three dates this far apart include both daylight saving time and standard time.</summary>
    private static readonly TimeSpan Season = TimeSpan.FromDays(122);

    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    /// <summary>
    /// Resolves an ambiguous position, and sets its shift so that a worker of an earlier version would not skip rows
    /// either.
    /// </summary>
    public static async Task<TablePosition> ResolvePositionAsync(
        DbConnection connection, TablePosition position, WallClock clock, CancellationToken cancellation)
    {
        if (position is { Shift: null, Time: { FitsDateTime: true } stored })
        {
            // Near a daylight saving change, use the larger UTC offset: it gives the earlier instant.
            var localTime = stored + clock.OffsetAt(stored);
            var before = await QueryServerOffsetAsync(localTime - Day);
            var after = await QueryServerOffsetAsync(localTime + Day);
            var largerOffset = before > after ? before : after;
            var moment = localTime - largerOffset;
            var earlier = moment.Ticks < stored.Ticks ? moment : stored;
            position = position with { Time = earlier };
        }

        WideTime now = DateTime.UtcNow;
        var shift = TimeSpan.Zero;
        foreach (var moment in new[] { now - Season, now, now + Season })
        {
            var offsetDifference = clock.OffsetAt(moment) - await QueryServerOffsetAsync(moment);
            if (offsetDifference > shift)
            {
                shift = offsetDifference;
            }
        }

        return position with { Shift = shift };

        async Task<TimeSpan> QueryServerOffsetAsync(WideTime moment)
        {
            await using var command = connection.CreateCommand();
            var time = $"'{((WideTime)moment.Clamped).ToString(" HH:mm:ss")}'";
            command.CommandText = $"SELECT TIMESTAMPDIFF(SECOND, {time}, {MySqlDialect.ToServerLocalTime(time)})";
            return TimeSpan.FromSeconds(
                Convert.ToInt64(await command.ExecuteScalarAsync(cancellation), CultureInfo.InvariantCulture));
        }
    }
}
