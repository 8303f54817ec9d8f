using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>
/// Compares the effects of quotas and fetch settings on Kafka and Milena: bytes sent and read, request counts, and
/// throttle times.
/// </summary>
[Trait("Set", "Full")]
public sealed class EffectTests(EffectTests.LongWindows peers, ITestOutputHelper output)
    : IClassFixture<EffectTests.LongWindows>
{
    private const sbyte GroupResource = 32;

    /// <summary>With the quota windows of <see cref="LongWindows"/>, this rate allows a burst of 1 MB.</summary>
    private const int BytesPerSecond = 1000;

    /// <summary>
    /// Uses long quota windows, so that machine speed hardly affects the results. Disables the scrubber, whose reads
    /// would distort the measurements.
    /// </summary>
    public sealed class LongWindows()
        : Peers(
        [
            "quota.window.size.seconds=100",
            "controller.quota.window.size.seconds=1000",
            "milena.scrub.bytes-per-second=0",
        ]);

    [SkippableTheory]
    [InlineData(1, 0)]
    [InlineData(5_000_000, 1)]
    public void A_consumer_that_ignores_its_throttle_time_gets_one_burst(int minBytes, sbyte isolationLevel) =>
        AssertClose(0.35, broker =>
        {
            var name = $"consumer-{minBytes}";
            var batch = Batches.Plain(valueBytes: 90_000);
            broker.Append(name, partitions: 20, batch, count: 20);
            broker.SetQuota(name, "consumer_byte_rate", BytesPerSecond);
            var request = CreateFetch(name, partitions: 20, minBytes, isolationLevel);
            var responses = Enumerable.Range(0, 10)
                .Select(_ => broker.SendAs<FetchResponse>(name, ApiKey.Fetch, 12, request))
                .ToList();
            Assert.Contains(responses, response => response.ThrottleTimeMs > 0 && CountBytes(response) == 0);
            return responses.Sum(CountBytes);
        });

    [SkippableFact]
    public void A_large_produce_request_gets_the_same_throttle_time_as_in_Kafka() => AssertClose(0.01, broker =>
    {
        const string Name = "large-producer";
        broker.Admin.EnsureTopic(Name);
        broker.SetQuota(Name, "producer_byte_rate", 100);
        var request = ObservedBroker.CreateProduce(Name, 0, Batches.Plain(valueBytes: 900_000));
        return broker.SendAs<ProduceResponse>(Name, ApiKey.Produce, 12, request).ThrottleTimeMs;
    });

    [SkippableFact]
    public void A_producer_of_small_records_is_throttled_after_as_many_requests_as_in_Kafka() =>
        AssertClose(0.2, broker =>
        {
            const string Name = "small-producer";
            broker.Admin.EnsureTopic(Name);
            broker.SetQuota(Name, "producer_byte_rate", 10);
            using var client = broker.Connect(Name);
            var request = ObservedBroker.CreateProduce(Name, 0, Batches.Plain());
            return CountWhile(() => client.Ask(ApiKey.Produce, 12, request) is ProduceResponse { ThrottleTimeMs: 0 });
        });

    [SkippableFact]
    public void The_throttle_time_of_the_request_quota_is_capped_at_one_window() => AssertClose(0, broker =>
    {
        broker.SetQuota("busy", "request_percentage", 1e-9);
        return broker.SendAs<MetadataResponse>("busy", ApiKey.Metadata, 12, new MetadataRequest()).ThrottleTimeMs;
    });

    [SkippableTheory]
    [InlineData(5, ErrorCode.None)]
    [InlineData(7, ErrorCode.ThrottlingQuotaExceeded)]
    public void Only_partitions_that_are_created_count_as_mutations(short version, ErrorCode beyondQuota) =>
        AssertClose(0.05, broker =>
        {
            var name = $"creator-{version}";
            broker.SetQuota(name, "controller_mutation_rate", 0.0002);
            Create("invalid", replicas: 5, ErrorCode.InvalidReplicationFactor);
            Create("first", replicas: 1, ErrorCode.None);
            Create("first", replicas: 1, ErrorCode.TopicAlreadyExists);
            Create("second", replicas: 1, ErrorCode.None);
            return Create("third", replicas: 1, beyondQuota);

            int Create(string suffix, short replicas, ErrorCode expected)
            {
                var response = broker.SendAs<CreateTopicsResponse>(
                    name, ApiKey.CreateTopics, version, new CreateTopicsRequest
                    {
                        TimeoutMs = 60_000,
                        Topics = [new() { Name = $"{name}-{suffix}", NumPartitions = 2, ReplicationFactor = replicas }],
                    });
                Assert.Equal(expected, response.Topics[0].ErrorCode);
                return response.ThrottleTimeMs;
            }
        });

    [SkippableFact]
    public void The_connection_rate_quota_admits_as_many_connections_as_in_Kafka() => AssertClose(0.3, broker =>
    {
        Skip.IfNot(TestProfile.IsNightly, "it opens thousands of connections; PROFILE=nightly has it");
        broker.SetQuota("127.0.0.1", "connection_creation_rate", 1, entityType: "ip");
        try
        {
            var request = new MetadataRequest { Topics = [] };
            return CountWhile(
                () => broker.SendAs<MetadataResponse?>("connecting", ApiKey.Metadata, 12, request) is not null);
        }
        finally
        {
            broker.SetQuota("127.0.0.1", "connection_creation_rate", null, entityType: "ip");
        }
    });

    [SkippableTheory]
    [InlineData(1, 0)]
    [InlineData(10, 1)]
    public void A_fetch_that_waits_for_its_minimum_takes_one_request_and_few_reads(
        int partitions, sbyte isolationLevel) => AssertReads(broker =>
    {
        const int Appends = 200;
        var name = $"waiting-{partitions}";
        var batch = Batches.Plain(valueBytes: 5000);
        broker.Append(name, partitions, batch, count: 1);
        var request = CreateFetch(name, partitions, minBytes: Appends * batch.Length, isolationLevel);
        var before = broker.BytesRead;
        var appending = Task.Run(() => broker.Append(name, partitions, batch, Appends - 1));
        var response = broker.SendAs<FetchResponse>(name, ApiKey.Fetch, 12, request);
        Join(appending);
        Assert.Equal(request.MinBytes, CountBytes(response));
        return broker.BytesRead - before;
    });

    [SkippableFact]
    public void A_share_fetch_reads_little_more_than_it_acquires() => AssertReads(broker =>
    {
        const string Name = "share-reads";
        using var client = broker.Connect(Name);
        var request = StartSharing(broker, client, Name);
        var before = broker.BytesRead;
        for (var fetches = 0; fetches < 20; fetches++)
        {
            var acquired = FetchShare(client, request).SelectMany(partition => partition.AcquiredRecords);
            Assert.Equal(request.MaxRecords, acquired.Sum(range => range.LastOffset - range.FirstOffset + 1));
        }

        return broker.BytesRead - before;
    });

    [SkippableFact]
    public void A_share_fetch_returns_no_more_than_the_quota_burst()
    {
        var (kafka, milena) = Observe(broker =>
        {
            const string Name = "share-quota";
            using var client = broker.Connect(Name);
            var request = StartSharing(broker, client, Name);
            broker.SetQuota(Name, "consumer_byte_rate", BytesPerSecond);
            request.MaxRecords = 500;
            return FetchShare(client, request).Sum(partition => partition.Records.Length);
        });
        // Kafka sends no records if they would exceed the quota. Milena sends those that fit.
        Assert.InRange(kafka, 0, 1_000_000);
        Assert.InRange(milena, 1, 1_000_000);
    }

    /// <summary>Fills a topic with 5 MB, joins a share group, and fetches until the first records come.</summary>
    /// <returns>The session's next request.</returns>
    private static ShareFetchRequest StartSharing(ObservedBroker broker, WireClient client, string name)
    {
        const string Member = "AAAAAAAAAAAAAAAAAAAAAQ";
        broker.Append(name, partitions: 1, Batches.Plain(records: 10, valueBytes: 10_000), count: 50);
        broker.Configure(GroupResource, name, "share.auto.offset.reset", "earliest");
        Scenarios.AwaitGroupCoordinators(broker.Admin);
        var heartbeat = new ShareGroupHeartbeatRequest
        {
            GroupId = name,
            MemberId = Member,
            SubscribedTopicNames = [name],
        };
        Session.Await("an assignment", () =>
        {
            var response = broker.Admin.Prepare<ShareGroupHeartbeatResponse>(ApiKey.ShareGroupHeartbeat, 1, heartbeat);
            heartbeat.MemberEpoch = response.MemberEpoch;
            return response.Assignment is { TopicPartitions.Count: > 0 };
        });
        var request = new ShareFetchRequest
        {
            GroupId = name,
            MemberId = Member,
            MaxWaitMs = 20_000,
            MinBytes = 1,
            MaxBytes = 50 << 20,
            MaxRecords = 10,
            BatchSize = 10,
            Topics = [new() { TopicId = broker.Admin.EnsureTopic(name), Partitions = [new() { PartitionIndex = 0 }] }],
        };
        Session.Await(
            "the first records",
            () => FetchShare(client, request).Exists(partition => partition.AcquiredRecords.Count > 0));
        return request;
    }

    private static List<ShareFetchResponse.PartitionData> FetchShare(WireClient client, ShareFetchRequest request)
    {
        var response = (ShareFetchResponse)client.Ask(ApiKey.ShareFetch, 1, request)!;
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        request.ShareSessionEpoch++;
        return [.. response.Responses.SelectMany(topic => topic.Partitions)];
    }

    private static FetchRequest CreateFetch(string topic, int partitions, int minBytes, sbyte isolationLevel)
    {
        var wanted = Enumerable.Range(0, partitions)
            .Select(index => new FetchRequest.FetchPartition { Partition = index, PartitionMaxBytes = 1 << 20 });
        return new FetchRequest
        {
            MaxWaitMs = 600_000,
            MinBytes = minBytes,
            MaxBytes = 50 << 20,
            IsolationLevel = isolationLevel,
            Topics = [new() { Topic = topic, Partitions = [.. wanted] }],
        };
    }

    private static int CountBytes(FetchResponse response) =>
        response.Responses.SelectMany(topic => topic.Partitions).Sum(partition => partition.Records.Length);

    private static int CountWhile(Func<bool> succeeds) => Enumerable.Range(0, 2000).TakeWhile(_ => succeeds()).Count();

    private static void Join(Task task) => task.InTime().GetAwaiter().GetResult();

    /// <summary>Asserts that Milena's result is within a relative tolerance of Kafka's.</summary>
    private void AssertClose(double tolerance, Func<ObservedBroker, long> experiment)
    {
        var (kafka, milena) = Observe(experiment);
        Assert.True(kafka > 0, "The experiment has no effect on Kafka.");
        Assert.InRange(milena, kafka * (1 - tolerance), kafka * (1 + tolerance));
    }

    /// <summary>
    /// Allows Milena eight times Kafka's bytes read. Milena reads records twice, to verify and to send them, and the
    /// rest of the margin covers background work in both brokers.
    /// </summary>
    private void AssertReads(Func<ObservedBroker, long> experiment)
    {
        Skip.IfNot(File.Exists("/proc/self/io"), "the system does not count the bytes that a process reads");
        var (kafka, milena) = Observe(experiment);
        Assert.InRange(milena, 0, 8 * kafka);
    }

    private (long Kafka, long Milena) Observe(Func<ObservedBroker, long> experiment)
    {
        var effects = peers.Observe(experiment);
        output.WriteLine($"Kafka: {effects.Kafka}, Milena: {effects.Milena}");
        return effects;
    }
}
