using Microsoft.AspNetCore.Http;
using Milena.Commands;
using Milena.Operations.Connectors;
using Milena.Support;

namespace Milena.Operations.Tests.Cli;

public sealed class ReplicationSlotWarningTests
{
    [Fact]
    public void A_slots_name_stays_text_in_the_suggested_statement()
    {
        var settings = new Dictionary<string, string?>
        {
            ["connector.class"] = "PostgresConnector",
            ["slot.name"] = "a'); drop table orders; --",
        };

        Assert.EndsWith(
            "pg_drop_replication_slot('a''); drop table orders; --');",
            ReplicationSlots.DescribeLeftover("shop", settings),
            StringComparison.Ordinal);
    }

    private const string Postgres = "io.debezium.connector.postgresql.PostgresConnector";

    [Theory]
    [InlineData("stop", Postgres, "initial", true)]
    [InlineData("delete --yes", "PostgresConnector", "initial", true)]
    [InlineData("delete --yes", Postgres, "initial_only", false)]
    [InlineData("stop", "JdbcSourceConnector", "initial", false)]
    public async Task A_command_that_leaves_a_replication_slot_without_a_reader_warns(
        string command, string className, string snapshotMode, bool warns)
    {
        var config =
            $$"""{"connector.class": "{{className}}", "snapshot.mode": "{{snapshotMode}}", "slot.name": "s"}""";
        await using var worker = await MockHttpServer.StartAsync(context => context.Response.WriteAsync(config));

        var run = await Run.OfAsync(["connect", .. command.Split(' '), "shop", "--worker", $"{worker.Address}"]);

        Assert.Equal(ExitCodes.Success, run.ExitCode);
        Assert.Equal(warns, run.Errors.Contains("pg_drop_replication_slot('s')", StringComparison.Ordinal));
    }
}
