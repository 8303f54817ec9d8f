using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>Runs Kafka's command-line tools for users, ACLs and quotas with their documented arguments.</summary>
[Trait("Set", "Full")]
public sealed class AccessToolTests : IDisposable
{
    private const string Acls = "org.apache.kafka.tools.AclCommand";
    private const string Configs = "kafka.admin.ConfigCommand";

    private readonly NodeProcess _node = new();

    public void Dispose() => _node.Dispose();

    [SkippableFact]
    public void Users_ACLs_and_quotas_are_added_listed_and_survive_a_restart()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts Java many times; PROFILE=nightly has it");
        var libraries = KafkaTools.Libraries();
        string[] settings =
        [
            "--set",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "--set",
            "super.users=User:ANONYMOUS",
            "--add-scram",
            "SCRAM-SHA-256=[name=admin,password=secret]"
        ];
        _node.Start(settings);
        Run(Acls, "--add", "--allow-principal", "User:alice", "--producer", "--topic", "orders");
        Run(Acls, "--add", "--deny-principal", "User:alice", "--operation", "Read", "--topic", "ord", "--resource-pattern-type", "prefixed");
        Run(
            Configs, "--alter", "--entity-type", "users", "--entity-name", "alice", "--add-config",
            "SCRAM-SHA-512=[iterations=8192,password=secret]");
        Run(
            Configs, "--alter", "--entity-type", "users", "--entity-name", "alice", "--entity-type", "clients",
            "--entity-default", "--add-config",
            "producer_byte_rate=1000000");
        Assert.Equal(0, _node.Stop());
        _node.Start(settings);
        var rules = Run(Acls, "--list", "--topic", "orders", "--resource-pattern-type", "match");
        Assert.Contains("(principal=User:alice, host=*, operation=WRITE, permissionType=ALLOW)", rules);
        Assert.Contains("(principal=User:alice, host=*, operation=READ, permissionType=DENY)", rules);
        var users = Run(Configs, "--describe", "--entity-type", "users");
        Assert.Contains("'alice' are SCRAM-SHA-512=iterations=8192", users);
        Assert.Contains("'admin' are SCRAM-SHA-256=iterations=4096", users);
        Assert.Contains(
            "producer_byte_rate=1000000",
            Run(Configs, "--describe", "--entity-type", "users", "--entity-name", "alice", "--entity-type", "clients", "--entity-default"));
        Run(Acls, "--remove", "--force", "--topic", "ord", "--resource-pattern-type", "prefixed");
        Assert.DoesNotContain("DENY", Run(Acls, "--list"));

        string Run(string tool, params string[] arguments) => KafkaTools.Run(libraries, tool, _node.Address, arguments);
    }
}
