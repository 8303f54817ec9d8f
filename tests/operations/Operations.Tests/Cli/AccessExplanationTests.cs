using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Commands;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Node;
using Milena.Operations.Access;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

/// <summary>A cluster with ACLs. It has only one node, so an ACL is in effect as soon as its command returns.</summary>
public sealed class RuledCluster() : MilenaFixture(new TestBrokerOptions
{
    SchemaRegistry = true,
    Topics = [new("orders"), new("order-book"), new("audit")],
    Settings = new Dictionary<string, string>
    {
        ["listener.security.protocol.map"] = "PLAINTEXT:SASL_PLAINTEXT",
        ["milena.add-scram"] = "SCRAM-SHA-512,SCRAM-SHA-256=[name=admin,password=secret]",
        ["milena.audit.topic"] = "audit",
        ["milena.http.authentication"] = "basic",
        ["sasl.mechanism.inter.broker.protocol"] = "SCRAM-SHA-512",
        ["sasl.jaas.config"] = "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"admin\" password=\"secret\";",
        ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        ["super.users"] = "User:admin;User:ANONYMOUS",
    },
});

[Trait("Set", "Full")]
public sealed partial class AccessExplanationTests(RuledCluster cluster) : IClassFixture<RuledCluster>, IDisposable
{
    private readonly string _configFile = Path.GetTempFileName();

    private AdminClient Admin => cluster.Broker.Client.Admin;

    public void Dispose() => File.Delete(_configFile);

    [Fact]
    public async Task The_first_user_has_a_credential_for_each_named_mechanism() =>
        Assert.Equal(2, (await Admin.DescribeScramUsersAsync())["admin"].Count);

    [Theory]
    [InlineData("admin", true)]
    [InlineData("limited", false)]
    public async Task A_node_without_a_broker_ends_if_its_clients_share_an_administrators_login(string user, bool ends)
    {
        await using var client = await NewUserAsync("limited");
        await File.WriteAllTextAsync(
            _configFile,
            $"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.username={user}\nsasl.password=secret\n");
        string[] arguments =
        [
            "--roles", "rest", "--rest-listen", "127.0.0.1:0",
            "--client-config", _configFile,
            "--set", "milena.allow-shared-login=true",
            "--bootstrap-server", cluster.Broker.BootstrapServers,
        ];
        var configuration = NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, arguments), []);
        await using var node =
            await MilenaNode.StartAsync(configuration, NullLoggerFactory.Instance, TimeProvider.System, Wait.Token());

        var reason = node.Ended.IsCompleted ? (await node.Ended).Reason : "";
        Assert.Equal(ends, reason.Contains("Set authorizer.class.name", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_explanation_agrees_with_the_broker_for_random_ACLs()
    {
        var random = new Random(43);
        await using var client = await NewUserAsync("rita");
        var allowed = 0;
        var rejected = 0;
        for (var round = 0; round < 60; round++)
        {
            var rules = Enumerable.Range(0, random.Next(1, 9)).Select(_ => RandomRule()).Distinct().ToList();
            (await Admin.CreateAclsAsync(rules)).ThrowIfFailed();
            foreach (var topic in new[] { "orders", "order-book", "audit" })
            {
                // The broker returns the client's authorized operations, or an error if it may not describe the topic.
                var onTopic = (await client.Admin.DescribeTopicsAsync([topic], includeAuthorizedOperations: true))
                    .Values.GetValueOrDefault(topic);
                foreach (var (produces, operation) in new[] { (false, AclOperation.Read), (true, AclOperation.Write) })
                {
                    var result = await AccessExplainer.RequestAsync(
                        Admin, new AccessQuery("rita", produces, topic) { Host = "127.0.0.1" });
                    Assert.True(
                        result.IsAllowed == (onTopic?.AuthorizedOperations!.Contains(operation) == true),
                        $"{result.Summary} The broker disagrees, with the rules {string.Join("; ", rules)}");
                    if (result.IsAllowed)
                    {
                        allowed++;
                    }
                    else
                    {
                        rejected++;
                    }
                }
            }

            (await Admin.DeleteAclsAsync(
                [new(Principal: "User:rita"), new(Principal: "User:*"), new(Principal: "User:Rita")])).ThrowIfFailed();
        }

        Assert.True(allowed > 30 && rejected > 30, $"Too one-sided: {allowed} allowed, {rejected} refused.");

        AclRule RandomRule() => new(
            AclResourceType.Topic,
            PickRandom("orders", "order", "order*", "*", "*", "audit"),
            PickRandom("User:rita", "User:rita", "User:*", "User:Rita"),
            PickRandom(AclOperation.Read, AclOperation.Write, AclOperation.All, AclOperation.Describe),
            PickRandom(AclPermission.Allow, AclPermission.Allow, AclPermission.Allow, AclPermission.Deny),
            PickRandom(AclPattern.Literal, AclPattern.Literal, AclPattern.Prefixed),
            PickRandom("*", "*", "127.0.0.1", "10.0.0.7"));

        T PickRandom<T>(params T[] values) => values[random.Next(values.Length)];
    }

    [Fact]
    public async Task The_suggested_fixes_grant_access_without_deleting_unrelated_ACLs()
    {
        await using var vera = await NewUserAsync("vera");
        await cluster.Broker.Client.SendAsync("orders", "a", "1");
        await RunAsync("admin", "acl allow vera read --group 'vera*'");
        (await RunAsync("admin", "acl deny vera describe delete --topic orders")).Succeeded();
        (await RunAsync("admin", "acl deny vera alter --topic orders --prefix")).Succeeded();
        await Assert.ThrowsAsync<ClientException>(() => vera.Admin.DescribeTopicAsync("orders"));

        const string why = "acl why vera consume --topic orders --group vera-1";
        var rejected = await RunAsync("admin", why);
        Assert.Equal(ExitCodes.Failure, rejected.ExitCode);
        Assert.Contains("User:vera may not consume from the topic 'orders' with the group 'vera-1'.", rejected.Output);
        Assert.Contains(
            "An ACL denies it, whatever others allow: deny User:vera describe on the topic 'orders'.", rejected.Output);
        Assert.Contains(
            "\"allow User:vera read on the group 'vera*'\" does not apply: its * is no wildcard.", rejected.Output);
        var json = JsonNode.Parse((await RunAsync("admin", $"{why} --output json")).Output)!;
        Assert.Matches("(?ms)^result .*^FIX", rejected.Output);
        Assert.StartsWith("User:vera may not consume", (string?)json["answer"]);
        // Run each suggested command.
        foreach (var fix in json["cures"]!.AsArray())
        {
            var command = ((string)fix!["cure"]!)["milena ".Length..];
            (await RunAsync(
                "admin",
                command.StartsWith("acl delete", StringComparison.Ordinal) ? $"{command} --yes" : command)).Succeeded();
        }

        Assert.Contains(
            "An ACL allows it: allow User:vera read on the group 'vera-1'.",
            (await RunAsync("admin", why)).Succeeded());
        Assert.Equal(
            2, (await Admin.DescribeAclsAsync(new(Principal: "User:vera", Permission: AclPermission.Deny))).Count);
        await using var consumer = vera.CreateConsumer<string, string>(["orders"], "vera-1");
        await using var records = consumer.GetAsyncEnumerator();
        Assert.True(await records.MoveNextAsync().AsTask().InTime());
    }

    [Fact]
    public async Task The_explanation_covers_super_users_hosts_the_audit_topic_and_unknown_users()
    {
        await using var hugo = await NewUserAsync("hugo");
        (await RunAsync("admin", "acl allow hugo write --topic '*' --host 10.0.0.7")).Succeeded();
        (await RunAsync("admin", "acl allow hugo describe --cluster")).Succeeded();
        Assert.Contains(
            "one of super.users", (await RunAsync("admin", "acl why admin produce --topic orders")).Succeeded());
        Assert.Contains(
            "From 10.0.0.7 the client may.", (await RunAsync("admin", "acl why hugo produce --topic orders")).Output);
        Assert.Contains(
            "milena acl allow hugo write --topic orders --host 10.0.0.8",
            (await RunAsync("admin", "acl why hugo produce --topic orders --host 10.0.0.8")).Output);
        Assert.Contains(
            "This is the audit topic.",
            (await RunAsync("admin", "acl why hugo produce --topic audit --host 10.0.0.7")).Output);
        Assert.Contains(
            "By the ACLs alone, User:admin may not",
            (await RunAsync("hugo", "acl why admin produce --topic orders")).Output);
        Assert.Contains(
            "No user 'hgo' has a password", (await RunAsync("admin", "acl why hgo consume --topic orders")).Output);
        Assert.Equal(
            ExitCodes.Usage,
            (await RunAsync("admin", "acl why hugo consume --topic orders --host localhost")).ExitCode);
    }

    [Fact]
    public async Task The_explanation_knows_the_target_of_a_schedule_topic_and_follows_the_brokers_own_rules()
    {
        (await RunAsync(
            "admin",
            "topic create later --set cleanup.policy=compact --set milena.schedule.target=reminders")).Succeeded();
        (await RunAsync("admin", "acl allow sam write --topic later")).Succeeded();

        var rejected = await RunAsync("admin", "acl why sam produce --topic later");
        Assert.Equal(ExitCodes.Failure, rejected.ExitCode);
        Assert.Contains("milena acl allow sam write --topic reminders", rejected.Output);

        (await RunAsync("admin", "acl allow sam write --topic reminders")).Succeeded();
        (await RunAsync("admin", "acl why sam produce --topic later")).Succeeded();

        // No ACL or setting shows the scheduler's permissions.
        Assert.Contains(
            "It follows a built-in rule",
            (await RunAsync("admin", "acl why Service:scheduler produce --topic reminders")).Succeeded());
    }

    [Fact]
    public async Task The_explanation_applies_given_groups_and_names_groups_that_would_change_the_result()
    {
        (await RunAsync("admin", "role grant Group:sales DeveloperRead --topic leads")).Succeeded();
        (await RunAsync("admin", "acl deny Group:guests read --topic leads")).Succeeded();
        const string why = "acl why tina consume --topic leads";
        Assert.Contains(
            "As a member of Group:sales, by its token or in a directory, the client may.",
            (await RunAsync("admin", why)).Output);
        var allowed = (await RunAsync("admin", $"{why} --member-of sales")).Succeeded();
        Assert.Contains("An ACL allows it: allow Group:sales read on the topic 'leads'.", allowed);
        Assert.Contains("As a member of Group:guests, by its token or in a directory, the client may not.", allowed);
        var rejected = await RunAsync("admin", $"{why} --member-of sales --member-of Group:guests");
        Assert.Equal(ExitCodes.Failure, rejected.ExitCode);
        Assert.Contains(
            "\"deny Group:guests read on the topic 'leads'\" holds for more than this request", rejected.Output);
    }

    [Fact]
    public async Task Revoking_a_role_keeps_the_ACLs_that_other_roles_need()
    {
        await using var rosa = await NewUserAsync("rosa");
        (await RunAsync("admin", "role grant rosa DeveloperWrite --topic order --prefixed")).Succeeded();
        (await RunAsync("admin", "role grant rosa Operator")).Succeeded();
        (await RunAsync("admin", "role grant rosa clusteradmin")).Succeeded();
        Assert.Equal(
            ["ClusterAdmin everything", "Operator everything", "DeveloperWrite topics that begin with 'order'"],
            await RolesAsync());

        Assert.Contains(
            "Those that Operator on everything needs stay.",
            (await RunAsync("admin", "role revoke rosa ClusterAdmin")).Succeeded());
        Assert.Equal(["Operator everything", "DeveloperWrite topics that begin with 'order'"], await RolesAsync());
        Assert.Equal([AclOperation.Write, AclOperation.Describe, AclOperation.DescribeConfigs], await RightsAsync());

        (await RunAsync("admin", "role revoke rosa DeveloperWrite --topic order --prefixed")).Succeeded();
        Assert.Equal([AclOperation.Describe, AclOperation.DescribeConfigs], await RightsAsync());
        (await RunAsync("admin", "role revoke rosa Operator")).Succeeded();
        Assert.Empty(await Admin.DescribeAclsAsync(new(Principal: "User:rosa")));

        async Task<IEnumerable<string>> RolesAsync() =>
            JsonNode.Parse(
                $"[{(await RunAsync("admin", "role list --user rosa --output json")).Succeeded().Trim().Replace('\n', ',')}]")!.AsArray()
                .Select(row => $"{row!["role"]} {row["on"]}");

        async Task<IEnumerable<AclOperation>> RightsAsync() =>
            (await rosa.Admin.DescribeTopicsAsync(["orders"], includeAuthorizedOperations: true))
                .Values["orders"].AuthorizedOperations!.Order();
    }

    [Theory]
    [InlineData("role grant nils Reader --topic a", "'Reader' is no role")]
    [InlineData("role grant nils DeveloperRead", "is granted on resources of these kinds")]
    [InlineData("role grant nils ResourceOwner --topic a --cluster", "is granted on resources of these kinds")]
    [InlineData("role grant nils SystemAdmin --topic a", "is for the whole cluster")]
    [InlineData("role revoke nils DeveloperRead --topic a", "has no ACL of DeveloperRead")]
    public async Task An_invalid_role_command_changes_nothing(string command, string error)
    {
        var run = await RunAsync("admin", command);
        Assert.NotEqual(ExitCodes.Success, run.ExitCode);
        Assert.Contains(error, run.Errors);
        Assert.Empty(await Admin.DescribeAclsAsync(new(Principal: "User:nils")));
    }

    [Theory]
    [InlineData("acl allow wanda read --group 'vera*'", "write 'vera' with --prefixed")]
    [InlineData("acl deny wanda read --topic 'eu-*' --prefixed", "write 'eu-' with --prefixed")]
    [InlineData("acl allow wanda write --transactional-id '*-tx'", "with * alone for all")]
    [InlineData("acl allow wanda read write --topic a,b", "fits no topic")]
    [InlineData("acl allow 'wanda*' read --topic a", "an ACL is for one user")]
    [InlineData("acl allow user:wanda read --topic a", "write User:wanda")]
    [InlineData("role grant group:wanda DeveloperRead --topic a", "write Group:wanda")]
    [InlineData("acl allow wanda read --topic a --host 10.0.0.0/8", "one IP address")]
    [InlineData("quota set --user 'wanda*' producer_byte_rate=1000", "write 'default'")]
    public async Task A_literal_name_that_looks_mistaken_is_accepted_with_one_warning(string command, string warning)
    {
        var run = await RunAsync("admin", command);
        Assert.Equal(ExitCodes.Success, run.ExitCode);
        Assert.Contains(warning, Assert.Single(run.Errors.Split('\n', StringSplitOptions.RemoveEmptyEntries)));
    }

    [Fact]
    public async Task Empty_lists_distinguish_missing_permissions_from_missing_resources()
    {
        await using var nora = await NewUserAsync("nora");
        foreach (var (command, what) in new[]
        {
            ("topic list", "topic"),
            ("topic list --unhealthy", "topic"),
            ("group list", "group"),
            ("transaction list", "transactional id"),
            ("transaction hanging", "topic"),
        })
        {
            Assert.StartsWith($"You may see no {what}.", (await RunAsync("nora", command)).Succeeded());
        }

        var registry =
            new UriBuilder(cluster.Broker.SchemaRegistryUrl) { UserName = "nora", Password = "secret" }.Uri.AbsoluteUri;
        Assert.StartsWith(
            "You may see no subject.", (await Run.OfAsync(["schema", "subjects", "--registry", registry])).Succeeded());
        Assert.Equal("There are no such groups.\n", (await RunAsync("admin", "group list nothing")).Succeeded());
        Assert.Equal(
            "There are no such transactional producers.\n", (await RunAsync("admin", "transaction list")).Succeeded());
    }

    [Theory]
    [InlineData("tom", false)]
    [InlineData("tess", true)]
    public async Task The_topic_commands_send_no_request_that_the_cluster_denies(string user, bool mayDescribeCluster)
    {
        await using var client = await NewUserAsync(user);
        (await RunAsync("admin", $"acl allow {user} all --topic orders")).Succeeded();
        if (mayDescribeCluster)
        {
            (await RunAsync("admin", $"acl allow {user} describe --cluster")).Succeeded();
        }

        Assert.Matches("orders .* ok\n", (await RunAsync(user, "topic list")).Succeeded());
        Assert.Matches("health +ok\n", (await RunAsync(user, "topic describe orders")).Succeeded());

        // Cause one denial as a marker: once it is in the audit topic, the user's earlier events are there too.
        var marker = $"last-of-{user}";
        await Assert.ThrowsAsync<ClientException>(() => client.Admin.DeleteTopicAsync(marker));
        var audit = await Wait.UntilAsync(
            () => RunAsync("admin", "consume audit --from earliest"),
            run => run.Output.Contains(marker, StringComparison.Ordinal));
        Assert.DoesNotMatch($"kafka.Describe(Configs|LogDirs|Quorum).*User:{user}", audit.Output);

        Assert.DoesNotContain(
            "orders", (await RunAsync(user, "topic list --unhealthy")).Succeeded(), StringComparison.Ordinal);
        var status = await RunAsync(user, "status");
        Assert.Equal(0, status.ExitCode);
        Assert.Contains("Whether disks are full or damaged is unknown", status.Errors, StringComparison.Ordinal);
    }

    // One shell argument: either single-quoted or free of white space.
    [GeneratedRegex("'([^']*)'|(\\S+)")]
    private static partial Regex Words();

    private async Task<MilenaClient> NewUserAsync(string user)
    {
        await Admin.SetScramPasswordAsync(user, "secret");
        return MilenaClient.Connect(
            cluster.Broker.BootstrapServers,
            new ClientOptions
            {
                AllowTopicCreation = false,
                Security = new() { Sasl = new() { User = user, Password = "secret" } },
            });
    }

    /// <param name="command">The command line as typed in a shell, without the program name.</param>
    private async Task<Run> RunAsync(string user, string command)
    {
        await File.WriteAllTextAsync(
            _configFile,
            $"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.username={user}\nsasl.password=secret\n");
        var words = Words().Matches(command).Select(word => word.Groups[1].Value + word.Groups[2].Value);
        return await Run.OfAsync([.. words, "--server", cluster.Broker.BootstrapServers, "--config", _configFile]);
    }
}
