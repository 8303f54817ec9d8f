using System.Data.Common;
using System.Globalization;
using Milena.Connect.Api;

namespace Milena.Connectors.Jdbc;

/// <summary>Keeps positions in MySQL's TIMESTAMP columns safe for both ways to read an offset.</summary>
/// <remarks>
/// Earlier versions store what the server's clock shows, taken as a time of <c>db.timezone</c>. Confluent's connector and users store the
/// moment. An offset without a <see cref="TablePosition.Shift"/> may be either, so the task continues from the earlier of the two.
/// </remarks>
internal static class ServerClock
{
    /// <summary>Three days that are this far apart meet both summer and winter time.</summary>
    private static readonly TimeSpan Season = TimeSpan.FromDays(122);

    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    /// <summary>Gives the position a shift with which a worker of an earlier version skips no row either.</summary>
    public static async Task<TablePosition> SettleAsync(
        DbConnection connection, TablePosition position, WallClock clock, CancellationToken cancellation)
    {
        if (position is { Shift: null, Time: { FitsDateTime: true } stored })
        {
            // Near a change of the clocks, the larger offset gives the earlier moment.
            var shown = stored + clock.OffsetAt(stored);
            var (before, after) = (await OffsetAtAsync(shown - Day), await OffsetAtAsync(shown + Day));
            var moment = shown - (before > after ? before : after);
            position = position with { Time = moment.Ticks < stored.Ticks ? moment : stored };
        }

        WideTime now = DateTime.UtcNow;
        var shift = TimeSpan.Zero;
        foreach (var moment in new[] { now - Season, now, now + Season })
        {
            var lead = clock.OffsetAt(moment) - await OffsetAtAsync(moment);
            shift = lead > shift ? lead : shift;
        }

        return position with { Shift = shift };

        async Task<TimeSpan> OffsetAtAsync(WideTime moment)
        {
            await using var command = connection.CreateCommand();
            var time = $"'{((WideTime)moment.Clamped).ToString(" HH:mm:ss")}'";
            command.CommandText = $"SELECT TIMESTAMPDIFF(SECOND, {time}, {MySqlDialect.ByServerClock(time)})";
            return TimeSpan.FromSeconds(Convert.ToInt64(await command.ExecuteScalarAsync(cancellation), CultureInfo.InvariantCulture));
        }
    }
}
