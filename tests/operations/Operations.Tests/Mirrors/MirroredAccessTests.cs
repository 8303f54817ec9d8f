using Milena.Client;
using Milena.Model;
using Milena.Operations.Access;
using Milena.Operations.Mirrors;
using Milena.Operations.Mirrors.Access;
using Milena.Support;
using Milena.Testing;
using Milena.Wire;

namespace Milena.Operations.Tests.Mirrors;

[Trait("Set", "Full")]
public sealed class MirroredAccessTests
{
    private const string Cluster = "kafka-cluster";

    private static readonly AclRule Reads = new(AclResourceType.Topic, "orders", "User:ann", AclOperation.Read);
    private static readonly AclRule DenyAllWrites =
        new(AclResourceType.Topic, "orders", "User:*", AclOperation.Write, AclPermission.Deny);

    [Fact]
    public async Task Copied_ACLs_users_and_quotas_follow_the_source_and_local_changes_survive_a_restart()
    {
        await using var sourceBroker = await StartAsync("source-secret", "orders");
        await using var targetBroker = await StartAsync("own-secret", "private");
        var source = sourceBroker.Client.Admin;
        var target = targetBroker.Client.Admin;
        var both = Reads with { Principal = "User:bob" };
        var revoked = Reads with { Principal = "User:eve" };
        var added = Reads with { Host = "10.0.0.7" };
        AclRule[] withheldRules =
        [
            Reads with { ResourceName = "private" },
            new(AclResourceType.Cluster, Cluster, "User:ann", AclOperation.Alter),
        ];
        (await target.CreateAclsAsync([both])).ThrowIfFailed();
        (await source.CreateAclsAsync([Reads, both, revoked, .. withheldRules])).ThrowIfFailed();
        await source.SetScramPasswordAsync("ann", "first", iterations: 4096);
        await source.SetScramPasswordAsync("eve", "first", iterations: 4096);
        await LimitAsync(source, "ann", 1e6);
        await LimitAsync(source, "bob", 1e6);
        await CommitAsync(source, 5);
        await target.StartMirrorAsync(
            "old",
            TwoClusters.SettingsOf(
                sourceBroker, "orders", [("access", "true"), ("groups", "*"), .. Login("admin", "source-secret")]));
        await targetBroker.WhenReportedAsync("old", RoundKinds.Topics, report => report.Topics.Count == 1);

        // A round that runs while the topic is being created treats it as a local topic. The next one copies its ACLs.
        await targetBroker.RunRoundAsync("old");
        Assert.Equal(3, (await target.DescribeScramUsersAsync()).Count);
        Assert.Single(await target.ListGroupOffsetsAsync("app"));
        Assert.Equal(
            [Reads, both, revoked],
            [.. (await target.DescribeAclsAsync()).OrderBy(rule => rule.Principal, StringComparer.Ordinal)]);

        await target.DeleteRuleAsync(revoked);
        await LimitAsync(target, "bob", 2e6);
        await CommitAsync(target, 3);
        await targetBroker.StopAsync();
        await source.DeleteRuleAsync(Reads);
        await source.DeleteRuleAsync(both);
        (await source.CreateAclsAsync([added])).ThrowIfFailed();
        await LimitAsync(source, "ann", null);
        await LimitAsync(source, "bob", 3e6);
        await source.SetScramPasswordAsync("ann", "second", iterations: 4096);
        await source.DeletePasswordsAsync("eve");
        await targetBroker.RestartAsync();

        await targetBroker.RunRoundAsync("old");
        var status = await targetBroker.StatusAsync("old");
        Assert.Equal(
            [added, both],
            [.. (await target.DescribeAclsAsync()).OrderBy(rule => rule.Principal, StringComparer.Ordinal)]);
        var quota = Assert.Single(await target.DescribeQuotasAsync());
        Assert.Equal(("bob", 2e6), (quota.Key.User, quota.Value.Single().Value));
        Assert.Equal(["admin", "ann"], (await target.DescribeScramUsersAsync()).Keys.Order(StringComparer.Ordinal));
        Assert.Equal(3, Assert.Single(await target.ListGroupOffsetsAsync("app")).Value.Offset);
        Assert.Superset(
            withheldRules.Append(revoked)
                .Select(RuleText.Of)
                .Append("user admin")
                .Append("quota of user bob")
                .ToHashSet(),
            status.Rounds.SelectMany(round => round.Notes).Select(note => note.Subject).ToHashSet());
        foreach (var (user, password) in new[] { ("ann", "second"), ("admin", "own-secret") })
        {
            var settings = Login(user, password).ToDictionary();
            await using var client = MilenaClient.Connect(
                targetBroker.BootstrapServers,
                new ClientOptions { Security = SecurityOptions.From(settings.GetValueOrDefault) });
            Assert.Single((await client.Admin.DescribeClusterAsync()).Brokers);
        }

        // The source denies writers before the cutover and readers after it. Neither change is copied to the target,
        // even during failback. Nor is the deletion of a user after the last cutover.
        var last = new AclRule(AclResourceType.Group, "last", "User:ann", AclOperation.Read);
        (await source.CreateAclsAsync([DenyAllWrites])).ThrowIfFailed();
        await source.SetScramPasswordAsync("kim", "first", iterations: 4096);
        await target.SwitchMirrorAsync("old", ["orders"], now: false, Wait.Timeout);
        await source.DeleteRuleAsync(added);
        await source.DeleteUserAsync("kim");
        await targetBroker.RunRoundAsync("old", MirrorEvents.Access);
        Assert.Contains("kim", (await target.DescribeScramUsersAsync()).Keys);
        await target.ReturnMirrorTopicsAsync("old", ["orders"], finish: false);
        (await source.CreateAclsAsync([last])).ThrowIfFailed();
        await targetBroker.RunRoundAsync("old", MirrorEvents.Access);
        Assert.Equal(new HashSet<AclRule> { added, both, last }, (await target.DescribeAclsAsync()).ToHashSet());

        // A login that may change users, and is no broker, does not get their keys.
        (await source.CreateAclsAsync([new(AclResourceType.Topic, "*", "User:ann", AclOperation.All)])).ThrowIfFailed();
        await target.ChangeMirrorAsync(
            "old", Login("ann", "second").ToDictionary(entry => entry.Name, string? (entry) => entry.Value));
        // Ann may not read quotas. Until a round has run with her login, one with the administrator's could still copy
        // a new user.
        await targetBroker.WhenReportedAsync(
            "old", MirrorEvents.Access, status => status.Rounds.SelectMany(round => round.Notes).Any(
                note => note is { Subject: "quotas", IsWarning: true }));
        await source.SetScramPasswordAsync("joe", "first", iterations: 4096);
        await targetBroker.WhenReportedAsync(
            "old", MirrorEvents.Access, status => status.Rounds.SelectMany(round => round.Notes).Any(
                note => note is { Subject: "user joe", IsWarning: true }
                    && note.Text.Contains("ClusterAction", StringComparison.Ordinal)));

        static Task LimitAsync(AdminClient admin, string user, double? rate) =>
            admin.AlterQuotasAsync(new(user), new Dictionary<string, double?> { ["producer_byte_rate"] = rate });

        static async Task CommitAsync(AdminClient admin, long offset) =>
            (await admin.AlterGroupOffsetsAsync(
                "app", new Dictionary<TopicPartition, long> { [new("orders", 0)] = offset })).ThrowIfFailed();
    }

    [Fact]
    public async Task After_the_last_cutover_new_access_is_revoked_with_the_source_and_older_access_stays_with_a_note()
    {
        await using var sourceBroker = await StartAsync("source-secret", "orders");
        await using var targetBroker = await StartAsync("own-secret", "private");
        var source = sourceBroker.Client.Admin;
        var target = targetBroker.Client.Admin;
        await GrantAsync("ann");
        await target.StartMirrorAsync(
            "old",
            TwoClusters.SettingsOf(sourceBroker, "orders", [("access", "true"), .. Login("admin", "source-secret")]));
        await targetBroker.WhenReportedAsync("old", RoundKinds.Topics, report => report.Topics.Count == 1);
        await target.SwitchMirrorAsync("old", ["orders"], now: false, Wait.Timeout);
        await GrantAsync("guest");
        await GrantAsync("kim");
        await AssertAccessAsync("ann", "guest", "kim");
        await source.SetScramPasswordAsync("guest", "second", iterations: 4096);
        await AssertAccessAsync("ann", "guest", "kim");

        await RevokeAsync("ann");
        await RevokeAsync("guest");
        await AssertAccessAsync("ann", "kim");

        // A failback does not repeat the deletion, and the next cutover protects all that has arrived before it.
        await target.HandBackMirrorTopicsAsync("old", ["orders"], Wait.Timeout);
        await AssertAccessAsync("ann", "kim");
        await target.SwitchMirrorAsync("old", ["orders"], now: false, Wait.Timeout);
        await RevokeAsync("kim");
        await AssertAccessAsync("ann", "kim");
        await target.DeleteUserAsync("kim");
        await target.DeleteRuleAsync(CreateRule("kim"));
        await AssertAccessAsync("ann");
        var notes = (await targetBroker.StatusAsync("old")).Rounds.SelectMany(round => round.Notes)
            .Where(note => note.Text.Contains("after the last cutover", StringComparison.Ordinal));
        Assert.Equal(
            [(RuleText.Of(CreateRule("ann")), false), ("user ann", false)],
            notes.Select(note => (note.Subject, note.IsWarning)));

        // What returns to the source follows it again.
        await GrantAsync("ann");
        await target.HandBackMirrorTopicsAsync("old", ["orders"], Wait.Timeout);
        await AssertAccessAsync("ann");
        await RevokeAsync("ann");
        await AssertAccessAsync();

        static AclRule CreateRule(string user) => Reads with { Principal = $"User:{user}", ResourceName = "*" };

        async Task GrantAsync(string user)
        {
            await source.SetScramPasswordAsync(user, "first", iterations: 4096);
            (await source.CreateAclsAsync([CreateRule(user)])).ThrowIfFailed();
        }

        async Task RevokeAsync(string user)
        {
            await source.DeleteUserAsync(user);
            await source.DeleteRuleAsync(CreateRule(user));
        }

        async Task AssertAccessAsync(params string[] users)
        {
            await targetBroker.RunRoundAsync("old", MirrorEvents.Access);
            Assert.Equal(users.Select(CreateRule).ToHashSet(), (await target.DescribeAclsAsync()).ToHashSet());
            Assert.Equal(users.Append("admin").ToHashSet(), (await target.DescribeScramUsersAsync()).Keys.ToHashSet());
        }
    }

    [Fact]
    public async Task A_password_that_stays_after_the_last_cutover_does_not_block_the_users_other_one()
    {
        await using var sourceBroker = await StartAsync("source-secret", "orders");
        await using var targetBroker = await StartAsync("own-secret", "private");
        var source = sourceBroker.Client.Admin;
        var target = targetBroker.Client.Admin;
        await source.SetScramPasswordAsync("ann", "first", ScramMechanism.Sha256, iterations: 4096);
        await source.SetScramPasswordAsync("ann", "first", ScramMechanism.Sha512, iterations: 4096);
        await target.StartMirrorAsync(
            "old",
            TwoClusters.SettingsOf(sourceBroker, "orders", [("access", "true"), .. Login("admin", "source-secret")]));
        await targetBroker.WhenReportedAsync("old", RoundKinds.Topics, report => report.Topics.Count == 1);
        await targetBroker.RunRoundAsync("old", MirrorEvents.Access);
        await target.SwitchMirrorAsync("old", ["orders"], now: false, Wait.Timeout);

        await source.DeleteScramPasswordAsync("ann", ScramMechanism.Sha256);
        await source.SetScramPasswordAsync("ann", "second", ScramMechanism.Sha512, iterations: 5000);
        await targetBroker.RunRoundAsync("old", MirrorEvents.Access);

        var passwords = (await target.DescribeScramUsersAsync())["ann"];
        Assert.Equal([4096, 5000], passwords.Select(password => password.Iterations).Order());
    }

    [Fact]
    public void Rules_that_could_lock_out_administrators_are_not_added_and_neither_is_what_they_limit()
    {
        var creates = new AclRule(AclResourceType.Cluster, Cluster, "User:*", AclOperation.Create);
        var denial = new AclRule(AclResourceType.Cluster, Cluster, "User:eve", AclOperation.All, AclPermission.Deny);
        Assert.Null(Guard([creates]).FindObjectionToAdding(creates));
        Assert.NotNull(Guard([creates], isOpen: true).FindObjectionToAdding(creates));
        Assert.True(Guard([creates, denial]).FindObjectionToAdding(denial)!.IsWarning);
        Assert.NotNull(Guard([creates, denial]).FindObjectionToAdding(creates));
        Assert.Null(Guard([creates, denial], [denial]).FindObjectionToAdding(creates));
    }

    [Fact]
    public void A_rule_is_kept_if_deleting_it_would_grant_more_access_than_the_source_does()
    {
        var denial = Reads with { Permission = AclPermission.Deny };
        var wide = new AclRule(AclResourceType.Topic, "ord", "User:*", AclOperation.All, Pattern: AclPattern.Prefixed);
        Assert.Null(Guard([]).FindObjectionToDeleting(denial));
        Assert.Null(Guard([], [wide with { Principal = "User:bob" }]).FindObjectionToDeleting(denial));
        Assert.True(Guard([], [wide]).FindObjectionToDeleting(denial)!.IsWarning);
        Assert.True(Guard([], isOpen: true).FindObjectionToDeleting(Reads)!.IsWarning);
        Assert.Null(Guard([], [wide], isOpen: true).FindObjectionToDeleting(Reads));
    }

    [Fact]
    public void Revoking_access_on_the_source_after_cutover_does_not_affect_the_target()
    {
        var guard = new RuleGuard([], [Reads], new HashSet<AclRule>(), isOpen: false) { SwitchedTopics = ["orders"] };
        Assert.NotNull(guard.FindObjectionToDeleting(Reads));
        Assert.NotNull(
            guard.FindObjectionToAdding(
                Reads with { Operation = AclOperation.Write, Permission = AclPermission.Deny }));
    }

    [Fact]
    public void A_copied_wildcard_names_the_own_topics_that_it_opens()
    {
        var guard = new RuleGuard([], [], new HashSet<AclRule>(), isOpen: false)
        {
            LocalTopics = ["__consumer_offsets", "_schemas", "salaries"],
        };

        var note = guard.FindEffectOnOwnTopics(Reads with { ResourceName = "*" });

        Assert.Contains("from the source: salaries, _schemas.", note!.Text, StringComparison.Ordinal);
        Assert.Null(guard.FindEffectOnOwnTopics(Reads with { Pattern = AclPattern.Prefixed }));
    }

    [Fact]
    public void A_write_denial_for_everyone_is_not_copied_but_other_denials_are()
    {
        Assert.False(Guard([]).FindObjectionToAdding(DenyAllWrites)?.IsWarning);
        Assert.NotNull(Guard([]).FindObjectionToAdding(DenyAllWrites with { Pattern = AclPattern.Prefixed }));
        Assert.Null(Guard([]).FindObjectionToAdding(DenyAllWrites with { Principal = "User:eve" }));
        Assert.Null(Guard([]).FindObjectionToAdding(DenyAllWrites with { Host = "10.0.0.7" }));
        Assert.Null(Guard([]).FindObjectionToAdding(DenyAllWrites with { Operation = AclOperation.All }));
    }

    [Theory]
    [InlineData("connect-configs")]
    [InlineData("_schemas")]
    public void A_permission_for_the_topic_of_a_service_is_not_added_even_before_the_topic_exists(string topic) =>
        Assert.NotNull(Guard([]).FindObjectionToAdding(Reads with { ResourceName = topic }));

    private static RuleGuard Guard(AclRule[] source, AclRule[]? madeHere = null, bool isOpen = false) =>
        new(source, madeHere ?? [], (madeHere ?? []).ToHashSet(), isOpen);

    private static (string Name, string Value)[] Login(string user, string password) =>
    [
        ("security.protocol", "SASL_PLAINTEXT"),
        ("sasl.mechanism", "SCRAM-SHA-512"),
        ("sasl.jaas.config",
            $"org.apache.kafka.common.security.scram.ScramLoginModule required username=\"{user}\" password=\"{password}\";"),
    ];

    private static Task<MilenaTestBroker> StartAsync(string password, string topic) =>
        MilenaTestBroker.StartAsync(new TestBrokerOptions
        {
            Topics = [topic],
            Settings = new Dictionary<string, string>
            {
                ["listener.security.protocol.map"] = "PLAINTEXT:SASL_PLAINTEXT",
                ["milena.add-scram"] = $"SCRAM-SHA-512=[name=admin,password={password}]",
                ["sasl.mechanism.inter.broker.protocol"] = "SCRAM-SHA-512",
                ["sasl.jaas.config"] = Login("admin", password)[2].Value,
                ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                ["super.users"] = "User:admin;User:ANONYMOUS",
            },
        });
}
