using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Milena.Wire;

namespace Milena.Client.Tests.Administration;

[Collection(MilenaServer.Collection)]
public sealed class OlderApiVersionOnMilenaTests(MilenaServer server) : OlderApiVersionTests(server);

[Collection(KafkaServer.Collection)]
[Trait("Set", "Full")]
public sealed class OlderApiVersionOnKafkaTests(KafkaServer server) : OlderApiVersionTests(server);

/// <summary>Talks to a current broker in the API versions that older brokers support.</summary>
public abstract class OlderApiVersionTests(IAdminServer server) : AdministrationTest(server)
{
    /// <summary>The API versions of Kafka 2.4, the oldest release that this client can connect to.</summary>
    private static readonly Dictionary<ApiKey, short> OldestVersions = new()
    {
        [ApiKey.ListOffsets] = 5,
        [ApiKey.Metadata] = 9,
        [ApiKey.OffsetCommit] = 8,
        [ApiKey.OffsetFetch] = 6,
        [ApiKey.FindCoordinator] = 3,
        [ApiKey.LeaveGroup] = 4,
        [ApiKey.DescribeGroups] = 5,
        [ApiKey.ListGroups] = 3,
        [ApiKey.ApiVersions] = 3,
        [ApiKey.CreateTopics] = 5,
        [ApiKey.DeleteTopics] = 4,
        [ApiKey.DeleteRecords] = 1,
        [ApiKey.DescribeConfigs] = 2,
        [ApiKey.AlterReplicaLogDirs] = 1,
        [ApiKey.DescribeLogDirs] = 1,
        [ApiKey.CreatePartitions] = 1,
        [ApiKey.DeleteGroups] = 2,
        [ApiKey.ElectLeaders] = 2,
        [ApiKey.IncrementalAlterConfigs] = 1,
        [ApiKey.AlterPartitionReassignments] = 0,
        [ApiKey.ListPartitionReassignments] = 0,
        [ApiKey.OffsetDelete] = 0,
    };

    /// <param name="age">How many versions below the newest to use. <c>int.MaxValue</c> imitates Kafka 2.4.</param>
    [SkippableTheory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(int.MaxValue)]
    public async Task Each_admin_call_works_with_older_API_versions(int age)
    {
        await using var cluster = new ClusterLink(
            new OlderTransport(age), [new BrokerView(-1, "127.0.0.1", Server.Port)], new ClientOptions());
        var admin = new AdminClient(cluster);
        var topic = $"old-{age}";
        var group = $"old-group-{age}";
        var partition = new TopicPartition($"old-{age}", 0);

        await admin.CreateTopicAsync(topic, partitions: 1, replicationFactor: 1);
        await admin.CreatePartitionsAsync(topic, total: 2);
        await Server.WhenAsync(
            async () =>
                (await admin.DescribeTopicAsync(topic, includeAuthorizedOperations: true)).Partitions.Count == 2,
            expected: "the topic has two partitions");
        Assert.Contains(await admin.ListTopicsAsync(), listing => listing.Name == topic);
        var broker = Assert.Single((await admin.DescribeClusterAsync(includeAuthorizedOperations: true)).Brokers).Id;
        await admin.AlterConfigAsync(ConfigResource.Topic(topic), "retention.ms", "60000");
        await Server.WhenAsync(
            async () => (await admin.DescribeConfigsAsync([ConfigResource.Topic(topic)], includeDocumentation: true))
                .Values.Single().Value["retention.ms"].Value == "60000",
            expected: "it is set");
        Assert.Equal(0, (await admin.ListOffsetsAsync(topic, OffsetSpec.Latest))[0].Offset);
        Assert.Equal(0, await admin.DeleteRecordsAsync(partition, before: null));
        (await admin.ElectLeadersAsync([partition])).ThrowIfFailed();
        await admin.ReassignPartitionAsync(partition, [broker]);
        Assert.Empty(await admin.ListReassignmentsAsync([partition]));
        var logDirectory = (await admin.DescribeLogDirectoriesAsync(partitions: [partition]))[broker].Single(
            directory => directory.Replicas.Count > 0);
        await admin.MoveReplicaAsync(new Replica(partition, broker), logDirectory.Path);

        (await admin.AlterGroupOffsetsAsync(group, new Dictionary<TopicPartition, long> { [partition] = 5 }))
            .ThrowIfFailed();
        Assert.Equal(5, (await admin.ListGroupOffsetsAsync(group))[partition].Offset);
        Assert.Contains(await admin.ListGroupsAsync(), listing => listing.Id == group);
        Assert.Equal("Empty", (await admin.DescribeGroupAsync(group, includeAuthorizedOperations: true)).State);
        Assert.Equal(
            ErrorCode.UnknownMemberId, (await admin.RemoveMembersAsync(group, ["nobody"])).Errors["nobody"].Code);
        (await admin.DeleteGroupOffsetsAsync(group, [partition])).ThrowIfFailed();
        Assert.NotEmpty((await admin.DescribeFeaturesAsync()).Supported);
        await admin.DeleteTopicAsync(topic);
    }

    [SkippableFact]
    public async Task The_error_names_KIP_848_if_the_cluster_lacks_the_consumer_group_protocol()
    {
        await using var client = MilenaClient.Connect(
            new OlderTransport(age: 0, absent: ApiKey.ConsumerGroupHeartbeat), Address);
        await client.Admin.CreateTopicAsync("old-and-new", partitions: 1, replicationFactor: 1);
        await using var consumer = client.CreateConsumer<string, int>(
            ["old-and-new"], "olds", new ConsumerOptions { GroupProtocol = GroupProtocol.Consumer });
        var failure = await Assert.ThrowsAsync<NotSupportedException>(async () => await consumer.NextAsync());
        Assert.Contains("KIP-848", failure.Message, StringComparison.Ordinal);
    }

    /// <param name="absent">An API that the simulated broker does not support in any version.</param>
    private sealed class OlderTransport(int age, ApiKey? absent = null) : ITransport
    {
        public bool RespondsInOrder => true;

        public Task<IBrokerConnection> ConnectAsync(
            string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
            Task.FromResult<IBrokerConnection>(new OlderConnection(age, absent, new WireClient(host, port)));

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }

    private sealed class OlderConnection : IBrokerConnection
    {
        private readonly int _age;
        private readonly ApiKey? _absent;
        private readonly WireClient _client;
        private readonly BrokerVersions _versions;

        public OlderConnection(int age, ApiKey? absent, WireClient client)
        {
            _age = age;
            _absent = absent;
            _client = client;
            var request = new ApiVersionsRequest { ClientSoftwareName = "milena", ClientSoftwareVersion = "0" };
            _versions = new BrokerVersions(((ApiVersionsResponse)client.Ask(ApiKey.ApiVersions, 3, request)!).ApiKeys);
        }

        public bool IsClosed => false;

        public short VersionOf(ApiKey key)
        {
            var isTooNew = _age == int.MaxValue && !OldestVersions.ContainsKey(key);
            if (!_versions.TryFind(key, out var newest) || key == _absent || isTooNew)
            {
                throw new NotSupportedException($"{key} is not served.");
            }

            return (short)Math.Max(OldestVersions.GetValueOrDefault(key), newest - (long)_age);
        }

        public Task<Answer<T>> AskAsync<T>(
            ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
            where T : IResponseMessage
        {
            lock (_client)
            {
                return Task.FromResult(new Answer<T>((T)_client.Ask(key, VersionOf(key), request)!));
            }
        }

        public Task TellAsync(ApiKey key, IRequestMessage request, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public ValueTask DisposeAsync()
        {
            _client.Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
