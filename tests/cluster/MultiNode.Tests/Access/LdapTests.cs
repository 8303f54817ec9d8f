using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Time.Testing;
using Milena.Client;
using Milena.Data.Modules;
using Milena.Host.Configuration;
using Milena.Host.Ldap;
using Milena.Node;
using Milena.Operations.Access;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Access;

/// <summary>Passwords and groups from OpenLDAP.</summary>
[Trait("Set", "Full")]
public sealed class LdapTests(OpenLdap ldap) : IClassFixture<OpenLdap>, IDisposable
{
    private const string SkipReason = "slapd is not installed.";

    private readonly CapturedLogs _logs = new();
    private readonly FakeTimeProvider _time = new();

    public void Dispose() => _logs.Dispose();

    [SkippableTheory]
    [InlineData("alice", "alice-päss", true)]
    [InlineData("smith, j(*)", "smith, j(*)-päss", true)]
    [InlineData("alice", "bob-päss", false)]
    [InlineData("carol", "carol-päss", false)]
    [InlineData("alice", "", false)]
    [InlineData("alice", "\0", false)]
    [InlineData("alice", "alice-päss\0more", false)]
    [InlineData("ALICE", "alice-päss", false)]
    [InlineData("alice ", "alice-päss", false)]
    [InlineData("al*", "alice-päss", false)]
    [InlineData("alice)(", "alice-päss", false)]
    public async Task A_user_logs_in_with_its_exact_name_and_its_password(string user, string password, bool isRight)
    {
        Assert.Equal(isRight, await CreateDirectory().VerifyAsync(user, password) is not null);
        Assert.DoesNotContain(
            _logs.Messages, message => message.Contains("cannot check passwords", StringComparison.Ordinal));
    }

    [SkippableTheory]
    [InlineData("ldap.search.mode=GROUPS")]
    [InlineData("ldap.java.naming.security.authentication=none")]
    [InlineData(
        "ldap.search.mode=USERS",
        "ldap.user.memberof.attribute=seeAlso",
        "ldap.user.memberof.attribute.pattern=cn=(.*),ou=groups,.*")]
    public async Task Groups_are_read_page_by_page(params string[] settings)
    {
        var directory = CreateDirectory(settings);
        Assert.Null(directory.Groups!.Of("alice"));
        Assert.True(await directory.Groups.ReadAsync(CancellationToken.None), string.Join('\n', _logs.Messages));
        Assert.Equal(["ops", "sales"], directory.Groups.Of("alice")!.Order(StringComparer.Ordinal));
        Assert.Equal(["sales"], directory.Groups.Of("smith, j(*)")!);
        Assert.Empty(directory.Groups.Of("carol")!);
        Assert.NotNull(await directory.VerifyAsync("bob", "bob-päss"));
        Assert.Null(await directory.VerifyAsync("bob", "wrong"));
    }

    [SkippableFact]
    public async Task Members_match_as_the_directory_compares_them_and_a_second_name_escapes_no_group()
    {
        Skip.IfNot(OpenLdap.IsInstalled, SkipReason);
        using var server = new OpenLdap();
        server.Start(("guests", ["ALICE", "Smith,  J(*)", "bob"]));
        var directory = CreateDirectory($"ldap.java.naming.provider.url={server.Url}");
        Assert.True(await directory.Groups!.ReadAsync(CancellationToken.None));

        Assert.Equal(["guests"], directory.Groups.Of("alice")!);
        Assert.Equal(["guests"], directory.Groups.Of("smith, j(*)")!);
        Assert.Null(await directory.VerifyAsync(OpenLdap.SecondNameOf("bob"), "bob-päss"));
        Assert.NotNull(await directory.VerifyAsync(OpenLdap.SecondNameOf("reader"), "reader-päss"));

        // A session ends when the directory no longer accepts its login.
        var credential = await directory.VerifyAsync(OpenLdap.SecondNameOf("admin"), "admin-päss");
        Assert.True(credential?.IsValid);
        server.Start(("guests", ["admin"]));
        Assert.True(await directory.Groups.ReadAsync(CancellationToken.None));
        _time.Advance(TimeSpan.FromMinutes(1));
        await Wait.UntilAsync(() => !credential!.IsValid);
    }

    [SkippableTheory]
    [InlineData("ldap.search.page.size=0", "size limit")]
    [InlineData("ldap.java.naming.security.credentials=wrong", "it refuses ldap.java.naming.security.principal")]
    [InlineData("ldap.group.search.filter=cn=none", "finds 0 entries")]
    [InlineData("ldap.group.search.base=ou=none", "does not exist")]
    public async Task A_failed_or_incomplete_search_leaves_the_groups_unknown(string setting, string reason)
    {
        var groups = CreateDirectory(setting).Groups!;
        Assert.False(await groups.ReadAsync(CancellationToken.None));
        Assert.Null(groups.Of("alice"));
        Assert.Contains(reason, string.Join('\n', _logs.Messages), StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task A_server_with_tls_gets_a_password_only_if_it_is_trusted()
    {
        var url = $"ldap.java.naming.provider.url={ldap.TlsUrl}";
        Assert.NotNull(
            await CreateDirectory(url, $"ldap.ssl.truststore.location={ldap.Certificates.Authority}")
                .VerifyAsync("bob", "bob-päss"));
        using var unrelatedCertificates = new TestCertificates("Another CA");
        Assert.Null(
            await CreateDirectory(url, $"ldap.ssl.truststore.location={unrelatedCertificates.Authority}")
                .VerifyAsync("bob", "bob-päss"));
        Assert.Contains("the server is not trusted", string.Join('\n', _logs.Messages), StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task An_unresponsive_server_times_out_and_a_closed_port_fails_over_to_the_next_server()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var waiting = CreateDirectory(
            $"ldap.java.naming.provider.url=ldap://{silent.LocalEndpoint}", "ldap.com.sun.jndi.ldap.read.timeout=300");
        Assert.Null(await waiting.VerifyAsync("bob", "bob-päss").AsTask().InTime());
        Assert.Contains("does not respond in time", string.Join('\n', _logs.Messages), StringComparison.Ordinal);
        var second = CreateDirectory($"ldap.java.naming.provider.url=ldap://127.0.0.1:{FreePorts.One()} {ldap.Url}");
        Assert.NotNull(await second.VerifyAsync("bob", "bob-päss"));
    }

    [SkippableFact]
    public async Task While_the_directory_is_down_groups_grant_for_five_minutes_and_deny_for_a_day()
    {
        using var server = new OpenLdap();
        var directory = CreateDirectory($"ldap.java.naming.provider.url={server.Url}");
        var groups = directory.Groups!;
        var credential = (await directory.VerifyAsync("bob", "bob-päss"))!;
        Assert.True(await groups.ReadAsync(CancellationToken.None));
        Assert.Null(groups.FindProblem());
        server.Stop();
        Assert.False(await groups.ReadAsync(CancellationToken.None));
        Assert.Contains("The groups from before count", groups.FindProblem(), StringComparison.Ordinal);
        _time.Advance(TimeSpan.FromSeconds(299));
        Assert.False(await groups.ReadAsync(CancellationToken.None));
        Assert.False(groups.IsOutdated);
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(groups.IsOutdated);
        Assert.Contains("guests", groups.Of("bob")!);

        // The outage ends no session.
        Assert.True(credential.IsValid);
        await _logs.WhenLoggedAsync("cannot check passwords");
        Assert.True(credential.IsValid);

        _time.Advance(TimeSpan.FromDays(1));
        Assert.Null(groups.Of("bob"));
        Assert.Contains("No group of it gives a permission", groups.FindProblem(), StringComparison.Ordinal);

        server.Start(("guests", ["bob"]));
        Assert.True(await groups.ReadAsync(CancellationToken.None));
        Assert.Null(groups.FindProblem());
    }

    [SkippableFact]
    public async Task Kafka_and_http_clients_get_their_group_permissions_and_are_denied_while_the_directory_is_down()
    {
        Skip.IfNot(OpenLdap.IsInstalled, SkipReason);
        using var server = new OpenLdap();
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var node = await cluster.StartAsync(1, join: "", more:
        [
            .. server.Arguments,
            "--rest-listen", "127.0.0.1:0",
            .. ToSetArguments(
                "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
                "sasl.enabled.mechanisms=PLAIN",
                "sasl.server.callback.handler.class=io.confluent.security.auth.provider.ldap.LdapAuthenticateCallbackHandler",
                "milena.http.authentication=basic",
                "super.users=User:ANONYMOUS;User:admin",
                "ldap.refresh.interval.ms=200",
                "ldap.retry.timeout.ms=0"),
        ]);
        await using var admin = node.CreateClient();
        await admin.Admin.CreateTopicAsync("orders");
        await admin.Admin.SetScramPasswordAsync("admin", "of the cluster");
        (await admin.Admin.CreateAclsAsync(
        [
            new(AclResourceType.Topic, "orders", "Group:sales", AclOperation.Read),
            new(AclResourceType.Topic, "orders", "User:bob", AclOperation.Read),
            new(AclResourceType.Topic, "orders", "Group:guests", AclOperation.All, AclPermission.Deny),
        ])).ThrowIfFailed();
        await using var alice = ClientOf("alice");
        await using var bob = ClientOf("bob");
        using var http = new HttpClient { Timeout = Wait.Timeout };

        await UntilVisibilityAsync(alice, sees: true);
        Assert.False(await CanSeeTopicAsync(bob));
        await Wait.UntilAsync(() => Status("alice:alice-päss") == HttpStatusCode.OK, () => "the proxy serves alice");
        Assert.Equal(HttpStatusCode.Forbidden, Status("bob:bob-päss"));
        Assert.Equal(
            (HttpStatusCode.Unauthorized, HttpStatusCode.OK),
            (Status("admin:admin-päss"), Status("admin:of the cluster")));
        Assert.Contains(
            "allow Group:sales read",
            Assert.Single((await ExplainAccessAsync("alice")).Checks).Reason,
            StringComparison.Ordinal);
        Assert.Contains(
            "deny Group:guests all", (await ExplainAccessAsync("bob")).Checks[0].Reason, StringComparison.Ordinal);

        // While the directory is down, groups grant nothing, and their denials stay.
        server.Stop();
        await UntilVisibilityAsync(alice, sees: false);
        Assert.False(await CanSeeTopicAsync(bob));
        Assert.Equal(HttpStatusCode.OK, Status("admin:of the cluster"));
        var duringOutage = await ExplainAccessAsync("alice");
        Assert.Equal((false, 0), (duringOutage.IsAllowed, duringOutage.Fixes.Count));
        Assert.Contains(
            duringOutage.Notes, note => note.Contains("cannot read its directory", StringComparison.Ordinal));

        // The directory returns with alice instead of bob in the denied group.
        server.Start(("guests", ["alice"]));
        await UntilVisibilityAsync(bob, sees: true);
        Assert.False(await CanSeeTopicAsync(alice));

        MilenaClient ClientOf(string user) => MilenaClient.Connect(
            cluster.BootstrapServers,
            new ClientOptions
            {
                Security = new() { Sasl = new() { Mechanism = "PLAIN", User = user, Password = $"{user}-päss" } },
            });

        static async Task<bool> CanSeeTopicAsync(MilenaClient client) =>
            (await client.Admin.DescribeTopicsAsync(["orders"])).Values.ContainsKey("orders");

        static Task UntilVisibilityAsync(MilenaClient client, bool sees) =>
            Wait.UntilAsync(async () => await CanSeeTopicAsync(client) == sees, () => $"seeing the topic is {sees}");

        Task<AccessResult> ExplainAccessAsync(string user) =>
            AccessExplainer.RequestAsync(admin.Admin, new AccessQuery(user, Produces: false, "orders"));

        HttpStatusCode Status(string login) =>
            StatusOf(http, new Uri(node.AddressOf(RestModule.Port)!, "/topics/orders/partitions"), login);
    }

    [SkippableFact]
    public async Task An_LDAP_account_logs_in_neither_as_a_configured_user_nor_as_an_unmarked_super_user()
    {
        Skip.IfNot(OpenLdap.IsInstalled, SkipReason);
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var node = await cluster.StartAsync(1, join: "", more:
        [
            .. ldap.Arguments,
            "--rest-listen", "127.0.0.1:0",
            .. ToSetArguments(
                "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
                "sasl.enabled.mechanisms=PLAIN",
                "listener.name.plaintext.plain.sasl.jaas.config=PlainLoginModule required user_admin=\"configured\";",
                "sasl.server.callback.handler.class=io.confluent.security.auth.provider.ldap.LdapAuthenticateCallbackHandler",
                "milena.http.authentication=basic",
                "super.users=User:ANONYMOUS;User:bob;External:alice"),
        ]);
        await using var client = node.CreateClient();
        await client.Admin.CreateTopicAsync("orders");
        using var http = new HttpClient { Timeout = Wait.Timeout };
        var topics = new Uri(node.AddressOf(RestModule.Port)!, "/topics/orders/partitions");

        await Wait.UntilAsync(
            () => StatusOf(http, topics, "alice:alice-päss") == HttpStatusCode.OK, () => "the proxy serves alice");
        Assert.Equal(HttpStatusCode.Unauthorized, StatusOf(http, topics, "admin:admin-päss"));
        Assert.Equal(HttpStatusCode.Unauthorized, StatusOf(http, topics, "bob:bob-päss"));
    }

    [SkippableTheory]
    [InlineData("ldap.java.naming.provider.url=http://127.0.0.1", "is no value for ldap.java.naming.provider.url")]
    [InlineData("ldap.java.naming.security.credentials=", "needs a password")]
    [InlineData("ldap.group.member.attribute.pattern=uid=.*", "needs brackets around the name")]
    [InlineData("ldap.java.naming.security.authentication=GSSAPI", "must be one of")]
    public void An_invalid_setting_fails_startup(string setting, string reason)
    {
        Skip.IfNot(OpenLdap.IsInstalled, SkipReason);
        Assert.Contains(
            reason, Assert.Throws<StartupException>(() => CreateDirectory(setting)).Message, StringComparison.Ordinal);
    }

    private static HttpStatusCode StatusOf(HttpClient http, Uri address, string login)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, address);
        request.Headers.Authorization = new AuthenticationHeaderValue(
            "Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
        using var response = http.Send(request);
        return response.StatusCode;
    }

    private static IEnumerable<string> ToSetArguments(params string[] settings) =>
        settings.SelectMany(setting => new[] { "--set", setting });

    private LdapDirectory CreateDirectory(params string[] settings)
    {
        Skip.IfNot(OpenLdap.IsInstalled, SkipReason);
        var configuration = NodeConfiguration.Load(
            CommandLine.Parse(NodeModules.All, ["start", .. ldap.Arguments, .. ToSetArguments(settings)]), []);
        return new LdapDirectory(LdapSettings.Read(configuration.Kafka, _time)!, _time, _logs);
    }
}
