using Milena.Client.Sql;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>A sum of integers wraps around as in ksqlDB, and its query warns of that.</summary>
[Trait("Set", "Full")]
public sealed class WrappedSumTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const string Warning = "has wrapped around";

    [Fact]
    public async Task A_pull_query_warns_only_if_its_final_sum_does_not_fit()
    {
        (string Select, string Row, bool Warns)[] cases =
        [
            ("SELECT SUM(small) FROM sales WHERE small > 0;", "[-294967296]", true),
            ("SELECT SUM(large) FROM sales WHERE small > 0;", "[-446744073709551616]", true),
            ("SELECT SUM_LIST(ARRAY[small, small]) FROM sales;", "[-294967296]", true),
            ("SELECT SUM(small), SUM(large) FROM sales;", "[2000000000,9000000000000000000]", false),
            ("SELECT SUM(CAST(small AS BIGINT)) FROM sales WHERE small > 0;", "[4000000000]", false),
            ("SELECT SUM(small) FROM sales WHERE small = 0;", "[0]", false),
            ("SELECT CAST(AVG(large) AS BIGINT) FROM sales WHERE small > 0;", "[9000000000000000000]", false),
            ("SELECT CAST(AVG(large) AS BIGINT) FROM sales WHERE small = 0;", "[0]", false),
        ];
        await using var sql = await StartWithSalesAsync("pulled_sums");
        using var client = new SqlClient(sql.Address.AbsoluteUri);
        foreach (var (select, row, warns) in cases)
        {
            await using var pull = await client.OpenQueryAsync(select);
            Assert.Single(await pull.ToListAsync());

            var hasWarned = pull.Warning?.Contains(Warning, StringComparison.Ordinal) == true;
            Assert.Equal((select, warns), (select, hasWarned));
            Assert.Equal([row], await sql.QueryAsync(select));
        }
    }

    [Theory]
    [InlineData("small")]
    [InlineData("large")]
    public async Task A_push_query_warns_its_client(string column)
    {
        await using var sql = await StartWithSalesAsync($"pushed_{column}");
        using var client = new SqlClient(sql.Address.AbsoluteUri);
        var select = $"SELECT id, SUM({column}) FROM sales WHERE small > 0 GROUP BY id EMIT CHANGES LIMIT 2;";
        await using var push = await client.With("auto.offset.reset", "earliest").OpenQueryAsync(select);

        Assert.Equal(2, (await push.ToListAsync().AsTask().InTime()).Count);

        Assert.Contains(Warning, push.Warning, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Only_the_persistent_queries_whose_sums_wrap_raise_an_alert()
    {
        await using var sql = await StartWithSalesAsync("kept_sums");
        await sql.RunAsync("""
            SET 'auto.offset.reset'='earliest';
            CREATE TABLE narrow AS SELECT id, SUM(small) AS total FROM sales GROUP BY id;
            CREATE TABLE viewed AS SELECT SUM(large) AS total FROM sales WHERE small > 0;
            CREATE TABLE wide AS SELECT id, SUM(CAST(small AS BIGINT)) AS total FROM sales GROUP BY id;
            """);

        await sql.WhenCommittedAsync();

        var warnings = (await sql.NodeAsync()).QueryWarnings.ToList();
        Assert.Equal(["NARROW", "VIEWED"], warnings.Select(warning => warning.Query!.Split('_')[1]).Order());
        Assert.All(warnings, warning => Assert.Contains(Warning, warning.Problem, StringComparison.Ordinal));
    }

    private async Task<SqlInTest> StartWithSalesAsync(string topic)
    {
        var sql = await SqlInTest.StartAsync(broker, $"{topic}_");
        await sql.RunAsync($"""
            CREATE STREAM sales (id STRING KEY, small INT, large BIGINT)
              WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='JSON', PARTITIONS=1);
            INSERT INTO sales VALUES ('a', 2000000000, 9000000000000000000);
            INSERT INTO sales VALUES ('a', 2000000000, 9000000000000000000);
            INSERT INTO sales VALUES ('a', -2000000000, -9000000000000000000);
            """);
        return sql;
    }
}
