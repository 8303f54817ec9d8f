using Microsoft.Extensions.Time.Testing;
using Milena.Host.Configuration;
using Milena.Host.Ldap;
using Milena.Node;
using Milena.Support;

namespace Milena.MultiNode.Tests.Access;

/// <summary>Passwords and groups from Samba's Active Directory.</summary>
[Trait("Set", "Full")]
public sealed class ActiveDirectoryTests(SambaDomain domain) : IClassFixture<SambaDomain>, IDisposable
{
    private readonly CapturedLogs _logs = new();

    private string Log => string.Join('\n', _logs.Messages);

    public void Dispose() => _logs.Dispose();

    [SkippableTheory]
    [InlineData("alice", "alice", true)]
    [InlineData("Bob", "Bob", true)]
    [InlineData("alice", "Bob", false)]
    [InlineData("bob", "Bob", false)]
    [InlineData("alice@example.test", "alice", false)]
    [InlineData(@"EXAMPLE\alice", "alice", false)]
    [InlineData("al*", "alice", false)]
    [InlineData("nobody", "nobody", false)]
    public async Task A_user_logs_in_with_its_exact_account_name_and_its_password(
        string user, string passwordOf, bool isRight)
    {
        var credential = await CreateDirectory().VerifyAsync(user, SambaDomain.PasswordOf(passwordOf));
        Assert.True(isRight == credential is not null, Log);
        Assert.Empty(Log);
    }

    [SkippableFact]
    public async Task A_disabled_account_is_refused()
    {
        Assert.Null(await CreateDirectory().VerifyAsync("carol", SambaDomain.PasswordOf("carol")));
        Assert.Empty(Log);
    }

    /// <remarks>A search from the domain's root also gets referrals to the other partitions of the directory.</remarks>
    [SkippableTheory]
    [InlineData(0)]
    [InlineData(2)]
    [InlineData(1000)]
    public async Task A_user_gets_direct_groups_but_not_nested_groups_or_the_primary_group(int pageSize)
    {
        var groups = CreateDirectory($"ldap.search.page.size={pageSize}").Groups!;

        Assert.True(await groups.ReadAsync(CancellationToken.None), Log);

        Assert.Equal(["Søren & Co", "sales"], groups.Of("alice")!.Order(StringComparer.Ordinal));
        Assert.Equal(["sales"], groups.Of("Bob")!);
        Assert.Empty(groups.Of("carol")!);
    }

    [SkippableFact]
    public async Task Groups_list_their_members_by_common_name_and_not_by_account_name()
    {
        var groups = CreateDirectory(
            "ldap.search.mode=GROUPS",
            "ldap.group.search.base=dc=example,dc=test",
            "ldap.group.search.scope=2",
            "ldap.group.object.class=group",
            "ldap.group.member.attribute.pattern=CN=([^,]+),.*").Groups!;

        Assert.True(await groups.ReadAsync(CancellationToken.None), Log);

        Assert.Contains("sales", groups.Of("Bob")!);
        Assert.Contains("sales", groups.Of("Alice Smith")!);
        Assert.Empty(groups.Of("alice")!);
    }

    [SkippableFact]
    public async Task The_log_says_that_the_server_refuses_a_login_in_clear_text()
    {
        var directory = CreateDirectory($"ldap.java.naming.provider.url={domain.ClearTextUrl}");

        Assert.Null(await directory.VerifyAsync("alice", SambaDomain.PasswordOf("alice")));

        Assert.Matches("cannot check passwords: .*Strong authentication is required", Log);
    }

    [SkippableTheory]
    [InlineData("ldap.java.naming.security.credentials=wrong", "it refuses ldap.java.naming.security.principal")]
    [InlineData("ldap.user.search.base=ou=none,dc=example,dc=test", "does not exist")]
    [InlineData("ldap.java.naming.security.authentication=none", "cannot be read")]
    public async Task A_search_that_fails_leaves_the_groups_unknown(string setting, string reason)
    {
        var groups = CreateDirectory(setting).Groups!;

        Assert.False(await groups.ReadAsync(CancellationToken.None));

        Assert.Null(groups.Of("alice"));
        Assert.Contains(reason, Log, StringComparison.Ordinal);
    }

    private LdapDirectory CreateDirectory(params string[] settings)
    {
        var time = new FakeTimeProvider();
        string[] arguments =
            ["start", .. domain.Settings.Concat(settings).SelectMany(setting => new[] { "--set", setting })];
        var configuration = NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, arguments), []);
        return new LdapDirectory(LdapSettings.Read(configuration.Kafka, time)!, time, _logs);
    }
}
