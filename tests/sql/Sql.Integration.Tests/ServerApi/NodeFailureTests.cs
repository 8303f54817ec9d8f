using System.Text;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Schemas;
using Milena.Sql.Server;
using Milena.Sql.Tests.Extensions;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>
/// Verifies that no record or statement is skipped or duplicated when a node is slow, runs out of memory, cannot reach
/// the registry, or lacks a function.
/// </summary>
[Trait("Set", "Full")]
public sealed class NodeFailureTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private static readonly SqlOptions FastRetryOptions =
        SqlInTest.Defaults with { MinRetryBackoff = TimeSpan.FromMilliseconds(50) };

    /// <remarks>The assembly stays loaded until the tests end, and Windows cannot delete a loaded file.</remarks>
    private static readonly Lazy<SqlOptions> WithFunctions = new(() =>
    {
        var folder = Path.Combine(AppContext.BaseDirectory, "functions-of-one-node");
        FunctionBuild.Compile(folder, "Trouble.Functions", """
            using Milena.Sql.Api;
            public static class Functions
            {
                [SqlFunction("TWICE", "Two of it.")] public static int Twice(int number) => number * 2;
                [SqlFunction("GREEDY", "Lacks memory.")] public static int Greedy(int number) => throw new System.OutOfMemoryException();
            }
            """);
        return FastRetryOptions with { ExtensionFolder = folder };
    });

    [Fact]
    public async Task Running_out_of_memory_fails_the_query_and_the_record_is_retried()
    {
        var failures = 0;
        await using var sql = await SqlInTest.StartAsync(broker, "memory_", FastRetryOptions, onLookUp: () =>
        {
            if (Interlocked.Exchange(ref failures, 0) > 0)
            {
                throw new InsufficientMemoryException();
            }
        });
        await sql.RunAsync("""
            CREATE STREAM numbers (n INT) WITH (KAFKA_TOPIC='memory_numbers', VALUE_FORMAT='AVRO', PARTITIONS=1);
            INSERT INTO numbers VALUES (1);
            INSERT INTO numbers VALUES (2);
            """);
        Volatile.Write(ref failures, 1);
        await sql.RunAsync("""
            SET 'auto.offset.reset'='earliest';
            CREATE STREAM copies WITH (KAFKA_TOPIC='memory_copies', VALUE_FORMAT='JSON') AS SELECT * FROM numbers;
            """);
        Assert.Equal(["[1]", "[2]"], await sql.WhenHasRowAsync("SELECT * FROM copies;", "[2]"));
        Assert.Equal(0, failures);

        Volatile.Write(ref failures, 1);
        var response = await sql.PostAsync("/query", new JsonObject { ["ksql"] = "SELECT * FROM numbers;" });
        Assert.Equal((500, 50000), (response.Status, (int?)response.Json["error_code"]));
    }

    [Fact]
    public async Task A_function_that_runs_out_of_memory_fails_the_query_instead_of_returning_null()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "greedy_", WithFunctions.Value);
        await sql.RunAsync("""
            CREATE STREAM numbers (n INT) WITH (KAFKA_TOPIC='greedy_numbers', VALUE_FORMAT='JSON', PARTITIONS=1);
            INSERT INTO numbers VALUES (1);
            """);
        Assert.Equal(
            500,
            (await sql.PostAsync("/query", new JsonObject { ["ksql"] = "SELECT GREEDY(n) FROM numbers;" })).Status);
    }

    [Theory]
    [InlineData("registry")]
    [InlineData("memory")]
    public async Task A_statement_is_retried_after_a_transient_failure(string failure)
    {
        var failures = 1;
        await using var sql = await SqlInTest.StartAsync(broker, $"{failure}-replay_", onLookUp: () =>
        {
            if (Interlocked.Exchange(ref failures, 0) > 0)
            {
                throw failure == "memory"
                    ? new InsufficientMemoryException()
                    : new RegistryException(50001, "The registry's topic cannot be used");
            }
        });
        const string Schema = """{"type":"record","name":"Row","fields":[{"name":"n","type":"int"}]}""";
        await sql.Schemas.RegisterAsync($"{failure}-value", new SchemaDefinition(SchemaFormat.Avro, Schema));
        await sql.RunAsync("SHOW STREAMS;");
        // Like the commands that ksqlDB writes, this command has no Milena plan.
        var command = new JsonObject
        {
            ["statement"] = $"CREATE STREAM numbers WITH (KAFKA_TOPIC='{failure}', VALUE_FORMAT='AVRO', PARTITIONS=1);",
        };
        await sql.Client.SendAsync($"_confluent-ksql-{failure}-replay__command_topic", "key", command.ToJsonString());
        await sql.RunAsync("CREATE TYPE later AS INT; DESCRIBE numbers;");
        Assert.Equal(0, failures);
    }

    [Fact]
    public async Task An_unreadable_schema_does_not_block_later_statements()
    {
        var lookUps = 0;
        await using var sql = await SqlInTest.StartAsync(broker, "unreadable_", onLookUp: () =>
        {
            // Only the first lookup fails, so an unwanted retry fails the assertion instead of hanging the test.
            if (Interlocked.Increment(ref lookUps) == 1)
            {
                throw new RegistryException(42201, "The schema cannot be read.");
            }
        });
        await sql.RunAsync("SHOW STREAMS;");
        var command = new JsonObject
        {
            ["statement"] = "CREATE STREAM numbers WITH (KAFKA_TOPIC='unreadable', VALUE_FORMAT='AVRO', PARTITIONS=1);",
        };
        await sql.Client.SendAsync("_confluent-ksql-unreadable__command_topic", "key", command.ToJsonString());
        await sql.RunAsync("CREATE TYPE later AS INT;");
        Assert.Equal(1, lookUps);
    }

    [Fact]
    public async Task A_node_without_a_function_knows_the_query_and_leaves_its_work_to_others()
    {
        await using var withFunction = await SqlInTest.StartAsync(broker, "function_", WithFunctions.Value);
        await withFunction.RunAsync("""
            CREATE STREAM numbers (n INT) WITH (KAFKA_TOPIC='function_numbers', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM doubled WITH (KAFKA_TOPIC='function_doubled') AS SELECT TWICE(n) AS n FROM numbers;
            INSERT INTO numbers VALUES (2);
            """);
        await using var withoutFunction = await SqlInTest.StartAsync(broker, "function_");
        await withoutFunction.WhenRowsAsync("SELECT * FROM doubled;", "[4]");
        await withoutFunction.WhenAsync(
            async () => (await withoutFunction.RunAsync("EXPLAIN CSAS_DOUBLED_1;"))[0]!["queryDescription"]!["queryErrors"]!.ToJsonString(),
            errors => errors.Contains("TWICE", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_node_stops_at_a_statement_written_by_a_newer_version()
    {
        using var logs = new CapturedLogs();
        await using var sql = await SqlInTest.StartAsync(broker, "later_", logs: logs);
        await sql.RunAsync("SHOW STREAMS;");
        const string Topic = "_confluent-ksql-later__command_topic";
        var plan = KeyValuePair.Create<string, byte[]?>(
            "milena.plan", Encoding.UTF8.GetBytes("""{"change":"of-tomorrow"}"""));
        await sql.Client.SendAsync(Topic, "first", """{"statement":"CREATE TYPE one AS INT;"}""", [plan]);
        await sql.Client.SendAsync(Topic, "second", """{"statement":"CREATE TYPE two AS INT;"}""");
        await logs.Messages.WhenAsync(
            lines => lines.Count(line => line.Contains("Update this node", StringComparison.Ordinal)) > 1);

        Assert.Empty((await sql.RunAsync("SHOW TYPES;"))[0]!["types"]!.AsObject());
    }

    [Fact]
    public async Task A_slow_node_does_not_rewind_a_query_to_its_start_offsets()
    {
        var arrived = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var released = new TaskCompletionSource();
        // If the node fetches the group's offsets before joining, delay the response until it is stale.
        var transport = new WatchedTransport
        {
            Responded = (key, _) =>
            {
                var isFirstGroupResponse = key is ApiKey.OffsetFetch or ApiKey.JoinGroup && arrived.TrySetResult();
                return isFirstGroupResponse && key == ApiKey.OffsetFetch ? released.Task : Task.CompletedTask;
            },
        };
        await using var slow = await SqlInTest.StartAsync(broker, "slow_", transport: transport);
        await slow.RunAsync("""
            CREATE STREAM numbers (n INT) WITH (KAFKA_TOPIC='slow_numbers', VALUE_FORMAT='JSON', PARTITIONS=1);
            INSERT INTO numbers VALUES (0);
            CREATE STREAM copies WITH (KAFKA_TOPIC='slow_copies') AS SELECT * FROM numbers;
            INSERT INTO numbers VALUES (1);
            """);
        await arrived.Task.InTime();
        await using (var quick = await SqlInTest.StartAsync(broker, "slow_"))
        {
            await quick.WhenHasRowAsync("SELECT * FROM copies;", "[1]");
            await quick.WhenCommittedAsync();
        }

        released.SetResult();
        await slow.RunAsync("INSERT INTO numbers VALUES (2);");
        Assert.Equal(["[1]", "[2]"], await slow.WhenHasRowAsync("SELECT * FROM copies;", "[2]"));
    }

    [Fact]
    public async Task An_aborted_node_neither_commits_nor_leaves_its_group()
    {
        await using (var sql = await SqlInTest.StartAsync(broker, "aborted_"))
        {
            await sql.RunAsync("""
                CREATE STREAM numbers (n INT) WITH (KAFKA_TOPIC='aborted_numbers', VALUE_FORMAT='JSON', PARTITIONS=1);
                SET 'commit.interval.ms' = '3600000';
                CREATE STREAM copies WITH (KAFKA_TOPIC='aborted_copies') AS SELECT * FROM numbers;
                INSERT INTO numbers VALUES (1);
                """);
            await sql.WhenRowsAsync("SELECT * FROM copies;", "[1]");
            await sql.AbortAsync();
        }

        Assert.Empty(await broker.Client.Admin.ListGroupOffsetsAsync("_confluent-ksql-aborted_query_CSAS_COPIES_1"));
        Assert.Single(
            (await broker.Client.Admin.DescribeGroupAsync("_confluent-ksql-aborted_query_CSAS_COPIES_1")).Members);
    }

    [Fact]
    public async Task A_node_that_comes_back_waits_neither_for_its_old_member_nor_for_its_open_transaction()
    {
        const string Group = "_confluent-ksql-back_query_CTAS_COUNTS_1";
        var options = SqlInTest.Defaults with { NodeName = "node-1" };
        var isOpen = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        // Simulate a killed node: neither EndTxn nor LeaveGroup reaches the broker.
        var transport = new WatchedTransport
        {
            Asking = (key, _) =>
            {
                if (key == ApiKey.EndTxn || (key == ApiKey.LeaveGroup && isOpen.Task.IsCompleted))
                {
                    isOpen.TrySetResult();
                    throw new ClientException(ErrorCode.UnknownServerError, "The node is gone.");
                }
            },
        };
        await using (var before = await SqlInTest.StartAsync(broker, "back_", options, transport))
        {
            await before.RunAsync("""
                CREATE STREAM parts (colour STRING) WITH (KAFKA_TOPIC='back_parts', VALUE_FORMAT='JSON', PARTITIONS=1);
                SET 'processing.guarantee' = 'exactly_once_v2';
                SET 'transaction.timeout.ms' = '600000';
                CREATE TABLE counts WITH (KAFKA_TOPIC='back_counts') AS SELECT colour, COUNT(*) AS n FROM parts GROUP BY colour;
                INSERT INTO parts VALUES ('RED');
                """);
            await isOpen.Task.InTime();
        }

        async Task<List<string>> MembersAsync() =>
            [.. (await broker.Client.Admin.DescribeGroupAsync(Group)).Members.Select(member => member.Id)];
        var old = Assert.Single(await MembersAsync());
        await using (var after = await SqlInTest.StartAsync(broker, "back_", options))
        {
            Assert.DoesNotContain(
                old, await after.WhenAsync(MembersAsync, members => members.Exists(member => member != old)));
            await after.WhenRowsAsync("SELECT * FROM counts;", """["RED",1]""");
        }

        // A node that stops gracefully leaves the group, so other nodes need not wait for it.
        Assert.Empty(await MembersAsync());
    }
}
