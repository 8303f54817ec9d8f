using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Operations.Diagnostics;
using Milena.Support;

namespace Milena.Operations.Tests.Diagnostics;

/// <summary>Provokes the findings about permissions on a real node, and follows their advice.</summary>
public sealed class AccessAdviceTests : IDisposable
{
    private const string NightlyOnlyReason = "Restarts a node: nightly.";
    private const string Authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    private const string SuperUsers = "super.users=User:ANONYMOUS;User:admin;Service:connect;Service:sql";

    private readonly TestCertificates _files = new();
    private readonly NodeProcess _node = new();
    private readonly NodeCommands _commands;

    public AccessAdviceTests() => _commands = new NodeCommands(_node);

    public void Dispose()
    {
        _node.Dispose();
        _files.Dispose();
    }

    [SkippableFact]
    [FollowsAdvice(typeof(UnreadableLdapGroups))]
    public async Task An_unreachable_directory_raises_an_alert_and_its_administrators_are_named()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        // Bound and not listening: connections are refused, and no other process gets the port.
        using var directory = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        directory.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        string[] settings =
        [
            $"ldap.java.naming.provider.url=ldap://{directory.LocalEndPoint}/dc=example",
            "sasl.server.callback.handler.class="
                + "io.confluent.security.auth.provider.ldap.LdapAuthenticateCallbackHandler",
        ];
        Start(settings);
        await using var alerts = new AlertWatch(_node.Address);
        await using var client = MilenaClient.Connect(_node.Address);

        await client.Admin.CreateAclsAsync(
        [
            new(AclResourceType.Cluster, "kafka-cluster", "User:ops", AclOperation.Alter),
            new(AclResourceType.Cluster, "kafka-cluster", "User:viewer", AclOperation.Describe),
            new(AclResourceType.Topic, "orders", "User:shop", AclOperation.All),
        ]);
        await WaitForFindingAsync("may do everything: ops. ");

        await alerts.WaitForAlertAsync<UnreadableLdapGroups>("ldap.group.authorization.enable=false");
        _node.Stop();
        Start([.. settings, "ldap.group.authorization.enable=false"]);
        await alerts.AllClearedAsync();
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Work_from_before_the_ACLs_waits_for_an_owner_and_skips_nothing(bool setsDefaultOwner)
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        var file = Path.Combine(_files.Folder, "copy");
        _commands.AddServices();
        _node.Start();
        await _commands.SucceedAsync("""
            sql -e "CREATE STREAM orders (n STRING) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='KAFKA', PARTITIONS=1);
            CREATE STREAM copies AS SELECT * FROM orders;"
            """);
        await _commands.SucceedAsync(
            "connect apply copy --set connector.class=FileStreamSink --set topics=COPIES "
                + $"--set value.converter=org.apache.kafka.connect.storage.StringConverter --set 'file={file}'");
        _node.Stop();

        string[] secured =
        [
            "milena.services.child-process=true",
            "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=secret;",
            $"milena.connect.files.folders={_files.Folder}",
        ];
        Start(secured);
        await using var client = MilenaClient.Connect(_node.Address);
        await client.SendAsync<string, string>("orders", null, "meanwhile");
        var login = $"--config '{_files.Write("admin.properties", "basic.auth.user.info=admin:secret")}'";
        var ofConnector = await WaitForAdviceAsync($"connect status copy {login}", "milena (connect resume copy)");
        var ofQuery = await WaitForAdviceAsync($"sql -e 'SHOW QUERIES EXTENDED;' {login}", @"(PAUSE \w+; RESUME \w+;)");
        Assert.Equal(0, (await client.Admin.ListOffsetsAsync("COPIES", OffsetSpec.Latest))[0].Offset);

        if (setsDefaultOwner)
        {
            _node.Stop();
            Start([.. secured, "milena.default-owner=User:admin"]);
        }
        else
        {
            await _commands.SucceedAsync($"{ofConnector} {login}");
            await _commands.SucceedAsync($"sql -e '{ofQuery}' {login}");
        }

        await Wait.UntilAsync(
            async () => File.Exists(file) ? await File.ReadAllTextAsync(file) : "", text => text == "meanwhile\n");
    }

    /// <returns>The pattern's first group.</returns>
    private async Task<string> WaitForAdviceAsync(string command, string pattern)
    {
        var advice = new Regex($"waits for an owner.*{pattern}");
        var run = await Wait.UntilAsync(
            () => _commands.RunAsync(command), result => advice.IsMatch(result.Output), result => $"{result}");
        return advice.Match(run.Output).Groups[1].Value;
    }

    private void Start(params string[] settings)
    {
        string[] all = [Authorizer, SuperUsers, .. settings];
        _node.Start([.. all.SelectMany(setting => new[] { "--set", setting })]);
    }

    private async Task<string> WaitForFindingAsync(string text)
    {
        var run = await Wait.UntilAsync(
            () => _commands.RunAsync("doctor"), result => result.Lines.Any(HasText), result => result.Output);
        return run.Lines.First(HasText);

        bool HasText(string line) => line.Contains(text, StringComparison.Ordinal);
    }
}
