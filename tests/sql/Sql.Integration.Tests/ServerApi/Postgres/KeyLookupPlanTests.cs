using Milena.Client;
using Milena.Model;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres;

[Collection(PostgresInTest.Collection)]
public sealed class KeyLookupPlanTests(PostgresInTest server)
{
    [Fact]
    public async Task Inserted_rows_are_found_through_the_index_and_EXPLAIN_says_so()
    {
        var sql = server.Sql;
        await sql.Client.Admin.CreateTopicAsync(
            "ledger", 7, configs: new Dictionary<string, string> { [KeyIndexes.Setting] = "true" });
        await sql.RunAsync(
            "CREATE STREAM ledger (id STRING KEY, amount INT) WITH (KAFKA_TOPIC='ledger', VALUE_FORMAT='JSON');");

        // The broker refuses a key that is not in the partition of its hash.
        await sql.RunAsync("INSERT INTO ledger VALUES ('a', 1); INSERT INTO ledger VALUES ('', 2);");
        await QueryAsync("INSERT INTO ledger VALUES ('a', 3), ('b', 4), ('c', 5), ('', 6)");

        Assert.Equal(["[1]", "[3]"], await sql.QueryAsync("SELECT amount FROM ledger WHERE id = 'a';"));
        Assert.Equal(["8"], await QueryAsync("SELECT sum(amount) FROM ledger WHERE id = $1", ""));
        Assert.Equal(
            ["2"],
            await QueryAsync(
                "SELECT count(*) FROM ledger a JOIN ledger b ON a.amount < b.amount WHERE a.id = 'a' AND b.id = 'c'"));

        Assert.EndsWith(
            "\nKey index lookup on LEDGER: 2 keys\n",
            await ExplainAsync("SELECT * FROM ledger WHERE id IN ('a', 'b') AND amount > 1"));
        Assert.DoesNotContain("Key index", await ExplainAsync("SELECT * FROM ledger WHERE id = 'a' OR amount = 1"));
        Assert.DoesNotContain("Key index", await ExplainAsync("SELECT * FROM ledger WHERE id = UUID()"));
        Assert.DoesNotContain("Key index", await ExplainAsync("SELECT * FROM orders WHERE id = 1"));

        const string lookup = "As a pull query: Key index lookup on ledger: 1 key";
        Assert.Equal(lookup, (await QueryAsync("EXPLAIN SELECT amount FROM ledger WHERE id = 'a'"))[^1]);
        Assert.Equal(
            lookup, (await QueryAsync("EXPLAIN SELECT amount FROM ledger WHERE id = $1 ORDER BY rowoffset", "a"))[^1]);
        Assert.DoesNotContain(
            "Key index", string.Concat(await QueryAsync("EXPLAIN SELECT city FROM orders WHERE id = 1")));
    }

    private async Task<string> ExplainAsync(string query) =>
        (string)(await server.Sql.RunAsync($"EXPLAIN {query};"))[0]!["queryDescription"]!["executionPlan"]!;

    private async Task<List<string>> QueryAsync(string query, params string[] arguments)
    {
        await using var command = server.Source.CreateCommand(query);
        Array.ForEach(arguments, argument => command.Parameters.AddWithValue(argument));
        await using var rows = await command.ExecuteReaderAsync();
        var values = new List<string>();
        while (await rows.ReadAsync())
        {
            values.Add($"{rows[0]}");
        }

        return values;
    }
}
