using Milena.Client;
using Milena.Model;
using Milena.Testing;
using Milena.Wire;

namespace Milena.Akka.Persistence.Tests;

[Trait("Set", "Full")]
public sealed class AuthorizationTests
{
    [Fact]
    public async Task The_documented_ACLs_are_sufficient()
    {
        await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions
        {
            Settings = new Dictionary<string, string>
            {
                ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                ["super.users"] = "User:admin;User:ANONYMOUS",
                ["listener.security.protocol.map"] = "PLAINTEXT:SASL_PLAINTEXT",
                ["sasl.enabled.mechanisms"] = "PLAIN",
                ["sasl.mechanism.inter.broker.protocol"] = "PLAIN",
                ["sasl.jaas.config"] = "Module required username=admin password=secret user_admin=secret user_first=secret user_later=secret;",
            },
        });
        await using var admin = Connect("admin");
        await using var firstClient = Connect("first");
        await using var laterClient = Connect("later");
        await using var first = await Application.StartAsync(firstClient);
        await using var later = await Application.StartAsync(laterClient, first.Topic);
        Assert.Equal(
            ErrorCode.TopicAuthorizationFailed,
            (await Assert.ThrowsAsync<ClientException>(() => first.RecoverAsync("a"))).Code);

        // Only the first application creates the topics, so only its user needs Create.
        await GrantAsync(
            "first", AclOperation.Read, AclOperation.Write, AclOperation.DescribeConfigs, AclOperation.Create);
        await GrantAsync("later", AclOperation.Read, AclOperation.Write, AclOperation.DescribeConfigs);

        await (await first.WriteAsync("a", new Booked(1))).SaveSnapshotAsync("replaced");
        var writer = await later.RecoverAsync("a");
        await writer.SaveSnapshotAsync("one");
        await writer.DeleteEventsAsync(1);
        await writer.PersistAtomicallyAsync(new Booked(2));

        var recovered = await later.RecoverAsync("a");
        Assert.Equal("one", recovered.Snapshot?.Snapshot);
        Assert.Equal([new Booked(2)], recovered.Replayed);
        Assert.Equal(
            JournalTests.Events(1, 2),
            (await later.ToListAsync(later.Queries.CurrentAllEvents())).Select(envelope => envelope.Event));

        MilenaClient Connect(string user) => MilenaClient.Connect(
            broker.BootstrapServers,
            new ClientOptions
            {
                Security = new() { Sasl = new SaslOptions { Mechanism = "PLAIN", User = user, Password = "secret" } },
            });

        async Task GrantAsync(string user, params AclOperation[] operations)
        {
            string[] topics = [first.Topic, $"{first.Topic}-state"];
            var rules = topics.SelectMany(
                _ => operations,
                (topic, allowed) => new AclRule(AclResourceType.Topic, topic, $"User:{user}", allowed));
            (await admin.Admin.CreateAclsAsync(rules)).ThrowIfFailed();
            await broker.WaitForMetadataAsync();
        }
    }
}
