using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Operations.Tests.Diagnostics;
using Milena.Operations.Tests.Mirrors;
using Milena.Protocol;
using Milena.Scheduler;
using Milena.Streams;
using Milena.Support;
using Milena.Support.Nodes;
using Milena.Testing;

namespace Milena.Operations.Tests;

/// <summary>
/// Verifies that services batch records over a slow network link, even when a commit takes longer than the commit
/// interval. The <c>Far</c> client uses the slow link, and the <c>Near</c> client bypasses it.
/// </summary>
[Trait("Set", "Full")]
public sealed class SlowLinkTests : IAsyncLifetime
{
    private const string SkipReason = "it starts services over the slow link; PROFILE=nightly has it";
    private const string StringConverterOptions =
        "--set key.converter=StringConverter --set value.converter=StringConverter";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-slow-link-");
    private DistantBroker _broker = null!;

    public async Task InitializeAsync() => _broker = await DistantBroker.StartAsync();

    public async Task DisposeAsync()
    {
        await _broker.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_commit_of_a_streams_application_carries_many_records(bool exactlyOnce)
    {
        await _broker.FillInputAsync();
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("input").To("output");
        var options = new StreamsOptions { ExactlyOnce = exactlyOnce, CommitInterval = TimeSpan.FromMilliseconds(100) };
        await using var application = builder.Start(_broker.Far, "copy", options);

        Assert.Equal(DistantBroker.Values, await _broker.ReadAsync("output"));
        _broker.AssertBatched(ApiKey.Produce, ApiKey.OffsetCommit, ApiKey.EndTxn);
    }

    [SkippableFact]
    public async Task A_commit_of_a_view_carries_many_records()
    {
        Skip.IfNot(TestProfile.IsNightly, SkipReason);
        await _broker.FillInputAsync();
        using var node = new NodeProcess();
        await StartService(node, "sql").SucceedAsync("""
            sql -e "CREATE STREAM orders (n INT) WITH (KAFKA_TOPIC='input', VALUE_FORMAT='JSON');
            CREATE MATERIALIZED VIEW paid AS SELECT n FROM orders WHERE n >= 0;"
            """);

        Assert.Distinct(await _broker.ReadAsync("PAID"));
        _broker.AssertBatched(ApiKey.Produce, ApiKey.EndTxn);
    }

    [SkippableTheory]
    [InlineData("enabled")]
    [InlineData("disabled")]
    public async Task A_source_and_a_sink_move_records_in_batches(string exactlyOnce)
    {
        Skip.IfNot(TestProfile.IsNightly, SkipReason);
        var source = Path.Combine(_folder.FullName, "source");
        var sink = Path.Combine(_folder.FullName, "sink");
        await File.WriteAllLinesAsync(source, DistantBroker.Values);
        using var node = new NodeProcess();
        var commands = StartService(
            node, "connect", "--set", $"connect.exactly.once.source.support={exactlyOnce}", "--set",
            "connect.offset.flush.interval.ms=40");

        await commands.SucceedAsync(
            $"connect apply source --set connector.class=FileStreamSource --set topic=output --set 'file={source}' {StringConverterOptions} "
                + "--set batch.size=1 --set transaction.boundary=interval");
        Assert.Equal(DistantBroker.Values, await _broker.ReadAsync("output"));
        AssertRecordsShareRequests(exactlyOnce == "enabled" ? ApiKey.EndTxn : ApiKey.Produce);

        await commands.SucceedAsync(
            $"connect apply sink --set connector.class=FileStreamSink --set topics=output --set 'file={sink}' {StringConverterOptions} "
                + "--set consumer.override.max.poll.records=1");
        await Wait.WhenAsync(
            _broker.Cluster.NextChange,
            () => _broker.Near.Admin.ListGroupOffsetsAsync("connect-sink"),
            offsets => offsets.Values.Sum(committed => committed.Offset) >= DistantBroker.Records);
        AssertRecordsShareRequests(ApiKey.OffsetCommit);

        // The tasks take one record at a time, so the machine's speed decides how many share a request.
        void AssertRecordsShareRequests(ApiKey key) =>
            Assert.InRange(_broker.Link.CountRequests(key), 1, DistantBroker.Records / 2);
    }

    [Fact]
    public async Task The_scheduler_delivers_in_batches()
    {
        var settings = new Dictionary<string, string>
        {
            ["cleanup.policy"] = "compact",
            ["milena.schedule.target"] = "output",
        };
        await _broker.Near.Admin.CreateTopicAsync("later", 1, 1, settings);
        var due = DateTimeOffset.UtcNow;
        await Task.WhenAll(
            DistantBroker.Values.Select(value => _broker.Near.ScheduleAsync("later", value, value, due).AsTask()));
        var topic = await _broker.Near.Admin.DescribeTopicAsync("later");

        await using var scheduler = new PartitionScheduler(
            new SchedulePartition(new TopicPartition("later", 0), topic.Id, "output"),
            options => MilenaClient.Connect(_broker.Link.Address, options),
            new ClientOptions(),
            _folder.FullName,
            findObstacle: () => null);

        Assert.Distinct(await _broker.ReadAsync("output"));
        _broker.AssertBatched(ApiKey.Produce, ApiKey.EndTxn, ApiKey.Fetch);
    }

    [Fact]
    public async Task A_mirror_fetches_many_batches_at_once()
    {
        await _broker.FillInputAsync();
        await using var copy = await MilenaTestBroker.StartAsync();
        var settings = new Dictionary<string, string>
        {
            ["bootstrap.servers"] = _broker.Link.Address,
            ["topics"] = "input",
        };
        await copy.Client.Admin.StartMirrorAsync("distant", settings);

        await copy.WhenCopiedAsync("input", DistantBroker.Records);
        _broker.AssertBatched(ApiKey.Fetch);
    }

    [Fact]
    public async Task A_follower_fetches_many_batches_at_once()
    {
        await _broker.FillInputAsync();
        await _broker.Cluster.StartAsync(2);
        await _broker.Cluster[1].WhenBrokersAreAsync([1, 2]);
        await _broker.Near.Admin.ReassignPartitionAsync(new TopicPartition("input", 0), [1, 2]);

        await Wait.WhenAsync(
            _broker.Cluster.NextChange,
            () => _broker.Near.Admin.DescribeTopicAsync("input"),
            topic => topic.Partitions[0].InSyncReplicas.Count == 2);
        _broker.AssertBatched(ApiKey.Fetch);
    }

    private NodeCommands StartService(NodeProcess node, string role, params string[] arguments)
    {
        var commands = new NodeCommands(node);
        commands.AddServices();
        node.StartCommand(
            [
                node.Executable, "start", "--roles", role, "--data", node.Data, "--bootstrap-server",
                _broker.Link.Address, .. arguments,
            ]);
        return commands;
    }
}
