using Confluent.Kafka;
using Milena.Connectors.Tests.Http;
using Milena.Connectors.Tests.S3;
using Milena.Host.Configuration;
using Milena.Model;
using Milena.Node;
using Milena.Protocol;
using Milena.Support;
using Milena.Testing;

namespace Milena.Client.Tests.TestBrokers;

/// <summary>Tiered storage as clients see it: only the newest records are on the brokers' disks.</summary>
[Trait("Set", "Full")]
public sealed class TieredStorageTests(ObjectServer server) : IClassFixture<ObjectServer>
{
    private const string Topic = "orders";
    private const int Records = 50;
    private const int DeletedRecords = 20;

    // The special ListOffsets timestamp that asks for the first offset on the local disk.
    private const long EarliestLocal = -4;

    [Fact]
    public async Task Tiered_records_stay_readable_across_a_leader_restart_and_paused_copying_until_deleted()
    {
        var store = Directory.CreateTempSubdirectory("milena-tier-");
        try
        {
            await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions
            {
                Nodes = 2,
                Settings = new Dictionary<string, string>(StableCluster.Settings)
                {
                    ["remote.log.storage.system.enable"] = "true",
                    ["milena.tier.url"] = new Uri(store.FullName).AbsoluteUri,
                    ["remote.log.manager.task.interval.ms"] = "50",
                    ["log.retention.check.interval.ms"] = "50",
                },
                Topics =
                [
                    new TestTopic(Topic)
                    {
                        Settings = new Dictionary<string, string>
                        {
                            ["remote.storage.enable"] = "true",
                            ["local.retention.ms"] = "3600000",
                        }
                    }
                ],
            });
            for (var i = 0; i < Records; i++)
            {
                await broker.Client.SendAsync(Topic, "key", i);
            }

            Assert.Equal(Enumerable.Range(0, Records), await ConsumeAsync(broker));
            broker.Clock.Advance(TimeSpan.FromHours(2));
            await Wait.UntilAsync(
                () => GetLocalStartOffset(broker).Offset == Records,
                expected: "no record is left on the leader's disk");
            Assert.Equal(Enumerable.Range(0, Records), await ConsumeAsync(broker));

            // Query and delete remote records, then restart the leader.
            var leader = GetLocalStartOffset(broker).Node;
            Assert.Equal((leader, 0), ListOffsetAtLeader(broker, timestamp: 0));
            Assert.False(FetchWithLargeMinBytes(broker, leader).IsEmpty);
            await DeleteRecordsAsync(broker, DeletedRecords);
            Assert.Equal((leader, DeletedRecords), ListOffsetAtLeader(broker, timestamp: 0));
            await broker.KillAsync(leader);
            await broker.RestartAsync(leader);
            Assert.Equal(
                Enumerable.Range(DeletedRecords, Records - DeletedRecords),
                await ConsumeAsync(broker, Records - DeletedRecords));

            // Pause and resume copying. Pausing requires local.retention.ms = -2, which means "as retention.ms".
            using var admin = new AdminClientBuilder(
                new AdminClientConfig { BootstrapServers = broker.BootstrapServers }).Build();
            var rejected = await Assert.ThrowsAsync<Confluent.Kafka.Admin.IncrementalAlterConfigsException>(
                () => SetCopyingAsync(admin, false, "1"));
            Assert.Contains("must be -2", rejected.Results[0].Error.Reason, StringComparison.Ordinal);
            await SetCopyingAsync(admin, false, "-2");
            await broker.WaitForMetadataAsync(Wait.Token());
            await broker.Client.SendAsync(Topic, "key", Records);
            await SetCopyingAsync(admin, true, "3600000");
            broker.Clock.Advance(TimeSpan.FromHours(2));
            await Wait.UntilAsync(
                () => GetLocalStartOffset(broker).Offset == Records + 1,
                expected: "the record that came meanwhile has left the leader's disk");
            Assert.Equal(
                Enumerable.Range(DeletedRecords, Records + 1 - DeletedRecords),
                await ConsumeAsync(broker, Records + 1 - DeletedRecords));

            await admin.DeleteTopicsAsync([Topic]);
            await Wait.UntilAsync(() => store.GetFileSystemInfos().Length == 0, expected: "the store is empty");
        }
        finally
        {
            store.Delete(recursive: true);
        }
    }

    [SkippableFact]
    public async Task A_bucket_outage_blocks_no_client_and_the_bucket_later_catches_up_and_restores_a_lost_disk()
    {
        using var bucket = await server.CreateBucketAsync();
        var lines = new Recorded<string>();
        await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions
        {
            Settings = new Dictionary<string, string>
            {
                ["remote.log.storage.system.enable"] = "true",
                ["milena.tier.url"] = $"s3://{bucket.Name}/clusters/one",
                ["milena.tier.store.url"] = bucket.Url,
                ["milena.tier.aws.access.key.id"] = ObjectServer.Key,
                ["milena.tier.aws.secret.access.key"] = ObjectServer.Key,
                ["remote.log.manager.task.interval.ms"] = "50",
                ["log.retention.check.interval.ms"] = "50",
            },
            Topics =
            [
                new TestTopic(Topic)
                {
                    Settings = new Dictionary<string, string>
                    {
                        ["remote.storage.enable"] = "true",
                        ["local.retention.ms"] = "3600000",
                    }
                }
            ],
            Log = lines.Add,
        });
        await broker.Client.SendAsync(Topic, "key", 0);
        await ConsumeAsync(broker, 1);

        // While the store is down, records stay on the local disk and the outage is logged once.
        server.Kill();
        broker.Clock.Advance(TimeSpan.FromHours(2));
        await lines.FirstAsync(line => line.Contains("tiered storage cannot", StringComparison.Ordinal));
        for (var i = 1; i < Records; i++)
        {
            await broker.Client.SendAsync(Topic, "key", i);
        }

        Assert.Equal(Enumerable.Range(0, Records), await ConsumeAsync(broker));
        Assert.Equal(0, GetLocalStartOffset(broker).Offset);
        Assert.Single(lines, line => line.Contains("tiered storage", StringComparison.Ordinal));

        server.StartAgain();
        broker.Clock.Advance(TimeSpan.FromHours(2));
        await Wait.UntilAsync(
            () => GetLocalStartOffset(broker).Offset == Records, expected: "no record is left on the disk");
        Assert.Equal(Enumerable.Range(0, Records), await ConsumeAsync(broker));
        Assert.All(await bucket.KeysAsync(), key => Assert.StartsWith("clusters/one/", key, StringComparison.Ordinal));

        await DeleteRecordsAsync(broker, DeletedRecords);

        // Simulate a replaced disk.
        var folder = GetLogDirectory(broker);
        await broker.KillAsync();
        Directory.Delete(Path.Combine(folder, $"{Topic}-0"), recursive: true);
        await broker.RestartAsync();
        await broker.Client.SendAsync(Topic, "key", Records);
        Assert.Equal(
            Enumerable.Range(DeletedRecords, Records + 1 - DeletedRecords),
            await ConsumeAsync(broker, Records + 1 - DeletedRecords));
    }

    [SkippableFact]
    public async Task Records_are_read_back_from_a_Google_Cloud_Storage_bucket()
    {
        Skip.IfNot(TestProfile.IsNightly, "The contract of the stores is tested without a broker.");
        await using var google = await TestService.StartAsync(new GcsMock().RespondAsync);
        var key = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(key, GcsMock.KeyJson);
            var settings = new Dictionary<string, string>
            {
                ["remote.storage.enable"] = "true",
                ["local.retention.ms"] = "3600000",
            };
            await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions
            {
                Settings = new Dictionary<string, string>
                {
                    ["remote.log.storage.system.enable"] = "true",
                    ["milena.tier.url"] = $"gs://{GcsMock.Bucket}/one",
                    ["milena.tier.store.url"] = $"{google.Address}",
                    ["milena.tier.gcs.credentials.path"] = key,
                    ["remote.log.manager.task.interval.ms"] = "50",
                    ["log.retention.check.interval.ms"] = "50",
                },
                Topics = [new TestTopic(Topic) { Settings = settings }],
            });
            for (var i = 0; i < Records; i++)
            {
                await broker.Client.SendAsync(Topic, "key", i);
            }

            broker.Clock.Advance(TimeSpan.FromHours(2));
            await Wait.UntilAsync(
                () => GetLocalStartOffset(broker).Offset == Records, expected: "no record is left on the disk");
            Assert.Equal(Enumerable.Range(0, Records), await ConsumeAsync(broker));
        }
        finally
        {
            File.Delete(key);
        }
    }

    [Fact]
    public void An_Azure_container_requires_an_account_name()
    {
        var error = Assert.Throws<StartupException>(
            () => NodeConfiguration.Load(
                CommandLine.Parse(NodeModules.All, ["start", "--set", "milena.tier.url=az://container/one"]), []));
        Assert.Contains("milena.tier.azblob.account.name", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("s3://key:secret@bucket/prefix")]
    [InlineData("s3://key:sec/ret@bucket")]
    [InlineData("https://key:secret@bucket")]
    public void Credentials_in_the_store_URL_are_rejected_and_not_shown_in_the_error(string url)
    {
        var error = Assert.Throws<StartupException>(
            () => NodeConfiguration.Load(
                CommandLine.Parse(NodeModules.All, ["start", "--set", $"milena.tier.url={url}"]), []));
        Assert.Contains("milena.tier.aws.secret.access.key", error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("key:sec", error.Message, StringComparison.Ordinal);
    }

    private static async Task DeleteRecordsAsync(MilenaTestBroker broker, int below)
    {
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = broker.BootstrapServers })
            .Build();
        var deleted = await admin.DeleteRecordsAsync(
            [new TopicPartitionOffset(Topic, 0, below)],
            new() { OperationTimeout = Wait.Timeout, RequestTimeout = Wait.Timeout });
        Assert.Equal(below, Assert.Single(deleted).Offset.Value);
    }

    private static Task SetCopyingAsync(IAdminClient admin, bool copies, string localRetentionMs) =>
        admin.IncrementalAlterConfigsAsync(
            new()
            {
                [new() { Type = Confluent.Kafka.Admin.ResourceType.Topic, Name = Topic }] =
                [
                    new() { Name = "remote.log.copy.disable", Value = copies ? "false" : "true" },
                    new() { Name = "local.retention.ms", Value = localRetentionMs },
                ],
            },
            new() { RequestTimeout = Wait.Timeout });

    private static Task<List<int>> ConsumeAsync(MilenaTestBroker broker, int count = Records) => Task.Run(() =>
    {
        using var consumer = new ConsumerBuilder<string, int>(
            new ConsumerConfig
            {
                BootstrapServers = broker.BootstrapServers,
                GroupId = "none",
                AutoOffsetReset = AutoOffsetReset.Error,
                EnableAutoCommit = false,
            }).Build();
        consumer.Assign(new TopicPartitionOffset(Topic, 0, Offset.Beginning));
        var values = new List<int>();
        while (values.Count < count && consumer.Consume(Wait.Timeout) is { } record)
        {
            values.Add(record.Message.Value);
        }

        return values;
    });

    /// <summary>Fetches with a long wait, and a minimum size above what one read of the remote store returns.</summary>
    private static Records FetchWithLargeMinBytes(MilenaTestBroker broker, int node)
    {
        var request = new FetchRequest
        {
            ReplicaId = -1,
            MaxWaitMs = (int)TimeSpan.FromHours(1).TotalMilliseconds,
            MinBytes = 10 << 20,
            MaxBytes = 50 << 20,
            Topics =
            [
                new() { Topic = Topic, Partitions = [new() { CurrentLeaderEpoch = -1, PartitionMaxBytes = 50 << 20 }] },
            ],
        };
        using var client = new WireClient("127.0.0.1", GetPorts(broker)[node - 1]);
        return ((FetchResponse)client.Ask(ApiKey.Fetch, 11, request)!).Responses[0].Partitions[0].Records;
    }

    private static List<int> GetPorts(MilenaTestBroker broker) =>
        [.. broker.BootstrapServers.Split(',').Select(address => int.Parse(address.Split(':')[1]))];

    private static string GetLogDirectory(MilenaTestBroker broker)
    {
        using var client = new WireClient("127.0.0.1", GetPorts(broker)[0]);
        return ((DescribeLogDirsResponse)client.Ask(ApiKey.DescribeLogDirs, 4, new DescribeLogDirsRequest())!)
            .Results.Single()
            .LogDir;
    }

    /// <summary>The leader, and the first offset on its disk; -1 while there is no leader.</summary>
    private static (int Node, long Offset) GetLocalStartOffset(MilenaTestBroker broker) =>
        ListOffsetAtLeader(broker, EarliestLocal);

    private static (int Node, long Offset) ListOffsetAtLeader(MilenaTestBroker broker, long timestamp)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics =
            [
                new()
                {
                    Name = Topic,
                    Partitions = [new() { PartitionIndex = 0, CurrentLeaderEpoch = -1, Timestamp = timestamp }],
                },
            ]
        };
        var ports = GetPorts(broker);
        for (var node = 1; node <= ports.Count; node++)
        {
            using var client = new WireClient("127.0.0.1", ports[node - 1]);
            var response = ((ListOffsetsResponse)client.Ask(ApiKey.ListOffsets, 8, request)!).Topics[0].Partitions[0];
            if (response.ErrorCode == Model.ErrorCode.None)
            {
                return (node, response.Offset);
            }
        }

        return (-1, -1);
    }
}
