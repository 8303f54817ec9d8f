using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;

namespace Milena.Connectors.ClickHouse;

/// <summary>Stores the <see cref="Progress"/> of a connector in ClickHouse.</summary>
internal sealed class ProgressTable(ClickHouseServer server, string connector)
{
    public const string Name = "milena_offsets";

    private const int MaxStarts = 100;

    private const string CreateStatement =
        $"CREATE TABLE IF NOT EXISTS {Name} (connector String, topic String, topic_partition Int32, target String, "
        + "version UInt64, next_offset Int64, pending_end_offset Int64, token String, max_timestamp_ms Int64) "
        + "ENGINE = ReplacingMergeTree(version) ORDER BY (connector, topic, topic_partition, target) "
        + $"SETTINGS {Deduplication.TableSetting}";

    /// <summary>Needs no permission to create tables if the table exists.</summary>
    public async Task CreateIfMissingAsync(CancellationToken cancellation)
    {
        if (await server.QueryAsync($"EXISTS TABLE {Name}", cancellation) is not [["1"]])
        {
            await server.SendAsync(Encoding.UTF8.GetBytes(CreateStatement), "", cancellation);
        }
    }

    public async Task<Progress> ReadAsync(Route route, CancellationToken cancellation)
    {
        var rows = await server.QueryAsync(
            $"SELECT version, next_offset, pending_end_offset, token, max_timestamp_ms FROM {Name} "
            + $"WHERE connector = {Sql.QuoteString(connector)} AND topic = {Sql.QuoteString(route.Partition.Topic)} "
            + $"AND topic_partition = {route.Partition.Partition} AND target = {Sql.QuoteString(route.Table)} "
            + "ORDER BY version DESC LIMIT 1 SETTINGS select_sequential_consistency = 1",
            cancellation);
        if (rows is not [var row])
        {
            return Progress.None;
        }

        return new Progress(ParseLong(row[0]), ParseLong(row[1]), ParseLong(row[2]), row[3], ParseLong(row[4]));
    }

    /// <summary>Stores a change, unless another change of <paramref name="current"/> was stored before.</summary>
    /// <remarks>All successors of a version share a deduplication token, so the server keeps only the first.</remarks>
    public Task ProposeAsync(Route route, Progress current, Progress next, CancellationToken cancellation) =>
        current == Progress.None
            ? ProposeFirstVersionAsync(route, next, cancellation)
            : InsertVersionAsync(route, next, $"{current.Token}-{current.Version}", cancellation);

    /// <summary>
    /// The server still knows the tokens of rows that a user has deleted. So all tasks try the same series of tokens
    /// until the route has a row, and compete for the first unused one.
    /// </summary>
    private async Task ProposeFirstVersionAsync(Route route, Progress first, CancellationToken cancellation)
    {
        var routeId = Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes($"{connector}\n{route}")));
        for (var start = 0; start < MaxStarts; start++)
        {
            await InsertVersionAsync(route, first, $"{routeId}-{start}", cancellation);
            if (await ReadAsync(route, cancellation) != Progress.None)
            {
                return;
            }
        }

        throw new ConnectException(
            $"{Name} shows no row for {route} after {MaxStarts} inserts. If its rows were deleted that often, "
            + "rename the connector. Otherwise, check the table's replicas and row policies.");
    }

    private Task InsertVersionAsync(Route route, Progress next, string token, CancellationToken cancellation)
    {
        var row = new JsonObject
        {
            ["connector"] = connector,
            ["topic"] = route.Partition.Topic,
            ["topic_partition"] = route.Partition.Partition,
            ["target"] = route.Table,
            ["version"] = next.Version,
            ["next_offset"] = next.NextOffset,
            ["pending_end_offset"] = next.PendingEndOffset,
            ["token"] = next.Token,
            ["max_timestamp_ms"] = next.MaxTimestampMs,
        };
        var statement = Encoding.UTF8.GetBytes($"INSERT INTO {Name} FORMAT JSONEachRow\n{row.ToJsonString()}\n");
        return server.SendAsync(statement, Deduplication.FormatSettings(token), cancellation);
    }

    private static long ParseLong(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
