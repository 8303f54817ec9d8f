using Milena.Client;
using Milena.Client.Sql;
using Milena.Data.Modules;
using Milena.Sql.Modules;
using Milena.Streams;
using Milena.Streams.Disk;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.Sql.Integration.Tests.ServerApi.Views;

/// <summary>Verifies that views and cached columns stay correct when log compaction removes records.</summary>
[Trait("Set", "Full")]
public sealed class CompactedSourceTests : IAsyncLifetime
{
    private const string Topic = "stock";
    private const string Filler = "filler";

    private InProcessCluster _cluster = null!;
    private MilenaClient _client = null!;
    private SqlClient _sql = null!;
    private DateTimeOffset _time = DateTimeOffset.UtcNow;

    public async Task InitializeAsync()
    {
        string[] arguments =
        [
            "--sql-listen", "127.0.0.1:0", "--set",
            $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
            "--set", "log.cleaner.backoff.ms=20", "--set", "allow.everyone.if.no.acl.found=true",
            "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "--set", "sasl.jaas.config=PlainLoginModule required user_root=secret;", "--set", "super.users=User:root",
            "--set", "ksql.state.memory.bytes=1",
        ];

        // The state is on disk, and so are the keys that a repair compares with it.
        var sqlModule = new SqlModule { CreateDisk = () => new SqlDisk(folder => new RocksDisk(folder)) };
        _cluster = await InProcessCluster.StartedAsync(
            [new SchemasModule(), sqlModule], nodes: 1, [.. BrokerFixture.Arguments, .. arguments]);
        _client = _cluster[1].CreateClient();
        _sql = new SqlClient($"http://root:secret@{_cluster[1].AddressOf(SqlModule.Port)!.Authority}");
    }

    public async Task DisposeAsync()
    {
        _sql.Dispose();
        await _client.DisposeAsync();
        await _cluster[1].KillAsync();
        await _cluster.DisposeAsync();
    }

    [Theory]
    [InlineData(AclPermission.Allow, false)]
    [InlineData(AclPermission.Deny, false)]
    [InlineData(AclPermission.Allow, true)]
    public async Task A_paused_view_deletes_a_row_whose_tombstone_was_already_compacted_away(
        AclPermission toPurgedOffsets, bool isParallel)
    {
        // The view must recover with and without ClusterAction, the permission needed to query the purged offsets.
        var all = new AclRule(AclResourceType.Cluster, "kafka-cluster", "Service:sql", AclOperation.All);
        (await _client.Admin.CreateAclsAsync(
            [all, all with { Operation = AclOperation.ClusterAction, Permission = toPurgedOffsets }]))
            .ThrowIfFailed();
        await CreateTopicAsync("compact", partitions: 2);

        // The repair of one partition must leave the keys of the other.
        await WriteAsync("tea", 1, partition: 1);
        await WriteAsync("milk", 10);
        await WriteAsync("rice", 100);
        await _sql.ExecuteAsync($"""
            CREATE TABLE stock (item STRING PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='stock', VALUE_FORMAT='JSON');
            CREATE MATERIALIZED VIEW total WITH (parallel = {isParallel}) AS
              SELECT sum(a.n) AS n FROM stock a JOIN stock b USING (item);
            REFRESH MATERIALIZED VIEW total;
            PAUSE ALL;
            """);
        var group = (await _client.Admin.ListGroupsAsync())
            .Single(found => found.Id.Contains("TOTAL", StringComparison.Ordinal))
            .Id;
        await Wait.WhenAsync(
            _cluster.NextChange, () => _client.Admin.DescribeGroupAsync(group), found => found.Members.Count == 0);
        Assert.Equal(111, await QueryNumberAsync("SELECT n FROM total"));

        await WriteAsync("milk", null);
        await WriteAsync("rice", null);
        await UntilRemovedAsync("rice");
        await WriteAsync("rice", 1000);
        await _sql.ExecuteAsync("RESUME ALL; REFRESH MATERIALIZED VIEW total;");
        Assert.Equal(1001, await QueryNumberAsync("SELECT n FROM total"));
    }

    [Fact]
    public async Task A_lagging_task_applies_a_compacted_deletion_before_committing_later_records()
    {
        await CreateTopicAsync("compact");
        await _client.Admin.CreateTopicAsync("copy", 1);
        await WriteAsync("milk", 1);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(Topic).ToTable("rows").ToStream().To("copy");
        var options = new StreamsOptions
        {
            ExactlyOnce = true,
            MaxWaitingRecords = 1,
            Tables = new[] { "rows" }.ToLookup(_ => Topic),
        };
        await using var application = builder.Start(_client, "lagging", options);
        await Wait.WhenAsync(
            _cluster.NextChange, () => _client.Admin.ListGroupOffsetsAsync("lagging"), offsets => offsets.Count > 0);

        // The paused task stops fetching once one record is buffered, so it never sees the tombstone for "milk".
        await application.PauseAsync();
        await WriteAsync("first", null);
        await UntilRemovedAsync("first");
        await WriteAsync("milk", null);
        await UntilRemovedAsync("milk");
        await WriteAsync("last", 1);
        application.Resume();

        await using var consumer = _client.CreateConsumer<string, string>(
            options: new ConsumerOptions { ReadCommitted = true });
        var copied = await ReadAsync(consumer, "copy", record => record.Key == "last");
        Assert.Null(copied.Last(record => record.Key == "milk").Value);
    }

    [Fact]
    public async Task Cached_columns_are_dropped_if_compaction_is_turned_on_and_off_between_two_queries()
    {
        const int count = 5000;
        await CreateTopicAsync("delete");
        await Task.WhenAll(
            Enumerable.Range(0, count).Select(_ => _client.SendAsync(Topic, "tea", "{}", timestamp: _time).AsTask()));
        await _sql.ExecuteAsync(
            "CREATE STREAM stock (item STRING KEY, n INT) WITH (KAFKA_TOPIC='stock', VALUE_FORMAT='JSON');");
        const string query = "SELECT count(*) FROM stock WHERE item = 'tea' OR n > 0";
        Assert.Equal(count, await QueryNumberAsync(query));

        await _client.Admin.AlterConfigAsync(ConfigResource.Topic(Topic), "cleanup.policy", "compact");
        await WriteAsync("tea", null);
        await UntilRemovedAsync("tea");
        await _client.Admin.AlterConfigAsync(ConfigResource.Topic(Topic), "cleanup.policy", "delete");
        await Wait.WhenAsync(
            _cluster.NextChange,
            () => _client.Admin.DescribeConfigsAsync(ConfigResource.Topic(Topic)),
            configs => configs["cleanup.policy"].Value == "delete");
        await WriteAsync("tea", 0);
        Assert.Equal(1, await QueryNumberAsync(query));
    }

    /// <summary>Reads a topic from its start up to a record.</summary>
    private static async Task<List<ConsumedRecord<string, string>>> ReadAsync(
        Consumer<string, string> consumer, string topic, Predicate<ConsumedRecord<string, string>> isLast)
    {
        consumer.Assign(new Dictionary<Model.TopicPartition, long> { [new(topic, 0)] = 0 });
        var records = new List<ConsumedRecord<string, string>>();
        var deadline = Wait.Token();
        while (!records.Exists(isLast))
        {
            records.AddRange(await consumer.NextBatchAsync(deadline));
        }

        return records;
    }

    private Task CreateTopicAsync(string policy, int partitions = 1) =>
        _client.Admin.CreateTopicAsync(Topic, partitions, configs: new Dictionary<string, string>
        {
            ["cleanup.policy"] = policy,
            ["delete.retention.ms"] = "0",
            ["segment.ms"] = "1",
            ["min.cleanable.dirty.ratio"] = "0",
        });

    /// <summary>
    /// Each record is more than <c>segment.ms</c> later than the one before, so it closes a segment and gives the
    /// cleaner work.
    /// </summary>
    private async Task<long> WriteAsync(string key, int? number, int partition = 0)
    {
        _time = _time.AddMilliseconds(2);
        var value = number is null ? null : $$"""{"n":{{number}}}""";
        return (await _client.SendAsync(Topic, key, value, partition: partition, timestamp: _time)).Offset;
    }

    private Task UntilRemovedAsync(string key) => Wait.UntilAsync(async () =>
    {
        var last = await WriteAsync(Filler, 0);
        await using var consumer = _client.CreateConsumer<string, string>(
            options: new ConsumerOptions { OffsetReset = OffsetReset.Earliest });
        return !(await ReadAsync(consumer, Topic, record => record.Offset == last)).Exists(record => record.Key == key);
    });

    private async Task<long> QueryNumberAsync(string query) => await _sql.QueryAsync<long>(query).SingleAsync();
}
