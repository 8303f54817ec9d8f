using System.Net;
using System.Net.Sockets;
using Milena.Bench;
using Milena.Bench.Raw;
using Milena.Support;

namespace Milena.Faults.Tests.Bench;

[Trait("Set", "Full")]
public sealed class RawLoadTests : IClassFixture<RunningNode>
{
    private static readonly ProduceShape SingleRecords = new(Connections: 1, InFlight: 1, Records: 1, ValueBytes: 100);

    private readonly NodeProcess _node;

    public RawLoadTests(RunningNode running)
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "The load uses epoll");
        _node = running.Node;
    }

    [SkippableTheory]
    [InlineData(1, 1, 1, 100)]
    [InlineData(64, 5, 1, 100)]
    [InlineData(2, 40, 500, 1000)] // Exceeds the socket's send buffer.
    public void The_request_count_matches_the_high_watermarks_of_the_broker(
        int connections, int inFlight, int records, int valueBytes)
    {
        var partitions = CreatePartitions(2);
        var topic = new LoadTopic(partitions, Wait.Token());

        var result = topic.Produce(
            new ProduceShape(connections, inFlight, records, valueBytes), load => load.RunFor(TimeSpan.Zero));

        Assert.True(result.Requests >= RawLoad.MinRequests);
        Assert.Equal(result.Requests * records, partitions.Sum(partition => partition.ReadState().HighWatermark));
    }

    [SkippableFact]
    public void Fetches_count_whole_batches_and_wrap_around_at_the_log_end()
    {
        var partitions = CreatePartitions(1);
        var topic = new LoadTopic(partitions, Wait.Token());
        topic.Produce(
            SingleRecords with { Records = 100 }, load => load.RunAtRate(requests: 6, requestsPerSecond: 1000));
        var batchBytes = partitions[0].ReadState().Records.Length;

        var result = topic.Fetch(maxBytes: batchBytes * 5 / 2, TimeSpan.Zero);

        Assert.Equal(RawLoad.MinRequests * 2L * batchBytes, result.Bytes);
    }

    [SkippableFact]
    public void Offsets_that_differ_from_the_count_are_an_error()
    {
        var partitions = CreatePartitions(1);
        new LoadTopic(partitions, Wait.Token())
            .Produce(SingleRecords, load => load.RunAtRate(requests: 1, requestsPerSecond: 1));

        var error = Assert.Throws<BenchException>(new LoadTopic(partitions, Wait.Token()).VerifyOffsets);

        Assert.Contains("has 1 records, but 0 were acknowledged", error.Message);
    }

    [SkippableFact]
    public void A_rejected_request_is_an_error()
    {
        var topic = new LoadTopic([CreatePartitions(1)[0] with { Partition = 1 }], Wait.Token());

        var error = Assert.Throws<BenchException>(
            () => topic.Produce(SingleRecords, load => load.RunFor(TimeSpan.Zero)));

        Assert.Contains("UnknownTopicOrPartition", error.Message);
    }

    [SkippableFact]
    public void A_fetch_without_records_is_an_error()
    {
        var topic = new LoadTopic(CreatePartitions(1), Wait.Token());

        Assert.Contains(
            "no batch", Assert.Throws<BenchException>(() => topic.Fetch(maxBytes: 1000, TimeSpan.Zero)).Message);
    }

    [SkippableFact]
    public void A_closed_connection_is_an_error()
    {
        using var server = new TcpListener(IPAddress.Loopback, 0);
        using var load = ConnectLoad(server, Wait.Timeout);
        server.AcceptSocket().Dispose();

        Assert.Throws<IOException>(() => load.RunFor(TimeSpan.Zero));
    }

    [SkippableFact]
    public void A_response_that_is_missing_at_the_end_is_an_error()
    {
        using var server = new TcpListener(IPAddress.Loopback, 0);
        using var load = ConnectLoad(server, timeout: TimeSpan.Zero);

        Assert.Throws<TimeoutException>(() => load.RunUntil(() => true));
    }

    private static RawLoad ConnectLoad(TcpListener server, TimeSpan timeout)
    {
        server.Start();
        var target = new LoadTarget(((IPEndPoint)server.LocalEndpoint).Port, "orders", Partition: 0);
        return new RawLoad([new RepeatedProduce(target, records: 1, valueBytes: 1)], maxInFlight: 1, Wait.Token())
        {
            Timeout = timeout,
        };
    }

    private LoadTarget[] CreatePartitions(int count)
    {
        var topic = $"raw-{Guid.NewGuid():N}";
        using var client = new WireClient(_node.Host, _node.Port);
        client.CreateTopic(topic, count);
        return [.. Enumerable.Range(0, count).Select(partition => new LoadTarget(_node.Port, topic, partition))];
    }
}
