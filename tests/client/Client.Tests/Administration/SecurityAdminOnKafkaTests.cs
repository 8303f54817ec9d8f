using Milena.Model;
using Milena.Support;

namespace Milena.Client.Tests.Administration;

/// <summary>Admin calls for security, quotas and transactions, run against Apache Kafka.</summary>
[Collection(KafkaServer.Collection)]
[Trait("Set", "Full")]
public sealed class SecurityAdminOnKafkaTests(KafkaServer server) : AdministrationTest(server)
{
    [SkippableFact]
    public async Task ACLs_are_created_listed_and_deleted()
    {
        var read = new AclRule(AclResourceType.Topic, "secret", "User:alice", AclOperation.Read);
        var write =
            new AclRule(AclResourceType.Topic, "sec", "User:bob", AclOperation.Write, Pattern: AclPattern.Prefixed);
        (await Admin.CreateAclsAsync([read, write])).ThrowIfFailed();
        var matching = new AclFilter(AclResourceType.Topic, "secret", Pattern: AclPattern.Match);
        await Wait.UntilAsync(
            async () => (await Admin.DescribeAclsAsync(matching)).Count == 2, expected: "both rules are there");
        Assert.Equal([read], await Admin.DescribeAclsAsync(new AclFilter(Principal: "User:alice")));
        Assert.Equal(
            [write], (await Admin.DeleteAclsAsync([new AclFilter(Principal: "User:bob")])).Values.Single().Value);
        await Wait.UntilAsync(
            async () => (await Admin.DescribeAclsAsync()).SequenceEqual([read]), expected: "one rule is left");
        var wrong = read with { ResourceName = "" };
        Assert.Equal(ErrorCode.InvalidRequest, (await Admin.CreateAclsAsync([wrong])).Errors[wrong].Code);
    }

    [SkippableFact]
    public async Task SCRAM_credentials_are_set_described_and_deleted()
    {
        await Admin.SetScramPasswordAsync("carol", "a long secret", ScramMechanism.Sha256, iterations: 5000);
        await Wait.UntilAsync(
            async () => (await Admin.DescribeScramUsersAsync()).ContainsKey("carol"), expected: "the user is known");
        Assert.Equal(
            [new ScramCredential(ScramMechanism.Sha256, 5000)], (await Admin.DescribeScramUsersAsync())["carol"]);
        await Admin.DeleteScramPasswordAsync("carol", ScramMechanism.Sha256);
        await Wait.UntilAsync(
            async () => !(await Admin.DescribeScramUsersAsync()).ContainsKey("carol"), expected: "the user is gone");
        Assert.Equal(
            ErrorCode.ResourceNotFound,
            (await Assert.ThrowsAsync<ClientException>(() => Admin.DeleteScramPasswordAsync("carol"))).Code);
    }

    [SkippableFact]
    public async Task Quotas_are_set_for_a_user_and_client_pair_and_for_the_default_user()
    {
        var alice = new QuotaEntity(User: "alice", ClientId: "importer");
        var defaultUser = new QuotaEntity(User: QuotaEntity.Default);
        await Admin.AlterQuotasAsync(
            alice, new Dictionary<string, double?> { ["producer_byte_rate"] = 1000, ["consumer_byte_rate"] = 2000 });
        await Admin.AlterQuotasAsync(defaultUser, new Dictionary<string, double?> { ["producer_byte_rate"] = 10 });
        await Admin.AlterQuotasAsync(alice, new Dictionary<string, double?> { ["consumer_byte_rate"] = null });
        await Wait.UntilAsync(
            async () => await Admin.DescribeQuotasAsync() is { Count: 2 } all && all[alice].Count == 1,
            expected: "the quotas are set");
        Assert.Equal(
            [KeyValuePair.Create("producer_byte_rate", 1000d)],
            (await Admin.DescribeQuotasAsync(alice)).Single().Value);
        Assert.Equal([defaultUser], (await Admin.DescribeQuotasAsync(defaultUser)).Keys);

        // Remove the quotas, which would throttle other tests on the shared broker.
        await Admin.AlterQuotasAsync(alice, new Dictionary<string, double?> { ["producer_byte_rate"] = null });
        await Admin.AlterQuotasAsync(defaultUser, new Dictionary<string, double?> { ["producer_byte_rate"] = null });
        await Wait.UntilAsync(
            async () => (await Admin.DescribeQuotasAsync()).Count == 0, expected: "the quotas are gone");
    }

    [SkippableFact]
    public async Task Transactional_producers_are_fenced_listed_and_described()
    {
        (await Admin.FenceProducersAsync(["payments"])).ThrowIfFailed();
        var listed = Assert.Single(
            await Admin.ListTransactionsAsync(), transaction => transaction.TransactionalId == "payments");
        var described = await Admin.DescribeTransactionsAsync(["payments", "none"]);
        Assert.Equal(
            (listed.ProducerId, "Empty", null),
            (described["payments"].ProducerId, described["payments"].State, described["payments"].Started));
        Assert.Equal(ErrorCode.TransactionalIdNotFound, described.Errors["none"].Code);
    }

    [SkippableFact]
    public async Task DescribeProducers_returns_the_active_producers_of_a_partition()
    {
        await Admin.CreateTopicAsync("written", partitions: 1);
        await Client.SendAsync("written", "key", "value");
        var partition = new TopicPartition("written", 0);
        var producer = Assert.Single((await Admin.DescribeProducersAsync([partition]))[partition]);
        Assert.Equal((0, null), (producer.LastSequence, producer.TransactionStart));
    }

    [SkippableFact]
    public async Task Creating_a_delegation_token_fails_if_tokens_are_disabled()
    {
        var rejected =
            await Assert.ThrowsAsync<ClientException>(() => Admin.CreateDelegationTokenAsync(["User:alice"]));
        Assert.Contains(
            rejected.Code, new[] { ErrorCode.DelegationTokenAuthDisabled, ErrorCode.DelegationTokenRequestNotAllowed });
    }
}
