using Milena.Support;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>ksqlDB's streams, tables and queries with state: aggregates, windows, joins and exact numbers.</summary>
internal sealed class PersistentQueries(Fixture fixture) : Feature(fixture, "0.2.0")
{
    /// <summary>More digits than a double has.</summary>
    private const decimal Large = 12345678901234567.01m;
    private const decimal Small = 0.10m;

    private const string Statements = """
        CREATE TYPE place AS STRUCT<city STRING>;
        CREATE STREAM shop_sales (customer STRING KEY, id INT, item STRING, amount DECIMAL(22, 2), sold BIGINT)
          WITH (KAFKA_TOPIC='sales', VALUE_FORMAT='JSON', TIMESTAMP='sold');
        CREATE STREAM shop_payments (sale INT, paid BIGINT)
          WITH (KAFKA_TOPIC='payments', VALUE_FORMAT='JSON', TIMESTAMP='paid');
        CREATE TABLE shop_customers (name STRING PRIMARY KEY, home place)
          WITH (KAFKA_TOPIC='customers', VALUE_FORMAT='JSON');
        CREATE TABLE shop_totals AS
          SELECT customer, COUNT(*) AS sales, SUM(amount) AS total FROM shop_sales GROUP BY customer;
        CREATE TABLE shop_hourly AS SELECT customer, COUNT(*) AS sales, COLLECT_LIST(id) AS ids
          FROM shop_sales WINDOW TUMBLING (SIZE 1 HOUR, GRACE PERIOD 1 HOUR) GROUP BY customer;
        CREATE TABLE shop_visits AS SELECT customer, COUNT(*) AS sales
          FROM shop_sales WINDOW SESSION (1 MINUTE, GRACE PERIOD 1 HOUR) GROUP BY customer;
        CREATE STREAM shop_deliveries WITH (VALUE_FORMAT='AVRO') AS SELECT s.customer, s.id AS id, c.home->city AS city
          FROM shop_sales s LEFT JOIN shop_customers c ON s.customer = c.name;
        CREATE STREAM shop_paid AS SELECT s.id AS id, s.customer AS customer
          FROM shop_sales s JOIN shop_payments p WITHIN 1 HOUR GRACE PERIOD 1 HOUR ON s.id = p.sale;
        CREATE TABLE shop_cities AS SELECT t.customer, c.home->city AS city, t.sales AS sales
          FROM shop_totals t JOIN shop_customers c ON t.customer = c.name;
        CREATE STREAM shop_paused AS SELECT * FROM shop_payments;
        SET 'processing.guarantee' = 'exactly_once_v2';
        CREATE TABLE shop_items AS
          SELECT item, SUM(amount * 1.5) AS gross, COUNT_DISTINCT(customer) AS buyers FROM shop_sales GROUP BY item;
        """;

    private static readonly DateTimeOffset Start = ReleaseProgram.Date.AddHours(-1);

    public override async Task CreateAsync()
    {
        await Node.CreateTopicAsync("sales", partitions: 2);
        await Node.CreateTopicAsync("payments", partitions: 2);
        await Node.CreateTopicAsync("customers", partitions: 2, "cleanup.policy=compact");
        await Node.Client.SendAsync("customers", "ann", """{"home":{"city":"Oslo"}}""", timestamp: Start.AddDays(-1));
        await Node.Client.SendAsync("customers", "cem", """{"home":{"city":"Rome"}}""", timestamp: Start.AddDays(-1));
        await Node.ExecuteKsqlAsync(Statements);
        var ids = await ListQueryIdsAsync(state: null);
        var paused = ids.Single(id => id.Contains("PAUSED", StringComparison.Ordinal));
        await Node.ExecuteKsqlAsync($"PAUSE {paused};");
    }

    public override async Task WorkAsync(int round)
    {
        var timeMs = Start.AddSeconds(round).ToUnixTimeMilliseconds();
        await SellAsync("ann", id: 2 * round, Large, timeMs);
        await SellAsync("cem", id: (2 * round) + 1, Small, timeMs);

        // The join has had this sale since the round before.
        await Node.SendAsync("payments", key: null, $$"""{"sale":{{2 * (round - 1)}},"paid":{{timeMs}}}""");

        foreach (var (query, expected) in ListResults(round))
        {
            await Wait.UntilAsync(
                () => ReadRowsAsync(query),
                rows => rows.SequenceEqual(expected),
                rows => $"{query}: {string.Join(", ", rows)} instead of {string.Join(", ", expected)}");
        }
    }

    public override async Task DescribeAsync(Facts facts)
    {
        foreach (var query in ListResults(round: 0).Keys)
        {
            facts[query] = await Node.QueryKsqlAsync(query);
        }

        if (!Fixture.IsRestored)
        {
            var queries = (await Node.ListQueriesAsync()).Where(query => IsOwn($"{query["id"]}"));
            facts.AddSorted(
                "queries", queries.Select(query => $"{query["id"]} {query["statusCount"]!.ToJsonString()}"));
        }
    }

    private static Dictionary<string, string[]> ListResults(int round)
    {
        var count = round + 1;
        var idsOfAnn = string.Join(", ", ListRounds(round, earlier => $"{2 * earlier}"));
        return new()
        {
            ["SELECT * FROM shop_totals"] = [$"ann {count} {count * Large:G29}", $"cem {count} {count * Small:G29}"],
            ["SELECT * FROM shop_items"] = [$"tea {count * (Large + Small) * 1.5m:G29} 2"],
            ["SELECT sales, ids FROM shop_hourly WHERE customer = 'ann'"] = [$"{count} [{idsOfAnn}]"],
            ["SELECT customer, sales FROM shop_visits"] = [$"ann {count}", $"cem {count}"],
            ["SELECT * FROM shop_cities"] = [$"ann Oslo {count}", $"cem Rome {count}"],
            ["SELECT id, city FROM shop_deliveries"] =
                [.. Enumerable.Range(0, 2 * count).Select(id => id % 2 == 0 ? $"{id} Oslo" : $"{id} Rome")],
            ["SELECT * FROM shop_paid"] = [.. Enumerable.Range(0, round).Select(earlier => $"{2 * earlier} ann")],
        };
    }

    private static bool IsOwn(string id) => id.Contains("_SHOP_", StringComparison.Ordinal);

    private Task SellAsync(string customer, int id, decimal amount, long timeMs) =>
        Node.SendAsync("sales", customer, $$"""{"id":{{id}},"item":"tea","amount":{{amount}},"sold":{{timeMs}}}""");

    private async Task<string[]> ReadRowsAsync(string query)
    {
        // A table of these releases does not rebuild by itself. It stops, and names this statement.
        if (Fixture.IsRestored && !Fixture.IsAtLeast("0.5.0"))
        {
            foreach (var id in await ListQueryIdsAsync("ERROR"))
            {
                await Node.ExecuteKsqlAsync($"RESUME {id} KEEP STATE;");
            }
        }

        return await Node.QueryKsqlAsync(query);
    }

    private async Task<List<string>> ListQueryIdsAsync(string? state) =>
    [
        .. (await Node.ListQueriesAsync())
            .Where(query => state is null || query["statusCount"]![state] is not null)
            .Select(query => $"{query["id"]}")
            .Where(IsOwn),
    ];
}
