using System.Net;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Http;
using Milena.Metadata.Image;
using Milena.Node;
using Milena.Security;

namespace Milena.MultiNode.Tests.Access;

/// <summary>The rules that close the ways around logins and ACLs, and the default logins of a secured node.</summary>
public sealed class StrictSecurityTests : IDisposable
{
    private const string Logins = "milena.http.authentication=basic";
    private const string Authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-strict-");

    private string Data => Path.Combine(_folder.FullName, "data");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("create.topic.policy.class.name")]
    [InlineData("alter.config.policy.class.name")]
    [InlineData("principal.builder.class")]
    [InlineData("listener.name.clients.oauthbearer.sasl.oauthbearer.jwt.validator.class")]
    [InlineData("listener.name.clients.plain.sasl.server.callback.handler.class")]
    public void A_foreign_class_is_refused(string name)
    {
        var error = Assert.Throws<StartupException>(() => Load($"{name}=com.example.Checks"));

        Assert.Contains(name, error.Message, StringComparison.Ordinal);
        Assert.False(Load($"{name}=org.apache.kafka.common.Default").IsSecured);
    }

    [Theory]
    [InlineData("milena.security.strict")]
    [InlineData("milena.connect.files.strict")]
    public void The_rules_cannot_be_turned_off(string name)
    {
        var error = Assert.Throws<StartupException>(() => Load($"{name}=false"));

        Assert.Contains("remove the setting", error.Message, StringComparison.Ordinal);
        Assert.Empty(Load($"{name}=true").Warnings);
    }

    [Fact]
    public void A_secured_node_refuses_services_without_logins()
    {
        const string NoLogins = "milena.http.authentication=none";

        var error = Assert.Throws<StartupException>(() => Load(Authorizer, NoLogins));

        Assert.Contains($"Set {Logins}", error.Message, StringComparison.Ordinal);
        Assert.True(Load(Authorizer, NoLogins, "milena.roles=broker").IsSecured);
    }

    [Theory]
    [InlineData("", "PLAINTEXT")]
    [InlineData("", "SSL", "ssl.client.auth=requested")]
    [InlineData("basic", "PLAINTEXT", Authorizer)]
    [InlineData("basic", "SASL_PLAINTEXT")]
    [InlineData("basic tls", "SASL_SSL", "ssl.client.auth=required")]
    [InlineData("basic", "SASL_SSL", "milena.http.tls=false")]
    [InlineData("basic", "SASL_SSL", Logins)]
    [InlineData("bearer tls", "SASL_SSL", "listener.name.plaintext.sasl.enabled.mechanisms=OAUTHBEARER")]
    [InlineData("basic bearer", "SASL_PLAINTEXT", "sasl.enabled.mechanisms=OAUTHBEARER,PLAIN")]
    [InlineData("basic tls Required", "SSL", "ssl.client.auth=required")]
    [InlineData("basic tls Required", "SSL", "listener.name.plaintext.ssl.client.auth=required")]
    [InlineData("tls Required", "SASL_SSL", "ssl.client.auth=required", "milena.http.tls=true")]
    public void The_services_follow_the_listener_unless_their_logins_are_set(
        string expected, string protocol, params string[] settings)
    {
        var configuration = Load([$"listener.security.protocol.map=PLAINTEXT:{protocol}", .. settings]);

        string[] words =
        [
            .. configuration.Http.Authentication,
            configuration.Http.HasTls ? "tls" : "None",
            $"{NodeHttp.CertificatesOf(configuration)}",
        ];
        Assert.Equal(expected, string.Join(' ', words.Where(word => word != "None")));
        Assert.Equal(expected.Length > 0, configuration.IsSecured);
    }

    [Theory]
    [InlineData("alice:secret", true)]
    [InlineData("node:secret", false)]
    public async Task The_services_take_the_users_of_the_listener_for_clients(string login, bool isAccepted)
    {
        var http = CreateHttp(
            "listeners=BROKERS://127.0.0.1:1,CLIENTS://127.0.0.1:2",
            "listener.security.protocol.map=BROKERS:SASL_PLAINTEXT,CLIENTS:SASL_PLAINTEXT",
            "inter.broker.listener.name=BROKERS",
            "sasl.enabled.mechanisms=PLAIN",
            "listener.name.brokers.plain.sasl.jaas.config=PlainLoginModule required user_node=secret;",
            "listener.name.clients.plain.sasl.jaas.config=PlainLoginModule required user_alice=secret;",
            "connection.failed.authentication.delay.ms=0");

        var header = $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes(login))}";
        var caller = await http.Security!.Logins!.LogInAsync(header, null, "127.0.0.1", CancellationToken.None);

        Assert.Equal(isAccepted, caller is not null);
    }

    [Fact]
    public void The_ports_between_secured_nodes_are_reported_while_their_login_is_optional()
    {
        Assert.True(FindGaps(Authorizer, Logins, "milena.cluster-login=optional").HasOpenClusterPorts);
        Assert.False(FindGaps(Authorizer, Logins).HasOpenClusterPorts);
    }

    [Fact]
    public void Only_an_external_super_user_leaves_its_name_to_tokens_and_directories()
    {
        string[] settings =
        [
            Authorizer,
            "super.users=User:node;User:root;External:ada;Group:admins;Service:sql",
            "sasl.jaas.config=PlainLoginModule required user_node=secret;",
        ];

        Assert.Equal(
            ["ANONYMOUS", "node", "root"], CreateLogins(Load(settings)).LocalUsers.Order(StringComparer.Ordinal));
        Assert.Empty(FindGaps([.. settings, "sasl.oauthbearer.jwks.endpoint.url=file:///keys"]).ExternalSuperUsers);
    }

    [Theory]
    [InlineData("127.0.0.1", true)]
    [InlineData("::1", true)]
    [InlineData("::ffff:127.0.0.1", true)]
    [InlineData("192.0.2.7", true)]
    [InlineData("192.0.2.1", false)]
    public async Task A_node_without_logins_is_drained_only_from_its_machine(string client, bool isAllowed)
    {
        var context = new DefaultHttpContext
        {
            Connection = { RemoteIpAddress = IPAddress.Parse(client), LocalIpAddress = IPAddress.Parse("192.0.2.7") },
            Request = { Method = HttpMethods.Post },
        };
        var guard = new MetricsGuard(needsLogin: false, security: null);

        var error = await Record.ExceptionAsync(() => guard.AuthorizeAsync(context));

        Assert.Equal(isAllowed, error is not RejectedException);
    }

    [SkippableTheory]
    [InlineData(null, "700")]
    [InlineData("755", "750")]
    [InlineData("1777", "1777")]
    public void A_data_directory_is_closed_unless_accounts_share_it(string? mode, string expected)
    {
        if (OperatingSystem.IsWindows())
        {
            throw new SkipException("Windows has no modes");
        }

        if (mode is not null)
        {
            Directory.CreateDirectory(Data).UnixFileMode = (UnixFileMode)Convert.ToInt32(mode, 8);
        }

        PrivateDirectories.Protect(Load(), NullLogger.Instance);

        Assert.Equal(expected, Convert.ToString((int)File.GetUnixFileMode(Data), 8));
    }

    private static LoginMechanisms CreateLogins(NodeConfiguration configuration) =>
        new(new MetadataStore(), AllowAllAuthorizer.Instance, TimeProvider.System, NullLogger.Instance)
        {
            Settings = configuration.Kafka,
        };

    private NodeHttp CreateHttp(params string[] settings)
    {
        var configuration = Load(settings);
        return new NodeHttp(
            configuration,
            CreateLogins(configuration),
            AllowAllAuthorizer.Instance,
            audit: null,
            TimeProvider.System,
            NullLogger.Instance);
    }

    private SecurityGaps FindGaps(params string[] settings)
    {
        var configuration = Load(settings);
        var logins = CreateLogins(configuration);
        return new SecurityReporter(configuration, new MetadataStore(), logins, groups: null).FindGaps();
    }

    private NodeConfiguration Load(params string[] settings)
    {
        string[] arguments = ["--data", Data, .. settings.SelectMany(setting => new[] { "--set", setting })];
        return NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, arguments), []);
    }
}
