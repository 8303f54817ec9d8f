using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.Server;
using Milena.Sql.Server.Recovery;
using Milena.Sql.Server.Running;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Views;

/// <summary>Views and stateful queries after events that separate their state, offsets and results.</summary>
[Trait("Set", "Full")]
public sealed class RebuildTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const string View =
        "CREATE MATERIALIZED VIEW totals AS SELECT shop, count(*) AS n FROM sales GROUP BY shop;";

    private const string Table = "CREATE TABLE totals AS SELECT shop, COUNT(*) AS n FROM sales GROUP BY shop;";
    private const string Above = "CREATE MATERIALIZED VIEW overall AS SELECT sum(n)::int AS n FROM totals;";

    private readonly string _service = $"{Guid.NewGuid():N}_";
    private readonly SortedDictionary<string, int> _counts = [];
    private int _partitions = 1;

    public enum Event
    {
        LostOffsets,
        LostState,
        RecreatedResult,
        ForkedResult,
        AddedPartition,
    }

    private AdminClient Admin => broker.Client.Admin;

    private string Input => $"{_service}sales";

    private string Output => $"{_service}TOTALS";

    private SqlOptions Options => SqlInTest.Defaults with
    {
        Settings = new Dictionary<string, string>(SqlInTest.Defaults.Settings)
        {
            ["ksql.output.topic.name.prefix"] = _service,
        },
    };

    [SkippableTheory]
    [InlineData(View, 1)]
    [InlineData(Table, 2)]
    public async Task Two_servers_rebuild_the_totals_after_each_event(string statement, int seed)
    {
        Skip.IfNot(TestProfile.IsNightly, "It runs nightly.");
        var random = new Random(seed);
        var events = Enum.GetValues<Event>();
        random.Shuffle(events);
        await using var sql = await CreateAsync(statement + Above);
        await using var other = await SqlInTest.StartAsync(broker, _service, Options);
        await SellAsync("a", "b", "c");
        await AssertTotalsAsync(sql);
        foreach (var happened in events)
        {
            var before = await PauseAsync(sql);
            await CauseAsync(happened, before);
            await SellAsync(random.GetItems<string>(["a", "b", "c", "d"], 20));
            await sql.RunAsync("RESUME ALL;");

            var continues = statement == View && happened == Event.AddedPartition;
            if (!continues)
            {
                await WhenRebuiltAsync(sql, before);
            }

            await AssertTotalsAsync(sql);
            Assert.DoesNotContain("UNVERIFIED", await ShowQueriesAsync(sql), StringComparison.Ordinal);
            await sql.RunAsync("REFRESH MATERIALIZED VIEW overall;");
            Assert.Equal([$"[{_counts.Values.Sum()}]"], await sql.QueryAsync("SELECT * FROM overall;"));
        }
    }

    [Fact]
    public async Task Running_views_follow_a_recreated_source_in_the_order_of_their_dependencies()
    {
        await using var sql = await CreateAsync("""
            CREATE MATERIALIZED VIEW kept AS SELECT shop FROM sales;
            CREATE MATERIALIZED VIEW totals AS SELECT shop, count(*) AS n FROM kept GROUP BY shop;
            """);
        await SellAsync("gone", "a");
        await AssertTotalsAsync(sql);

        await RecreateInputAsync();
        _counts.Clear();
        await SellAsync("a", "b");

        await AssertTotalsAsync(sql);
        Assert.Equal(2, (await sql.QueryAsync("SELECT * FROM kept;")).Count);
    }

    [Fact]
    public async Task An_aggregate_of_a_stream_counts_on_in_a_recreated_source()
    {
        await using var sql = await CreateAsync(Table);
        await SellAsync("a", "b");
        await AssertTotalsAsync(sql);
        await PauseAsync(sql);

        await RecreateInputAsync();
        await SellAsync("a");
        await sql.RunAsync("RESUME ALL;");

        await AssertTotalsAsync(sql);
    }

    [Fact]
    public async Task A_rebuild_refuses_readers_and_is_finished_by_the_next_server()
    {
        await using var writer = broker.Client.CreateProducer(
            new ProducerOptions { TransactionalId = _service, TransactionTimeout = TimeSpan.FromMinutes(10) });
        await using var open = await writer.BeginTransactionAsync();
        await using (var first = await CreateAsync(View))
        {
            await SellAsync("a", "b");
            await AssertTotalsAsync(first);

            // The clearing waits for this transaction, as it would for the last one of the old query.
            await writer.SendAsync(Output, "\"stale\""u8.ToArray(), """{"N":1}"""u8.ToArray());
            await first.RunAsync($"RESUME {(await FindQueryAsync(first)).Id} REBUILD;");

            Assert.Contains("is being rebuilt", await SelectTextAsync(first), StringComparison.Ordinal);
            var shown = await first.RunAsync("SHOW QUERIES;");
            Assert.Contains("REBUILDING", shown.ToJsonString(), StringComparison.Ordinal);
        }

        await open.CommitAsync();
        await using var second = await SqlInTest.StartAsync(broker, _service, Options);
        await AssertTotalsAsync(second);
    }

    [Theory]
    [InlineData(View)]
    [InlineData(Table)]
    public async Task A_query_without_enough_input_stops_until_a_user_decides(string statement)
    {
        await using var sql = await CreateAsync(statement);
        await SellAsync("a");
        await AssertTotalsAsync(sql);
        var query = await PauseAsync(sql);
        await SellAsync("missed", "missed", "b");
        await Admin.DeleteRecordsAsync(new TopicPartition(Input, 0), 3);
        _counts.Remove("missed");

        await ResumeAndExpectFailureAsync(sql, $"RESUME `{query.Id}` KEEP STATE;");
        Assert.Contains("may be out of date", await SelectTextAsync(sql), StringComparison.Ordinal);
        await sql.RunAsync($"RESUME `{query.Id}` KEEP STATE;");
        await AssertTotalsAsync(sql);

        await CauseAsync(Event.LostState, await PauseAsync(sql));
        await ResumeAndExpectFailureAsync(sql, "no longer has all records");
        await sql.AssertRejectedAsync($"RESUME `{query.Id}` KEEP STATE;", 40001);
        await sql.RunAsync($"RESUME `{query.Id}` REBUILD;");
        await WhenRebuiltAsync(sql, query);
        _counts.Remove("a");
        await AssertTotalsAsync(sql);
    }

    [Fact]
    public async Task A_table_that_began_among_foreign_rows_does_not_rebuild_by_itself()
    {
        await Admin.CreateTopicAsync(
            Output, 1, null, new Dictionary<string, string> { ["cleanup.policy"] = "compact" });
        await broker.Client.SendAsync(Output, "earlier", """{"N":1}""");
        await using var sql = await CreateAsync(Table);
        await broker.Client.SendAsync(Output, "later", """{"N":1}""");
        _counts["earlier"] = 1;
        _counts["later"] = 1;
        await SellAsync("a");
        await AssertTotalsAsync(sql);

        await CauseAsync(Event.LostState, await PauseAsync(sql));

        await ResumeAndExpectFailureAsync(sql, "had rows before the query began");
        Assert.Contains("later", await SelectTextAsync(sql), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_table_keeps_and_reports_the_rows_of_other_producers_until_a_user_decides()
    {
        await using var sql = await CreateAsync(Table);
        await broker.Client.SendAsync(Output, "foreign", """{"N":1}""");
        _counts["foreign"] = 1;
        await SellAsync("a", "b");
        await AssertTotalsAsync(sql);
        var query = await PauseAsync(sql);
        await CauseAsync(Event.LostState, query);

        await sql.RunAsync("RESUME ALL;");

        query = await WhenRebuiltAsync(sql, query);
        await AssertTotalsAsync(sql);
        Assert.Contains("has not computed 1 of", await ShowQueriesAsync(sql), StringComparison.Ordinal);

        await sql.RunAsync($"RESUME {query.Id} KEEP STATE;");
        await AssertTotalsAsync(sql);
        Assert.DoesNotContain("UNVERIFIED", await ShowQueriesAsync(sql), StringComparison.Ordinal);

        await sql.RunAsync($"RESUME {query.Id} REBUILD;");
        await WhenRebuiltAsync(sql, query);
        _counts.Remove("foreign");
        await AssertTotalsAsync(sql);
    }

    [Fact]
    public async Task A_view_with_a_gap_in_its_restored_input_does_not_rebuild_by_itself()
    {
        await using var sql = await CreateAsync(View);

        // Two markers in a row leave offsets without records, as a restore does where its backup has a gap.
        await using var first = broker.Client.CreateProducer(new ProducerOptions { TransactionalId = $"{_service}1" });
        await using var second = broker.Client.CreateProducer(new ProducerOptions { TransactionalId = $"{_service}2" });
        await using (await first.BeginTransactionAsync())
        await using (await second.BeginTransactionAsync())
        {
            await first.SendAsync(Input, "aborted"u8.ToArray(), "{}"u8.ToArray());
            await second.SendAsync(Input, "aborted"u8.ToArray(), "{}"u8.ToArray());
        }

        await sql.WhenAsync(() => Admin.ListOffsetsAsync(Input, OffsetSpec.Latest), ends => ends[0].Offset == 4);
        await SellAsync("a");
        await AssertTotalsAsync(sql);
        var query = await PauseAsync(sql);
        await Admin.AlterConfigAsync(ConfigResource.Topic(Input), "milena.forks", "2000000000:5");
        await Admin.AlterConfigAsync(ConfigResource.Topic(Output), "milena.forks", "2000000000:1");

        await ResumeAndExpectFailureAsync(sql, "has a gap");
        await sql.RunAsync($"RESUME `{query.Id}` KEEP STATE;");
        await SellAsync("a");
        await AssertTotalsAsync(sql);
    }

    [Fact]
    public async Task One_unused_offset_prevents_a_rebuild_only_if_the_backup_has_missed_records()
    {
        await using var sql = await CreateAsync(View);
        await using var writer = broker.Client.CreateProducer(new ProducerOptions { TransactionalId = _service });
        await using (await writer.BeginTransactionAsync())
        {
            await writer.SendAsync(Input, "aborted"u8.ToArray(), "{}"u8.ToArray());
        }

        await sql.WhenAsync(() => Admin.ListOffsetsAsync(Input, OffsetSpec.Latest), ends => ends[0].Offset == 2);
        await SellAsync("a");
        await AssertTotalsAsync(sql);
        var query = await PauseAsync(sql);
        await Admin.AlterConfigAsync(ConfigResource.Topic(Input), "milena.log.incomplete", "true");
        await Admin.AlterConfigAsync(ConfigResource.Topic(Input), "milena.forks", "2000000000:3");
        await Admin.AlterConfigAsync(ConfigResource.Topic(Output), "milena.forks", "2000000000:1");

        await ResumeAndExpectFailureAsync(sql, "has a gap");

        await Admin.AlterConfigAsync(ConfigResource.Topic(Input), "milena.log.incomplete", "false");
        await sql.RunAsync("PAUSE ALL; RESUME ALL;");
        await WhenRebuiltAsync(sql, query);
        await AssertTotalsAsync(sql);
    }

    [Fact]
    public async Task A_running_view_stops_before_it_skips_deleted_records()
    {
        await using var sql = await CreateAsync(View);
        await SellAsync("a");
        await AssertTotalsAsync(sql);

        // An open transaction keeps the view from reading what follows it.
        await using var writer = broker.Client.CreateProducer(
            new ProducerOptions { TransactionalId = _service, TransactionTimeout = TimeSpan.FromMinutes(10) });
        await using var open = await writer.BeginTransactionAsync();
        await writer.SendAsync(Input, "b"u8.ToArray(), "{}"u8.ToArray());
        await SellAsync("b", "b");
        await Admin.DeleteRecordsAsync(new TopicPartition(Input, 0), 4);

        await ExpectFailureAsync(sql, "were deleted before it read them");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_view_reports_a_single_deleted_record_but_no_deleted_marker(int unread)
    {
        await using var sql = await CreateAsync(View);
        await using var writer = broker.Client.CreateProducer(new ProducerOptions { TransactionalId = _service });
        await using var transaction = await writer.BeginTransactionAsync();
        await writer.SendAsync(Input, "a"u8.ToArray(), "{}"u8.ToArray());
        await transaction.CommitAsync();
        _counts["a"] = 1;
        var node = await sql.NodeAsync();
        var group = node.Options.GroupOf(node.Engine.Catalog.Queries.Single());
        var partition = new TopicPartition(Input, 0);
        await sql.WhenAsync(
            () => Admin.ListGroupOffsetsAsync(group), offsets => offsets.GetValueOrDefault(partition).Offset == 2);
        await PauseAsync(sql);
        if (unread > 0)
        {
            await broker.Client.SendAsync(Input, "lost", "{}");
        }

        await Admin.DeleteRecordsAsync(partition, 2 + unread);
        await sql.RunAsync("RESUME ALL;");

        await SellAsync("a");
        await AssertTotalsAsync(sql);
        var status = await ShowQueriesAsync(sql);
        Assert.Equal(unread > 0, status.Contains("deleted before it was read", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_view_whose_topic_has_grown_stops_until_the_topic_is_created_again()
    {
        await using var sql = await CreateAsync(View);
        await SellAsync("a", "b");
        await AssertTotalsAsync(sql);
        var query = await PauseAsync(sql);
        await Admin.CreatePartitionsAsync(Output, 3);

        await ResumeAndExpectFailureAsync(sql, "must first be deleted");
        await sql.AssertRejectedAsync($"RESUME {query.Id} REBUILD;", 40001);
        await CauseAsync(Event.RecreatedResult, query);
        await sql.RunAsync($"RESUME {query.Id} REBUILD;");
        await AssertTotalsAsync(sql);
    }

    [Fact]
    public async Task A_view_keeps_its_totals_when_its_stream_grows()
    {
        _partitions = 2;
        await using var sql = await CreateAsync(View);
        await SellAsync("a", "b");
        await AssertTotalsAsync(sql);
        var query = await PauseAsync(sql);
        await Admin.DeleteRecordsAsync(new TopicPartition(Input, 1), 2);
        await CauseAsync(Event.AddedPartition, query);
        await SellAsync("a");

        await sql.RunAsync("RESUME ALL;");

        await AssertTotalsAsync(sql);
    }

    [Fact]
    public async Task An_aggregate_of_a_table_that_has_grown_refuses_a_rebuild()
    {
        await using var sql = await CreateAsync($"""
            CREATE TABLE shops (shop STRING PRIMARY KEY, price INT) WITH (KAFKA_TOPIC='{Input}', VALUE_FORMAT='JSON');
            CREATE TABLE totals AS SELECT price, COUNT(*) AS n FROM shops GROUP BY price;
            """);
        await broker.Client.SendAsync(Input, "a", """{"price":1}""");
        await sql.WhenCommittedAsync(GetGroup(await FindQueryAsync(sql)), Input);
        var query = await PauseAsync(sql);
        await CauseAsync(Event.AddedPartition, query);

        await ResumeAndExpectFailureAsync(sql, "a key could count twice");
        await sql.AssertRejectedAsync($"RESUME {query.Id} REBUILD;", 40001);
    }

    [Theory]
    [InlineData(View)]
    [InlineData(Table)]
    public async Task A_query_continues_after_a_trailing_aborted_transaction_is_deleted(string statement)
    {
        await using var sql = await CreateAsync(statement);
        await SellAsync("a");
        await AssertTotalsAsync(sql);
        await using var writer = broker.Client.CreateProducer(new ProducerOptions { TransactionalId = _service });
        await using (await writer.BeginTransactionAsync())
        {
            await writer.SendAsync(Input, "aborted"u8.ToArray(), "{}"u8.ToArray());
        }

        await sql.WhenCommittedAsync(GetGroup(await FindQueryAsync(sql)), Input);
        await PauseAsync(sql);
        await Admin.DeleteRecordsAsync(new TopicPartition(Input, 0), 3);
        await SellAsync("a");
        await sql.RunAsync("RESUME ALL;");

        await AssertTotalsAsync(sql);
    }

    [Fact]
    public async Task A_filter_from_ksqlDB_skips_no_remaining_record_and_no_new_partition()
    {
        await using var sql = await CreateAsync("");
        await broker.Client.SendAsync(
            (await sql.NodeAsync()).Options.CommandTopic,
            "stream/`TOTALS`/create",
            """{"statement":"CREATE STREAM totals AS SELECT * FROM sales;"}""");
        Assert.True(await (await sql.NodeAsync()).HasAppliedAsync(1, CancellationToken.None));
        await SellAsync("first");
        await sql.WhenCommittedAsync();
        await PauseAsync(sql);

        await SellAsync("deleted", "remaining");
        await Admin.DeleteRecordsAsync(new TopicPartition(Input, 0), 2);
        await CauseAsync(Event.AddedPartition, await FindQueryAsync(sql));
        await SellAsync("new");

        // A statement about a topic makes the server look up its partitions.
        await sql.RunAsync(
            $"CREATE STREAM prices (price INT) WITH (KAFKA_TOPIC='{Input}', VALUE_FORMAT='JSON'); RESUME ALL;");

        await sql.WhenHasRowAsync("SELECT shop FROM totals;", "[\"remaining\"]");
        await sql.WhenHasRowAsync("SELECT shop FROM totals;", "[\"new\"]");
    }

    [Theory]
    [InlineData("REBUILD")]
    [InlineData("KEEP STATE")]
    public async Task A_table_from_ksqlDB_keeps_totals_whose_records_are_gone_until_a_user_decides(string choice)
    {
        await using var sql = await CreateAsync("");
        await SellAsync("a", "a", "a");
        await Admin.DeleteRecordsAsync(new TopicPartition(Input, 0), 2);
        await TakeOverTotalsAsync(sql, countOfA: 3);

        await ExpectFailureAsync(sql, "lower totals would overwrite ksqlDB's");
        Assert.Equal(["""["a",3]"""], await sql.QueryAsync("SELECT * FROM totals;"));

        var query = await FindQueryAsync(sql);
        await sql.RunAsync($"RESUME `{query.Id}` {choice};");
        await sql.WhenAsync(() => FindQueryAsync(sql), resumed => resumed is { Logs: not null, Rebuild: null });
        _counts["a"] = 1;
        await AssertTotalsAsync(sql);
    }

    [Fact]
    public async Task A_table_from_ksqlDB_keeps_totals_whose_records_are_compacted()
    {
        await using var sql = await CreateAsync("");
        await SellAsync("a", "a", "a");
        await Admin.AlterConfigAsync(ConfigResource.Topic(Input), "max.compaction.lag.ms", "1");
        await Admin.AlterConfigAsync(ConfigResource.Topic(Input), "cleanup.policy", "compact");
        var scanner = new LogScanner(broker.Client, Wait.Token());
        await Wait.UntilAsync(async () =>
        {
            // Only an append rolls the segment, and the cleaner skips the active one.
            await SellAsync("a");
            return await scanner.HasUnusedOffsetAsync(Input);
        });

        await TakeOverTotalsAsync(sql, countOfA: 3);

        await ExpectFailureAsync(sql, "compaction may have removed records");
        Assert.Equal(["""["a",3]"""], await sql.QueryAsync("SELECT * FROM totals;"));
    }

    [Theory]
    [InlineData("delete")]
    [InlineData("compact")]
    public async Task A_table_from_ksqlDB_counts_on_if_all_records_remain(string policy)
    {
        await using var sql = await CreateAsync("");
        await Admin.AlterConfigAsync(ConfigResource.Topic(Input), "cleanup.policy", policy);
        await SellAsync("a", "a");
        await TakeOverTotalsAsync(sql, countOfA: 2);

        await SellAsync("a");

        await AssertTotalsAsync(sql);
    }

    [Fact]
    public async Task A_windowed_table_from_ksqlDB_stops_if_its_stream_has_lost_records()
    {
        await using var sql = await CreateAsync("");
        await SellAsync("a", "a", "a");
        await Admin.DeleteRecordsAsync(new TopicPartition(Input, 0), 2);
        var settings = new Dictionary<string, string> { ["retention.ms"] = "86400000" };
        await Admin.CreateTopicAsync(Output, 1, null, settings);
        await broker.Client.SendAsync(Output, "a", """{"N":3}""");

        await TakeOverAsync(
            sql, Table.Replace("GROUP", "WINDOW TUMBLING (SIZE 1 HOUR) GROUP", StringComparison.Ordinal));

        await ExpectFailureAsync(sql, "Both choices count only the records that remain");
    }

    private static async Task<Plan> FindQueryAsync(SqlInTest sql) =>
        (await sql.NodeAsync()).Engine.Queries.Single(query => query.Sink.Name == "TOTALS");

    private static Task<Plan> WhenRebuiltAsync(SqlInTest sql, Plan before) =>
        sql.WhenAsync(() => FindQueryAsync(sql), query => query.Group != before.Group && query.Rebuild is null);

    private static async Task<string> ShowQueriesAsync(SqlInTest sql) =>
        (await sql.RunAsync("SHOW QUERIES;")).ToJsonString();

    private static async Task<string> SelectTextAsync(SqlInTest sql) =>
        (await sql.PostAsync("/query", new JsonObject { ["ksql"] = "SELECT * FROM totals;" })).Text;

    private static async Task ResumeAndExpectFailureAsync(SqlInTest sql, string text)
    {
        await sql.RunAsync("RESUME ALL;");
        await ExpectFailureAsync(sql, text);
    }

    private static async Task ExpectFailureAsync(SqlInTest sql, string text)
    {
        var node = await sql.NodeAsync();
        var failures = await sql.WhenAsync(() => Task.FromResult(node.Failures), found => found.Count > 0);
        Assert.Contains(text, failures.Values.Single().ErrorMessage, StringComparison.Ordinal);
    }

    private string GetGroup(Plan query) => (Options with { ServiceId = _service }).GroupOf(query);

    private async Task<SqlInTest> CreateAsync(string statements)
    {
        var sql = await SqlInTest.StartAsync(broker, _service, Options);
        await sql.RunAsync($"""
            CREATE STREAM sales (shop STRING KEY, price INT)
              WITH (KAFKA_TOPIC='{Input}', VALUE_FORMAT='JSON', PARTITIONS={_partitions});
            {statements}
            """);
        return sql;
    }

    private async Task TakeOverTotalsAsync(SqlInTest sql, int countOfA)
    {
        await Admin.CreateTopicAsync(
            Output, 1, null, new Dictionary<string, string> { ["cleanup.policy"] = "compact" });
        await broker.Client.SendAsync(Output, "a", $$"""{"N":{{countOfA}}}""");
        await TakeOverAsync(sql, Table);
    }

    /// <summary>Writes a statement as ksqlDB does: without a saved plan.</summary>
    private async Task TakeOverAsync(SqlInTest sql, string table)
    {
        var statement = table.Replace("totals", $"totals WITH (KAFKA_TOPIC='{Output}')", StringComparison.Ordinal);
        var node = await sql.NodeAsync();
        await broker.Client.SendAsync(
            node.Options.CommandTopic, "table/`TOTALS`/create", $$"""{"statement":"{{statement}}"}""");
        Assert.True(await node.HasAppliedAsync(1, CancellationToken.None));
    }

    private async Task<Plan> PauseAsync(SqlInTest sql)
    {
        await sql.RunAsync("PAUSE ALL;");
        var query = await FindQueryAsync(sql);
        await sql.WhenAsync(() => Admin.DescribeGroupAsync(GetGroup(query)), found => found.Members.Count == 0);
        return query;
    }

    private async Task SellAsync(params string[] shops)
    {
        await using var client = broker.CreateClient();
        foreach (var shop in shops)
        {
            await client.SendAsync(Input, shop, "{}", partition: _partitions - 1);
            _counts[shop] = _counts.GetValueOrDefault(shop) + 1;
        }
    }

    private async Task RecreateInputAsync()
    {
        await Admin.DeleteTopicAsync(Input);
        await Admin.CreateTopicAsync(Input, _partitions);
    }

    private async Task CauseAsync(Event happened, Plan query)
    {
        switch (happened)
        {
            case Event.LostOffsets:
                await Admin.DeleteGroupAsync(GetGroup(query));
                break;
            case Event.LostState:
                await Admin.DeleteTopicAsync(query.ListChangelogs(GetGroup(query)).First());
                break;
            case Event.RecreatedResult:
                await Admin.DeleteTopicAsync(Output);
                await Admin.CreateTopicAsync(
                    Output, 1, null, new Dictionary<string, string> { ["cleanup.policy"] = "compact" });
                break;
            case Event.ForkedResult:
                // The copy of the results is ahead of the copy of the input.
                var key = query.View is null ? "a" : "\"stale\"";
                var ahead = await broker.Client.SendAsync(Output, key, """{"N":1000}""");
                await Admin.AlterConfigAsync(
                    ConfigResource.Topic(Output), "milena.forks", $"2000000000:{ahead.Offset + 1}");
                break;
            case Event.AddedPartition:
                _partitions++;
                await Admin.CreatePartitionsAsync(Input, _partitions);
                break;
        }
    }

    private async Task AssertTotalsAsync(SqlInTest sql)
    {
        if ((await FindQueryAsync(sql)).View is null)
        {
            await sql.WhenCommittedAsync(GetGroup(await FindQueryAsync(sql)), Input);
        }
        else
        {
            await sql.RunAsync("REFRESH MATERIALIZED VIEW totals;");
        }

        var rows = await sql.QueryAsync("SELECT * FROM totals;");
        Assert.Equal(_counts.Select(shop => $"[\"{shop.Key}\",{shop.Value}]"), rows.Order());
    }
}
