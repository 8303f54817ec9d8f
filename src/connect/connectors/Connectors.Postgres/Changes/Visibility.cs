using Npgsql;

namespace Milena.Connectors.Postgres;

/// <summary>
/// Describes which transactions are visible to queries. A commit appears in the WAL before it becomes visible, and the
/// delay can be long if the commit waits for a synchronous standby.
/// </summary>
/// <param name="Oldest">The snapshot's xmin: all transactions with lower ids have ended.</param>
/// <param name="End">The snapshot's xmax: no transaction with this or a higher id has ended.</param>
/// <param name="Next">The next transaction that writes gets this id.</param>
internal sealed record Visibility(long Oldest, long End, long Next, long[] Running)
{
    /// <summary>
    /// age() returns an id's distance from the next id. Adding it to xmax yields the next id without allocating one,
    /// and works on a standby.
    /// </summary>
    private const string Query = """
        SELECT txid_snapshot_xmin(s), txid_snapshot_xmax(s), txid_snapshot_xmax(s) + age((txid_snapshot_xmax(s) % 4294967296)::text::xid),
          ARRAY(SELECT txid_snapshot_xip(s))
        FROM txid_current_snapshot() s
        """;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    /// <param name="transaction">The low 32 bits of the transaction id, as the WAL records it.</param>
    public bool HasEnded(uint transaction)
    {
        // Transaction ids wrap around, so the sign of their difference gives the order.
        var precedesEnd = (int)(transaction - (uint)End) < 0;
        return precedesEnd && !Running.Any(running => (uint)running == transaction);
    }

    public static async Task<Visibility> ReadAsync(NpgsqlConnection connection, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(Query, connection);
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        await reader.ReadAsync(cancellation);
        return new Visibility(
            reader.GetInt64(0), reader.GetInt64(1), reader.GetInt64(2), reader.GetFieldValue<long[]>(3));
    }

    /// <returns>Whether the condition became true within the given number of polls, which are 10 ms apart.</returns>
    public static async Task<bool> WaitAsync(
        NpgsqlConnection connection, Func<Visibility, bool> condition, int tries, CancellationToken cancellation)
    {
        while (!condition(await ReadAsync(connection, cancellation)))
        {
            tries--;
            if (tries == 0)
            {
                return false;
            }

            await Task.Delay(PollInterval, cancellation);
        }

        return true;
    }
}
