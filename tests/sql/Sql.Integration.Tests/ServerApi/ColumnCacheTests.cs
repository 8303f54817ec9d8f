using System.Text;
using Microsoft.Extensions.Time.Testing;
using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Server;
using Milena.Sql.Server.Running;
using Milena.Sql.Testing;
using Milena.Sql.Tests.PullQueries;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>Verifies that the column cache never gives a query stale results.</summary>
public sealed class ColumnCacheTests(BrokerFixture broker) : IClassFixture<BrokerFixture>, IAsyncLifetime
{
    private readonly string _topic = $"cached-{Guid.NewGuid():N}";
    private readonly PullQueryReader _reader = new(broker.Client)
    {
        BlockLength = 10,
        RecordsPerReader = 20,
        Memory = new ServiceMemory(1 << 30),
    };
    private Engine _engine = null!;

    private TopicPartition Partition => new(_topic, 0);

    public async Task InitializeAsync()
    {
        await broker.Client.Admin.CreateTopicAsync(_topic, 1);
        using var host = new TestHost();
        _engine = new Engine(host, new Dictionary<string, string>());
        _engine.Execute(
            _engine.Parse(
                $"CREATE STREAM s (k STRING KEY, v INT) WITH (KAFKA_TOPIC='{_topic}', VALUE_FORMAT='JSON', PARTITIONS=1);")[0]);
    }

    public async Task DisposeAsync()
    {
        await _reader.DisposeAsync();
        Assert.Equal(0, _reader.Memory.ReservedBytes);
    }

    [Fact]
    public async Task New_records_are_read_and_deleted_ones_are_not()
    {
        await WriteAsync(95, 1);
        await AssertCountAndSumAsync("95 95");
        await WriteAsync(30, 2, new ProducerOptions { Compression = CompressionCodec.Lz4 });
        await AssertCountAndSumAsync("125 155");
        await broker.Client.Admin.DeleteRecordsAsync(Partition, 33);
        await AssertCountAndSumAsync("92 122");
        await broker.Client.Admin.DeleteRecordsAsync(Partition, 125);
        await AssertCountAndSumAsync("0 ");
    }

    [Fact]
    public async Task Records_of_open_and_aborted_transactions_are_left_out()
    {
        await WriteAsync(25, 1);
        await using var producer = broker.Client.CreateProducer(new ProducerOptions { TransactionalId = _topic });
        foreach (var (commits, before, after) in new[] { (false, "25 25", "25 25"), (true, "25 25", "50 75") })
        {
            await using var transaction = await producer.BeginTransactionAsync();
            await SendAsync(producer, 25, 2);
            await AssertCountAndSumAsync(before);
            await (commits ? transaction.CommitAsync() : transaction.AbortAsync());

            // Transaction markers may be written after the commit or abort returns. The end offsets below count 25
            // records per write and one marker per transaction.
            await using var committed = broker.Client.CreateConsumer<byte[], byte[]>(
                options: new ConsumerOptions { ReadCommitted = true });
            await Wait.WhenAsync(
                broker.NextChange,
                async () => (await committed.EndOffsetsAsync([Partition]))[Partition] == (commits ? 77 : 51),
                expected: "the transaction has ended");
            await AssertCountAndSumAsync(after);
        }
    }

    [Fact]
    public async Task Recreating_a_topic_invalidates_its_cache()
    {
        await WriteAsync(40, 1);
        await AssertCountAndSumAsync("40 40");
        await broker.Client.Admin.DeleteTopicAsync(_topic);
        await broker.Client.Admin.CreateTopicAsync(_topic, 1);
        await WriteAsync(40, 2);
        await AssertCountAndSumAsync("40 80");
    }

    [Fact]
    public async Task A_topic_that_becomes_compacted_leaves_the_cache()
    {
        await WriteAsync(40, 1);
        await AssertCountAndSumAsync("40 40");
        await TurnOnCompactionAsync();
        Assert.Equal("40 40", await SumAsync());
        Assert.Equal(0, _reader.Cache.Bytes);
    }

    [Fact]
    public async Task A_node_that_is_not_told_of_compaction_polls_and_distrusts_its_cache_after_a_gap()
    {
        var time = new FakeTimeProvider();
        await using var reader = new PullQueryReader(broker.Client)
        {
            BlockLength = 10,
            Memory = _reader.Memory,
            PollsCompaction = true,
            Time = time,
        };
        await WriteAsync(40, 1);
        await SumAsync(reader);
        for (var second = 0; second < 5; second++)
        {
            await PollAsync();
        }

        Assert.NotEqual(0, reader.Cache.Bytes);
        time.Advance(TimeSpan.FromSeconds(4));
        Assert.True(await reader.Compaction.CheckUncompactedAsync(_topic, Wait.Token()));
        Assert.Equal(0, reader.Cache.Bytes);

        await SumAsync(reader);
        Assert.NotEqual(0, reader.Cache.Bytes);
        await TurnOnCompactionAsync();
        await PollAsync();
        Assert.Equal(0, reader.Cache.Bytes);

        Task PollAsync()
        {
            var polling = reader.Compaction.PollAsync(Wait.Token());
            time.Advance(TimeSpan.FromSeconds(1));
            return polling;
        }
    }

    [Fact]
    public async Task A_source_with_its_own_decoder_is_counted_without_decoding()
    {
        await WriteAsync(95, 1);
        await broker.Client.Admin.DeleteRecordsAsync(Partition, 33);
        var source = _engine.Find("S") with
        {
            Keys = [],
            Decoder = _ => _ => throw new InvalidOperationException("A record was decoded."),
        };
        var functions = _engine.Functions.With(new PgDialect(PlainSession.Of(_engine.Catalog)));
        for (var run = 0; run < 2; run++)
        {
            var planner = new PullQueries.QueryPlanner(
                _ => source with { }, _ => false, functions, PullQueries.Run.Create(_reader, functions));
            Assert.Equal(
                [62L],
                await planner.Plan(PgParser.ParseSelect("SELECT count(*) FROM s").Expression!).Rows.SingleAsync());
            Assert.NotEqual(0, _reader.Cache.Bytes);
        }
    }

    [Theory]
    [InlineData("0", 0)]
    [InlineData("1000", 1000)]
    public void The_size_of_the_cache_is_a_setting(string text, long bytes)
    {
        const string name = "ksql.query.pull.cache.max.bytes";
        Assert.Null(SqlOptions.CheckKey(name));
        Assert.Equal(bytes, SqlOptions.Of(new Dictionary<string, string> { [name] = text }).MaxColumnCacheBytes);
        Assert.Throws<FormatException>(() => SqlOptions.Of(new Dictionary<string, string> { [name] = $"-{text}" }));
    }

    private Task SendAsync(Producer producer, int count, int value) =>
        Task.WhenAll(Enumerable.Range(0, count).Select(number =>
            producer.SendAsync(
                _topic,
                Encoding.UTF8.GetBytes($"k{number}"),
                Encoding.UTF8.GetBytes($"{{\"v\":{value}}}"),
                partition: 0).AsTask()));

    private async Task WriteAsync(int count, int value, ProducerOptions? options = null)
    {
        await using var producer = broker.Client.CreateProducer(options ?? new ProducerOptions());
        await SendAsync(producer, count, value);
    }

    private async Task TurnOnCompactionAsync()
    {
        await broker.Client.Admin.AlterConfigAsync(ConfigResource.Topic(_topic), "cleanup.policy", "compact,delete");
        await Wait.WhenAsync(
            broker.NextChange,
            async () => (await broker.Client.Admin.DescribeConfigsAsync(
                ConfigResource.Topic(_topic)))["cleanup.policy"].Value
                != "delete",
            expected: "the topic is compacted");
    }

    private async Task<string> SumAsync(PullQueryReader? reader = null) => string.Join(
        ' ',
        await _engine.Ask(
            PgParser.ParseSelect("SELECT count(*), sum(v) FROM s"),
            reader ?? _reader,
            new PgDialect(PlainSession.Of(_engine.Catalog)))
            .Rows.SingleAsync());

    /// <summary>Runs the query twice, so that the second result comes from the cache.</summary>
    private async Task AssertCountAndSumAsync(string countAndSum)
    {
        Assert.Equal(countAndSum, await SumAsync());
        Assert.NotEqual(0, _reader.Cache.Bytes);
        Assert.Equal(countAndSum, await SumAsync());
    }
}
