using System.Buffers.Binary;
using System.Text.Json;
using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Model;
using Npgsql;

namespace Milena.Benchmarks.Nexmark;

/// <summary>Nexmark's streams and queries on a Milena server, over PostgreSQL's protocol.</summary>
/// <param name="prefix">Begins the names of the sources and their topics, so that a server can hold several sites.</param>
internal sealed partial class AuctionSite(NpgsqlDataSource server, MilenaClient client, string prefix = "")
{
    private const string BidColumns = """
        id BIGINT, auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING, date_time TIMESTAMP, extra STRING
        """;

    private const string TopicOptionsPrefix = "VALUE_FORMAT='JSON', PARTITIONS=1, KAFKA_TOPIC";

    private static readonly string[] Sources =
    [
        $"""
        CREATE STREAM person (id BIGINT, name STRING, email STRING, credit_card STRING, city STRING, state STRING, date_time TIMESTAMP, extra STRING)
        WITH ({TopicOptionsPrefix}='person', TIMESTAMP='date_time')
        """,
        $"""
        CREATE STREAM auction (id BIGINT, item_name STRING, description STRING, initial_bid BIGINT, reserve BIGINT, date_time TIMESTAMP,
            expires TIMESTAMP, seller BIGINT, category BIGINT, extra STRING)
        WITH ({TopicOptionsPrefix}='auction', TIMESTAMP='date_time')
        """,
        $"CREATE STREAM bid ({BidColumns}) WITH ({TopicOptionsPrefix}='bid', TIMESTAMP='date_time')",
        $"CREATE STREAM arriving_bid ({BidColumns}) WITH ({TopicOptionsPrefix}='bid')",
        $"CREATE TABLE side (id BIGINT PRIMARY KEY, label STRING) WITH ({TopicOptionsPrefix}='side')",
    ];

    [GeneratedRegex(@"(?<=FROM |JOIN |tumble\(|hop\(|STREAM |TABLE |TOPIC=')(arriving_bid|person|auction|bid|side)\b")]
    private static partial Regex SourceName { get; }

    public static NpgsqlDataSource Connect(int port) => NpgsqlDataSource.Create(
        $"Host=127.0.0.1;Port={port};Username=nexmark;Timeout=180;Command Timeout=600;Timezone=UTC;Pooling=false;GSS Encryption Mode=Disable");

    public async Task LoadAsync(EventGenerator events)
    {
        await ExecuteAsync(Sources);
        await using var producer = client.CreateProducer(new ProducerOptions());
        for (var id = 0; id < EventGenerator.Labels; id++)
        {
            var key = new byte[sizeof(long)];
            BinaryPrimitives.WriteInt64BigEndian(key, id);

            // A bid joins only the table rows that are older than itself.
            var value = JsonSerializer.SerializeToUtf8Bytes(new { label = EventGenerator.LabelOf(id) });
            await producer.PostAsync($"{prefix}side", key, value, timestamp: events.Start.AddSeconds(-1));
        }

        foreach (var (stream, json) in events.Generate())
        {
            await producer.PostAsync(prefix + stream, null, json);
        }

        await producer.FlushAsync();
    }

    /// <summary>Starts the query's statement, which reads its sources from their beginning, exactly once.</summary>
    public Task StartAsync(NexmarkQuery query, string result, int commitIntervalMs) => ExecuteAsync(
        "SET auto.offset.reset = 'earliest'",
        "SET processing.guarantee = 'exactly_once_v2'",
        $"SET commit.interval.ms = '{commitIntervalMs}'",
        $"SET ksql.query.single.task = '{query.IsSingleTask}'",
        query.StatementFor(result));

    /// <summary>Whether the statement has processed and committed all of its input.</summary>
    public async Task<bool> HasCommittedAsync(NexmarkQuery query, string result)
    {
        var groups = await client.Admin.ListGroupsAsync();
        if (groups.SingleOrDefault(listed => Regex.IsMatch(listed.Id, $@"_{result}_\d+$", RegexOptions.IgnoreCase))?.Id
            is not { } group)
        {
            return false;
        }

        // Read the end offsets after the committed offsets, so that they include the output of all committed work.
        // A repartition topic ends with a transaction marker, which takes one more offset.
        var committed = await client.Admin.ListGroupOffsetsAsync(group);
        return await ReachesEndsAsync(query.Topics.Select(topic => prefix + topic), markers: 0)
            && await ReachesEndsAsync(
                (await client.Admin.ListTopicsAsync()).Select(topic => topic.Name).Where(IsRepartitionTopic),
                markers: 1);

        bool IsRepartitionTopic(string topic) =>
            topic.StartsWith($"{group}-", StringComparison.Ordinal)
            && topic.EndsWith("-repartition", StringComparison.Ordinal);

        async Task<bool> ReachesEndsAsync(IEnumerable<string> topics, int markers)
        {
            var partitions = topics.Distinct()
                .ToDictionary(topic => new TopicPartition(topic, 0), _ => OffsetSpec.Latest);
            var ends = await client.Admin.ListOffsetsAsync(partitions);
            ends.ThrowIfFailed();
            return ends.Values.All(
                end => end.Value.Offset
                    <= (committed.TryGetValue(end.Key, out var position) ? position.Offset + markers : 0));
        }
    }

    /// <summary>Reads what the statement has written.</summary>
    public Task<ResultDigest> ReadAsync(NexmarkQuery query, string result) =>
        DigestAsync($"SELECT {query.Columns} FROM {result}");

    /// <summary>Deletes the result of a statement that has been terminated.</summary>
    public Task DropAsync(NexmarkQuery query, string result) => ExecuteAsync(query.DropStatementFor(result));

    /// <summary>Runs the query once, on the sources.</summary>
    public Task<ResultDigest> QueryOnceAsync(NexmarkQuery query) => DigestAsync(query.Sql);

    private string PrefixSources(string sql) => SourceName.Replace(sql, source => prefix + source.Value);

    private async Task ExecuteAsync(params string[] statements)
    {
        await using var connection = await server.OpenConnectionAsync();
        foreach (var statement in statements)
        {
            await using var command = new NpgsqlCommand(PrefixSources(statement), connection);
            await command.ExecuteNonQueryAsync();
        }
    }

    private async Task<ResultDigest> DigestAsync(string sql)
    {
        await using var command = server.CreateCommand(PrefixSources(sql));
        await using var rows = await command.ExecuteReaderAsync();
        return await ResultDigest.ReadAsync(rows);
    }
}
