using Microsoft.Extensions.Time.Testing;
using Milena.Broker.Fetching;
using Milena.Model;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Quotas;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Tests fetch sizes under a consumer quota, and the disk reads of waiting fetches. Uses a fake clock.
/// </summary>
public sealed class FetchSizingTests
{
    private const short Version = 12;
    private const int Partitions = 8;
    private const int BytesPerSecond = 10_000;

    private readonly FakeTimeProvider _time = new();

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(8, 100)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task A_consumer_gets_its_quota_and_no_more_whether_it_pauses_or_reconnects(int seed)
    {
        const int Seconds = 60;
        var random = new Random(seed);
        int[] valueSizes = [500, 6000, 30_000, 150_000];
        var batch = Batches.Plain(valueBytes: valueSizes[seed % valueSizes.Length]);
        await using var cluster = await StartAsync();
        for (var index = 0; index < 1_500_000 / batch.Length; index++)
        {
            await cluster.AppendAsync(new TopicPartition(TestCluster.Topic, index % Partitions), [.. batch]);
        }

        cluster.Controller.SetQuota(QuotaKeys.ConsumerByteRate, BytesPerSecond);
        var dispatcher = CreateDispatcher(cluster);
        var request = CreateFetch(minBytes: 1, isolationLevel: (sbyte)random.Next(2));
        request.SessionEpoch = random.Next(-1, 1);
        var delivered = 0;
        var responsesWithRecords = 0;
        for (var nowMs = 0; nowMs < Seconds * 1000;)
        {
            using var response = await FetchAsync<FetchResponse>(dispatcher, ApiKey.Fetch, request);
            var batches = AdvanceOffsets(request, response, batch.Length);
            Assert.True(batches > 0 || response.ThrottleTimeMs > 0, "An empty response must name a pause.");
            delivered += batches * batch.Length;
            responsesWithRecords += Math.Sign(batches);
            Assert.InRange(delivered, 0, (BytesPerSecond * (11 + (nowMs / 1000.0))) + batch.Length);

            var pauseMs = random.Next(2) == 0 ? response.ThrottleTimeMs : random.Next(response.ThrottleTimeMs);
            _time.Advance(TimeSpan.FromMilliseconds(pauseMs));
            nowMs += pauseMs;
        }

        Assert.InRange(delivered, BytesPerSecond * (Seconds + 9), int.MaxValue);
        Assert.InRange(responsesWithRecords, 1, 2 * Seconds);
    }

    [Fact]
    public async Task A_compressed_fetch_holds_at_most_one_burst()
    {
        await using var cluster = await StartAsync();
        for (var partition = 0; partition < Partitions; partition++)
        {
            await cluster.AppendAsync(
                new TopicPartition(TestCluster.Topic, partition), Batches.Plain(valueBytes: 45_000));
        }

        cluster.Controller.SetQuota(QuotaKeys.ConsumerByteRate, BytesPerSecond);
        var fetch = MessageBuffer.Encode(CreateFetch(minBytes: 1_000_000, isolationLevel: 0), Version);
        var request = new FetchCompressedRequest { FetchVersion = Version, Fetch = fetch };
        var response =
            await FetchAsync<FetchCompressedResponse>(CreateDispatcher(cluster), ApiKey.FetchCompressed, request);
        Assert.InRange(response.RecordBytes, 9 * BytesPerSecond, 10 * BytesPerSecond);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_waiting_fetch_does_not_reread_its_records_on_every_append(sbyte isolationLevel)
    {
        const int Appends = 400;
        var batch = Batches.Plain(valueBytes: 1000);
        await using var cluster = await StartAsync();
        var reads = 0;
        cluster.DiskOf(1).Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Read && path.EndsWith(".log", StringComparison.Ordinal))
            {
                Interlocked.Increment(ref reads);
            }
        };

        var fetch = FetchAsync<FetchResponse>(
            CreateDispatcher(cluster), ApiKey.Fetch, CreateFetch(Appends * batch.Length, isolationLevel));
        for (var index = 0; index < Appends; index++)
        {
            await cluster.AppendAsync(new TopicPartition(TestCluster.Topic, index % Partitions), [.. batch]);
        }

        using var response = await fetch;
        Assert.Equal(
            Appends * batch.Length, response.Responses[0].Partitions.Sum(partition => partition.Records.Length));
        // Checking the available bytes may read the headers of new batches, but must not read any header twice.
        Assert.InRange(reads, 1, Appends + (10 * Partitions));
    }

    /// <returns>The number of whole batches in the response. Each has one record.</returns>
    private static int AdvanceOffsets(FetchRequest request, FetchResponse response, int batchBytes)
    {
        if (response.SessionId != 0)
        {
            request.SessionId = response.SessionId;
            request.SessionEpoch++;
        }

        var total = 0;
        foreach (var partition in response.Responses.SelectMany(topic => topic.Partitions))
        {
            var batches = partition.Records.Length / batchBytes;
            request.Topics[0].Partitions[partition.PartitionIndex].FetchOffset += batches;
            total += batches;
        }

        return total;
    }

    private static FetchRequest CreateFetch(int minBytes, sbyte isolationLevel)
    {
        var partitions = Enumerable.Range(0, Partitions)
            .Select(index => new FetchRequest.FetchPartition { Partition = index, PartitionMaxBytes = 1 << 20 });
        return new FetchRequest
        {
            MaxWaitMs = 500,
            MinBytes = minBytes,
            MaxBytes = 50 << 20,
            IsolationLevel = isolationLevel,
            Topics = [new() { Topic = TestCluster.Topic, Partitions = [.. partitions] }],
        };
    }

    /// <summary>Uses a new connection each time.</summary>
    private static async Task<T> FetchAsync<T>(RequestDispatcher dispatcher, ApiKey key, IRequestMessage request) =>
        (T)(await dispatcher.DispatchAsync(
            TestNode.CreateRequestContext(key, key == ApiKey.Fetch ? Version : null), request)
            .AsTask()
            .InTime())!;

    private static RequestDispatcher CreateDispatcher(TestCluster cluster)
    {
        var broker = cluster.Nodes[1].Context;
        var fetches = new FetchHandler(broker, FetchSessions.Of(broker, TimeSpan.Zero));
        return new RequestDispatcher(
            [fetches, new FetchCompressedHandler(fetches)],
            AllowAllAuthorizer.Instance,
            new RequestQuotas(broker.Quotas));
    }

    private async Task<TestCluster> StartAsync()
    {
        // With an acceptable loss, so that the journal's reads do not count.
        var cluster = new TestCluster(settings:
            [("min.insync.replicas", "1"), ("log.segment.bytes", "10000000"), ("milena.acceptable.loss.ms", "60000")]);
        cluster.Clocks[1] = _time;
        var node = cluster.StartNode(1);
        cluster.Controller.CreateTopic(TestCluster.Topic, Partitions, [1]);
        await cluster.WhenAsync(
            "the broker leads all partitions",
            () => Enumerable.Range(0, Partitions)
                .All(index => node.Find(new(TestCluster.Topic, index)) is { Leadership.IsLeader: true }));
        return cluster;
    }
}
