using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Security.Quotas;
using Milena.Support;
using Milena.Support.Nodes;
using QuotaEntity = Milena.Client.QuotaEntity;

namespace Milena.MultiNode.Tests.Keys;

/// <summary>The ACLs of a topic and the byte-rate quotas apply to reads and appends by key.</summary>
[Trait("Set", "Full")]
public sealed class KeyAccessTests(KeyAccessTests.OneNode node) : IClassFixture<KeyAccessTests.OneNode>
{
    private InProcessCluster Cluster => node.Cluster;

    [Fact]
    public async Task An_append_requires_Write_and_a_read_requires_Read_seed_1()
    {
        var model = new KeyModel("guarded", seed: 1);
        await using var client = MilenaClient.Connect(Cluster.BootstrapServers);
        await client.Admin.CreateTopicAsync(model.Topic, partitions: 2, configs: model.Settings);

        await AllowOnlyAsync(AclOperation.Write);
        await model.WriteAsync(client);
        await AssertDeniedAsync(() => client.Keys.ReadLatestAsync<string, string>(model.Topic, "key-0"));
        await AssertDeniedAsync(() => client.Keys.ReadPageAsync<string, string>(model.Topic, "key-0", maxRecords: 0));

        await AllowOnlyAsync(AclOperation.Read);
        await AssertDeniedAsync(() => client.Keys.AppendAsync(model.Topic, "key-0", KeyVersion.Any, "denied"));
        await AssertDeniedAsync(
            () => client.Keys.AppendAsync(model.Topic, "key-0", KeyVersion.None, "denied, and no conflict"));
        await model.CheckReadsAsync(client);

        async Task AllowOnlyAsync(AclOperation operation)
        {
            (await client.Admin.DeleteAclsAsync([new AclFilter()])).ThrowIfFailed();
            (await client.Admin.CreateAclsAsync(
                [new AclRule(AclResourceType.Topic, model.Topic, "User:ANONYMOUS", operation)])).ThrowIfFailed();
            await Cluster.WhenMetadataIsAppliedAsync();
        }

        static async Task AssertDeniedAsync(Func<Task> call) =>
            Assert.Equal(ErrorCode.TopicAuthorizationFailed, (await Assert.ThrowsAsync<ClientException>(call)).Code);
    }

    [Theory]
    [InlineData(ErrorCode.TopicAuthorizationFailed, AclOperation.Write)]
    [InlineData(ErrorCode.TopicAuthorizationFailed, AclOperation.AlterConfigs)]
    [InlineData(ErrorCode.None, AclOperation.Write, AclOperation.AlterConfigs)]
    public async Task RestoreRecords_requires_both_Write_and_AlterConfigs(
        ErrorCode expected, params AclOperation[] rights)
    {
        await using var client = MilenaClient.Connect(Cluster.BootstrapServers);
        var name = $"restored-{string.Join('-', rights)}";
        var topic = await client.Admin.CreateTopicAsync(
            name, configs: new Dictionary<string, string> { [KeyIndexes.Setting] = "true" });
        await Cluster.WhenLeadersServeAsync(1, name);
        (await client.Admin.CreateAclsAsync(
            [.. rights.Select(right => new AclRule(AclResourceType.Topic, name, "User:ANONYMOUS", right))]))
            .ThrowIfFailed();
        await Cluster.WhenMetadataIsAppliedAsync();
        using var batch = new RecordBatchBuilder();
        batch.Skip(5).Add(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), [1], [1]);

        var response = Cluster.Ask<RestoreRecordsResponse>(1, ApiKey.RestoreRecords, 0, new RestoreRecordsRequest
        {
            TimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
            TopicId = topic.Id,
            Records = new Records(batch.Build()),
        });

        Assert.Equal(expected, response.ErrorCode);
        Assert.Equal(
            expected == ErrorCode.None ? 6 : 0,
            Cluster[1].Replicas.Find(new TopicPartition(name, 0))!.Log.LogEndOffset);
    }

    [Theory]
    [InlineData(QuotaKeys.ProducerByteRate, true, false)]
    [InlineData(QuotaKeys.ConsumerByteRate, false, true)]
    public async Task Appends_count_as_produced_bytes_and_reads_as_consumed_bytes(
        string quota, bool isAppendThrottled, bool isReadThrottled)
    {
        await using var client = MilenaClient.Connect(Cluster.BootstrapServers);
        var topic = await client.Admin.CreateTopicAsync(
            quota, configs: new Dictionary<string, string> { [KeyIndexes.Setting] = "true" });
        await Cluster.WhenLeadersServeAsync(1, topic.Name);
        await SetQuotaAsync(1);
        try
        {
            // Each request has a connection of its own, so none waits for the throttle time.
            var key = "key"u8.ToArray();
            var value = new byte[1000];
            using var batch = new RecordBatchBuilder();
            batch.Add(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), key, value);
            var append = new AppendToKeysRequest
            {
                TimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
                Appends =
                [
                    new()
                    {
                        TopicId = topic.Id,
                        ExpectedVersion = KeyVersion.Any,
                        Records = new Records(batch.Build()),
                    },
                ],
            };
            var appended = await Wait.UntilAsync(
                () => Task.FromResult(Cluster.Ask<AppendToKeysResponse>(1, ApiKey.AppendToKeys, 0, append)),
                response => response.Results.Single().ErrorCode == ErrorCode.None);
            var request = new ReadKeyRequest { TopicId = topic.Id, Key = key, MaxRecords = 1, MaxBytes = 1 << 20 };
            var read = await Wait.UntilAsync(
                () => Task.FromResult(Cluster.Ask<ReadKeyResponse>(1, ApiKey.ReadKey, 0, request)),
                response => response.ErrorCode == ErrorCode.None);

            Assert.Equal(value.Length, Assert.Single(read.Records).Value.Length);
            Assert.Equal((isAppendThrottled, isReadThrottled), (appended.ThrottleTimeMs > 0, read.ThrottleTimeMs > 0));
        }
        finally
        {
            await SetQuotaAsync(null);
        }

        async Task SetQuotaAsync(double? bytesPerSecond)
        {
            await client.Admin.AlterQuotasAsync(
                new QuotaEntity("ANONYMOUS"), new Dictionary<string, double?> { [quota] = bytesPerSecond });
            await Cluster.WhenMetadataIsAppliedAsync();
        }
    }

    /// <summary>A node that allows everything on a resource without ACLs.</summary>
    public sealed class OneNode : IAsyncLifetime
    {
        public InProcessCluster Cluster { get; private set; } = null!;

        public async Task InitializeAsync() => Cluster = await InProcessCluster.StartedAsync(
            1,
            "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "--set", "allow.everyone.if.no.acl.found=true",
            "--set", "milena.disk.reserve.bytes=0");

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }
}
