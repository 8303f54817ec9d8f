using Milena.Cli.Sql;
using Milena.Cli.Sql.Migrations;
using Milena.Client.Sql;
using Milena.Commands;
using Milena.Data.Modules;
using Milena.Sql.Integration.Tests.ServerApi;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.Sql.Integration.Tests.ClientApi;

/// <summary>End-to-end tests against a node with the role <c>sql</c>.</summary>
[Trait("Set", "Full")]
public sealed class SqlClientOnNodeTests : IAsyncLifetime
{
    private InProcessCluster _cluster = null!;
    private string _server = "";

    /// <summary>The first statement waits for the server's start, up to the response timeout.</summary>
    public async Task InitializeAsync()
    {
        string[] arguments =
        [
            "--sql-listen", "127.0.0.1:0", "--set",
            $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
        ];
        _cluster = await InProcessCluster.StartedAsync(
            [new SchemasModule(), new SqlModule()], nodes: 1, [.. BrokerFixture.Arguments, .. arguments]);
        _server = _cluster[1].AddressOf(SqlModule.Port)!.Authority;
    }

    public async Task DisposeAsync()
    {
        await _cluster[1].KillAsync();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task Deleted_rows_are_returned_only_among_changes()
    {
        const string Select = "SELECT item, n FROM stock EMIT CHANGES";
        using var sql = new SqlClient(_server);
        await using var client = Client.MilenaClient.Connect(_cluster.BootstrapServers);
        await sql.ExecuteAsync("""
            CREATE TABLE stock (item STRING PRIMARY KEY, n INT)
              WITH (KAFKA_TOPIC='stock', VALUE_FORMAT='JSON', PARTITIONS=1);
            INSERT INTO stock VALUES ('apples', 1);
            """);
        var earliest = sql.With("auto.offset.reset", "earliest");
        await using var changeQuery = await earliest.OpenChangesAsync(Select);
        await using var changes = changeQuery.GetAsyncEnumerator(Wait.Token());
        await using var rows = earliest.QueryAsync(Select).GetAsyncEnumerator(Wait.Token());
        Assert.Equal(("apples", false), await ReadNextAsync(changes));
        Assert.Equal(("apples", false), await ReadNextAsync(rows));

        await client.SendAsync("stock", "apples"u8.ToArray(), (byte[]?)null);
        Assert.Equal(("apples", true), await ReadNextAsync(changes));

        await sql.ExecuteAsync("INSERT INTO stock VALUES ('pears', 2)");
        Assert.Equal(("pears", false), await ReadNextAsync(rows));

        static async Task<(string, bool)> ReadNextAsync(IAsyncEnumerator<SqlRow> results)
        {
            Assert.True(await results.MoveNextAsync());
            return (results.Current.Get<string>("item"), results.Current.IsDeleted);
        }
    }

    [Fact]
    public async Task Inserted_rows_are_returned_by_pull_queries_push_queries_and_PRINT()
    {
        using var sql = new SqlClient(_server);
        await sql.ExecuteAsync(
            "CREATE STREAM sales (item STRING KEY, weight_g BIGINT) WITH (KAFKA_TOPIC='sales', VALUE_FORMAT='JSON', PARTITIONS=1)");
        await sql.InsertAsync("sales", new Sale("apples", 250));
        Assert.Equal(
            new Sale("apples", 250),
            await sql.QueryAsync<Sale>($"SELECT * FROM sales WHERE weight_g > {100}").SingleAsync());
        Assert.Equal(
            [new SqlColumn("ITEM", "STRING", IsKey: true), new SqlColumn("WEIGHT_G", "BIGINT")],
            (await sql.DescribeAsync("sales")).Columns);

        var seen = new List<Sale>();
        await foreach (var sale in sql.With("auto.offset.reset", "earliest")
            .QueryAsync<Sale>("SELECT * FROM sales EMIT CHANGES"))
        {
            seen.Add(sale);
            if (seen.Count == 3)
            {
                break;
            }

            if (seen.Count == 1)
            {
                Assert.Equal(2, await sql.InsertAllAsync("sales", [new Sale("pears", 90), new Sale("it's; --", 1)]));
            }
        }

        Assert.Equal([new Sale("apples", 250), new Sale("pears", 90), new Sale("it's; --", 1)], seen);
        Assert.Equal(
            1, await sql.QueryAsync<long>($"SELECT weight_g FROM sales WHERE item = {"it's; --"}").SingleAsync());
        Assert.Contains(
            await sql.PrintAsync("PRINT 'sales' FROM BEGINNING LIMIT 1").ToListAsync(),
            line => line.Contains("apples", StringComparison.Ordinal));
        var error = await Assert.ThrowsAsync<SqlClientException>(
            async () => await sql.QueryAsync("SELECT * FROM nothing").CountAsync());
        Assert.Equal(40001, error.ErrorCode);
    }

    [Fact]
    public async Task Migrations_and_the_command_line_work()
    {
        var folder = Directory.CreateTempSubdirectory("milena-migrations-");
        try
        {
            using var output = new StringWriter();
            var terminal = new Terminal(output, output);
            string[] config = ["--config-file", Path.Combine(folder.FullName, "ksql-migrations.properties")];
            var migrations = new SqlMigrationsCommand();
            Assert.Equal(
                ExitCodes.Success, await migrations.RunAsync(["new-project", folder.FullName, _server], terminal));
            Assert.Equal(ExitCodes.Success, await migrations.RunAsync([.. config, "create", "widgets"], terminal));
            await File.WriteAllTextAsync(
                Path.Combine(folder.FullName, "migrations", "V000001__widgets.sql"),
                "CREATE STREAM widgets (id INT KEY, colour STRING) WITH (KAFKA_TOPIC='${topic}', VALUE_FORMAT='JSON', PARTITIONS=1); INSERT INTO widgets VALUES (7, 'RED');");
            Assert.True(
                await migrations.RunAsync([.. config, "apply", "--define", "topic=w"], terminal) == ExitCodes.Success,
                output.ToString());
            Assert.True(
                await migrations.RunAsync([.. config, "apply"], terminal) == ExitCodes.Success, output.ToString());
            Assert.Contains("There is nothing to do.", output.ToString(), StringComparison.Ordinal);

            output.GetStringBuilder().Clear();
            Assert.Equal(
                ExitCodes.Success,
                await new SqlCommand()
                    .RunAsync([_server, "--output", "csv", "-e", "SELECT * FROM widgets; LIST STREAMS;"], terminal));
            Assert.Contains("ID,COLOUR\n7,RED\n", output.ToString().ReplaceLineEndings("\n"), StringComparison.Ordinal);
            Assert.Contains("WIDGETS,w,KAFKA,JSON,false", output.ToString(), StringComparison.Ordinal);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private sealed record Sale(string Item, long WeightG);
}
