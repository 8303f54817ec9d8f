using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Commands;
using Milena.Model;
using Milena.Operations.Records;
using Milena.Support;
using Milena.Testing;
using Milena.Wire;

namespace Milena.Operations.Tests.Cli;

/// <summary>
/// Two nodes that require authentication. In-process clients are anonymous super users, which tests use for their
/// setup.
/// </summary>
public sealed class ClosedCluster() : MilenaFixture(new TestBrokerOptions
{
    Nodes = 2,
    Rest = true,
    Topics = [new("orders"), new("secret"), new("shared", Partitions: 2, ReplicationFactor: 1)],
    Settings = new Dictionary<string, string>
    {
        ["listener.security.protocol.map"] = "PLAINTEXT:SASL_PLAINTEXT",
        ["milena.add-scram"] = $"SCRAM-SHA-512=[name=broker,password={Password}]",
        ["sasl.mechanism.inter.broker.protocol"] = "SCRAM-SHA-512",
        ["sasl.jaas.config"] = $"org.apache.kafka.common.security.scram.ScramLoginModule required username=\"broker\" password=\"{Password}\";",
        ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        ["super.users"] = "User:broker;User:ANONYMOUS",

        // No node fails here, so a pause of the machine must not look like a failure.
        ["broker.session.timeout.ms"] = "60000",
    },
})
{
    public const string Password = "wonderland";
}

public sealed class AuthenticatedClusterTests(ClosedCluster cluster) : IClassFixture<ClosedCluster>, IDisposable
{
    private readonly string _configFile = Path.GetTempFileName();

    public void Dispose() => File.Delete(_configFile);

    [Fact]
    public async Task A_user_authenticates_with_a_password_and_is_limited_by_ACLs()
    {
        await RunAsSuperUserAsync(["user", "set", "alice"], typed: "secret");
        await using var alice = Connect("alice", "secret");
        Assert.Empty(await alice.Admin.ListTopicsAsync());
        await RunAsSuperUserAsync("acl", "allow", "alice", "produce", "--topic", "orders");
        await RunAsSuperUserAsync("acl", "allow", "alice", "consume", "--topic", "orders", "--group", "billing");
        Assert.Equal("orders", Assert.Single(await alice.Admin.ListTopicsAsync()).Name);
        await alice.SendAsync("orders", "a", "1");
        Assert.Equal("1", await ReadAsync(alice));
        Assert.Equal(
            ErrorCode.TopicAuthorizationFailed,
            (await Assert.ThrowsAsync<ClientException>(() => alice.SendAsync("secret", "a", "1").AsTask())).Code);
        await using var stranger = Connect("alice", "guessed");
        var error = await Assert.ThrowsAsync<ClientException>(() => stranger.Admin.ListTopicsAsync());
        Assert.Equal(ErrorCode.SaslAuthenticationFailed, error.Code);
        Assert.Contains("wrong user name or password", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ACLs_for_a_user_of_a_service_are_also_enforced_by_remote_brokers()
    {
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("poster:secret"u8));
        await RunAsSuperUserAsync(["user", "set", "poster"], typed: "secret");
        await RunAsSuperUserAsync("acl", "allow", "poster", "produce", "--topic", "shared");
        Assert.Equal(2, await ProduceAndCountAcceptedAsync());
        await RunAsSuperUserAsync("acl", "deny", "poster", "write", "--topic", "shared");
        Assert.Equal(0, await ProduceAndCountAcceptedAsync());
        await RunAsSuperUserAsync("acl", "delete", "--yes", "--topic", "shared", "--only", "deny");
        Assert.Equal(2, await ProduceAndCountAcceptedAsync());

        async Task<int> ProduceAndCountAcceptedAsync()
        {
            using var records = new StringContent(
                """{"records":[{"value":"QQ==","partition":0},{"value":"QQ==","partition":1}]}""", Encoding.UTF8);
            records.Headers.ContentType = new MediaTypeHeaderValue("application/vnd.kafka.binary.v2+json");
            using var response = await http.PostAsync(new Uri($"{cluster.Broker.RestUrl}/topics/shared"), records);
            return JsonNode.Parse(await response.Content.ReadAsStringAsync())!["offsets"]?.AsArray()
                .Count(node => node!["offset"] is not null)
                ?? 0;
        }
    }

    [Fact]
    public async Task A_wrong_password_is_reported_as_such()
    {
        await File.WriteAllTextAsync(
            _configFile,
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.username=broker\nsasl.password=guessed\n");
        var run = await Run.OfAsync(
            ["topic", "list", "--server", cluster.Broker.BootstrapServers, "--command-config", _configFile]);
        Assert.Equal(ExitCodes.Unreachable, run.ExitCode);
        Assert.StartsWith(
            "milena: The broker refuses the authentication of 'broker' by SCRAM-SHA-512: ",
            run.Errors,
            StringComparison.Ordinal);
        Assert.DoesNotContain("milena start", run.Errors, StringComparison.Ordinal);
        var help = (await Run.OfAsync(["topic", "list", "--help"])).Succeeded();
        Assert.Contains($"{run.ExitCode} no broker responds or accepts the login.", help, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_super_user_is_not_deleted_without_a_warning()
    {
        await File.WriteAllTextAsync(
            _configFile,
            $"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.username=broker\nsasl.password={ClosedCluster.Password}\n");
        var run = await Run.OfAsync(
            ["user", "delete", "broker", "--server", cluster.Broker.BootstrapServers, "--command-config", _configFile]);
        Assert.Equal(ExitCodes.Usage, run.ExitCode);
        Assert.StartsWith("milena: broker is one of super.users", run.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_backup_run_with_fewer_permissions_keeps_the_group_data_of_the_earlier_run()
    {
        var folder = Directory.CreateTempSubdirectory("milena-backup-").FullName;
        try
        {
            var admin = cluster.Broker.Client;
            await admin.SendAsync("orders", "a", "1");
            (await admin.Admin.AlterGroupOffsetsAsync(
                "audit", new Dictionary<TopicPartition, CommittedOffset> { [new("orders", 0)] = new(1, "") }))
                .ThrowIfFailed();
            await admin.Admin.AlterConfigAsync(ConfigResource.Group("audit"), "consumer.session.timeout.ms", "50000");
            var manifest = Path.Combine(folder, "manifest.json");
            await cluster.Broker.WaitForMetadataAsync(Wait.Token());
            await RunAsSuperUserAsync("backup", folder, "--topics", "orders");

            // Back up again as a user who may read the topic but not the group.
            await RunAsSuperUserAsync(["user", "set", "bob"], typed: "secret");
            AclOperation[] allowed = [AclOperation.Read, AclOperation.DescribeConfigs];
            (await admin.Admin.CreateAclsAsync(
                [.. allowed.Select(operation => new AclRule(AclResourceType.Topic, "orders", "User:bob", operation))]))
                .ThrowIfFailed();
            await File.WriteAllTextAsync(
                _configFile,
                "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.username=bob\nsasl.password=secret\n");
            await cluster.Broker.WaitForMetadataAsync(Wait.Token());
            var run = await Run.OfAsync(
                [
                    "backup", folder, "--topics", "orders", "--server", cluster.Broker.BootstrapServers,
                    "--command-config", _configFile,
                ]);
            Assert.Equal(ExitCodes.Success, run.ExitCode);
            Assert.Contains(" of 1 topic ", run.Output, StringComparison.Ordinal);
            Assert.Contains(
                "The settings of the group 'audit' in the backup are those of an earlier run",
                run.Errors,
                StringComparison.Ordinal);
            var backup = await File.ReadAllTextAsync(manifest);
            Assert.Contains("""{"consumer.session.timeout.ms":"50000"}""", backup, StringComparison.Ordinal);
            Assert.Contains("\"audit\":{\"offset\":1,", backup, StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    public async Task A_rotated_password_is_a_change_that_ends_the_old_one_for_every_mechanism()
    {
        var admin = cluster.Broker.Client.Admin;
        await admin.SetScramPasswordAsync("rotated", "old", ScramMechanism.Sha256);
        await admin.SetScramPasswordAsync("rotated", "old", ScramMechanism.Sha512, iterations: 8192);
        await cluster.Broker.WaitForMetadataAsync(Wait.Token());
        var file = Path.GetTempFileName();
        try
        {
            Environment.SetEnvironmentVariable("ROTATED_PASSWORD", "new");
            await File.WriteAllTextAsync(
                file, "users: {rotated: {password: {env: ROTATED_PASSWORD}, mechanisms: [SCRAM-SHA-256]}}");
            await RunAsSuperUserAsync(["plan", file, "--exit-code"], typed: null, expectedExitCode: 4);
            await RunAsSuperUserAsync("apply", file);
            await RunAsSuperUserAsync("plan", file, "--exit-code");
        }
        finally
        {
            File.Delete(file);
        }

        await using var current = Connect("rotated", "new");
        Assert.Empty(await current.Admin.ListTopicsAsync());
        await using var former = Connect("rotated", "old");
        var error = await Assert.ThrowsAsync<ClientException>(() => former.Admin.ListTopicsAsync());
        Assert.Equal(ErrorCode.SaslAuthenticationFailed, error.Code);
        Assert.Contains(
            new ScramCredential(ScramMechanism.Sha512, 8192), (await admin.DescribeScramUsersAsync())["rotated"]);
    }

    [Fact]
    public async Task A_user_who_may_not_read_a_topic_deletes_a_key_in_each_partition_with_records()
    {
        var client = cluster.Broker.Client;
        await client.Admin.CreateTopicAsync("unread", partitions: 3);
        await client.SendAsync("unread", "key", "value", partition: 0);
        await client.SendAsync("unread", "other", "value", partition: 2);
        await RunAsSuperUserAsync(["user", "set", "writer"], typed: "secret");
        await RunAsSuperUserAsync("acl", "allow", "writer", "produce", "--topic", "unread");

        await using var writer = Connect("writer", "secret");
        var tombstones = await new RecordWriter(writer, registry: null).DeleteKeyAsync("unread", "key"u8.ToArray());
        Assert.Equal([0, 2], tombstones.Select(position => position.Partition));
    }

    private MilenaClient Connect(string user, string password) => MilenaClient.Connect(
        cluster.Broker.BootstrapServers,
        new ClientOptions
        {
            AllowTopicCreation = false,
            Security = new() { Sasl = new() { User = user, Password = password } },
        });

    private static async Task<string?> ReadAsync(MilenaClient client)
    {
        await using var consumer = client.CreateConsumer<string, string>(["orders"], "billing");
        await using var orders = consumer.GetAsyncEnumerator();
        Assert.True(await orders.MoveNextAsync().AsTask().InTime());
        return orders.Current.Value;
    }

    private Task RunAsSuperUserAsync(params string[] arguments) => RunAsSuperUserAsync(arguments, typed: null);

    /// <summary>Runs a command as the super user "broker", and waits for its changes to reach both nodes.</summary>
    private async Task RunAsSuperUserAsync(string[] arguments, string? typed, int expectedExitCode = ExitCodes.Success)
    {
        await File.WriteAllTextAsync(
            _configFile,
            $"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.username=broker\nsasl.password={ClosedCluster.Password}\n");
        var run = await Run.OfAsync(
            [.. arguments, "--server", cluster.Broker.BootstrapServers, "--command-config", _configFile], typed);
        Assert.True(run.ExitCode == expectedExitCode, run.Errors);
        await cluster.Broker.WaitForMetadataAsync(Wait.Token());
    }
}
