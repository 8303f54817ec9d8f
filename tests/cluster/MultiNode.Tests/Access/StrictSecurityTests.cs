using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Http;
using Milena.Metadata.Image;
using Milena.Node;
using Milena.Security;

namespace Milena.MultiNode.Tests.Access;

/// <summary>What <c>milena.security.strict</c> refuses, and what a node without it reports instead.</summary>
public sealed class StrictSecurityTests : IDisposable
{
    private const string Strict = "milena.security.strict=true";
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
    public void A_foreign_class_is_refused_or_reported(string name)
    {
        var error = Assert.Throws<StartupException>(() => Load(Strict, Logins, $"{name}=com.example.Checks"));

        Assert.Contains(name, error.Message, StringComparison.Ordinal);
        Assert.Equal([name], FindGaps($"{name}=com.example.Checks").IgnoredClassSettings);
        Assert.Empty(FindGaps(Strict, Logins, $"{name}=org.apache.kafka.common.Default").IgnoredClassSettings);
    }

    [Fact]
    public void A_service_without_logins_is_refused_or_reported()
    {
        var error = Assert.Throws<StartupException>(() => Load(Strict));

        Assert.Contains("would need no login", error.Message, StringComparison.Ordinal);
        Assert.NotEmpty(FindGaps(Authorizer).OpenServices);
        Assert.Empty(FindGaps(Authorizer, Logins).OpenServices);
        Assert.Empty(FindGaps().OpenServices);
    }

    [Fact]
    public void Only_a_secured_node_without_the_setting_is_lenient()
    {
        Assert.True(FindGaps(Authorizer).IsLenient);
        Assert.False(FindGaps(Authorizer, Strict, Logins).IsLenient);
        Assert.False(FindGaps().IsLenient);
    }

    [Theory]
    [InlineData("listener.name.plaintext.ssl.client.auth=required", true)]
    [InlineData("ssl.client.auth=required", true)]
    [InlineData("ssl.client.auth=requested", false)]
    public void A_listener_that_requires_certificates_makes_a_node_secured(string setting, bool isSecured)
    {
        var gaps = FindGaps("listener.security.protocol.map=PLAINTEXT:SSL", setting);

        Assert.Equal(isSecured, gaps.OpenServices.Count > 0);
    }

    [Theory]
    [InlineData("milena.cluster-listen=192.0.2.1:4053")]
    [InlineData("milena.quorum-listen=192.0.2.1:4054")]
    public void The_ports_between_secured_nodes_are_reported_without_TLS(string address)
    {
        Assert.True(FindGaps(Authorizer, Strict, Logins, address).HasOpenClusterPorts);
        Assert.False(FindGaps(Authorizer, address, "milena.cluster-tls=true").HasOpenClusterPorts);
        Assert.False(FindGaps(Authorizer).HasOpenClusterPorts);
        Assert.False(FindGaps(address).HasOpenClusterPorts);
    }

    [Theory]
    [InlineData("milena.http.allowed-hosts=localhost")]
    [InlineData("milena.http.tls=true")]
    [InlineData(Logins)]
    public void A_service_that_is_open_to_DNS_rebinding_is_reported(string remedy)
    {
        const string AllAddresses = "milena.connect.listen=0.0.0.0:8083";

        Assert.Equal(["connectors"], FindGaps(AllAddresses).ServicesWithoutHostCheck);
        Assert.Empty(FindGaps(AllAddresses, remedy).ServicesWithoutHostCheck);
        Assert.Empty(FindGaps().ServicesWithoutHostCheck);
    }

    [Fact]
    public void Super_users_without_a_password_are_reported_if_tokens_can_name_them()
    {
        string[] settings =
        [
            Authorizer,
            "super.users=User:node;User:root;Group:admins;Service:sql",
            "sasl.jaas.config=PlainLoginModule required user_node=secret;",
        ];

        Assert.Empty(FindGaps(settings).ExternalSuperUsers);
        Assert.Equal(
            ["root"], FindGaps([.. settings, "sasl.oauthbearer.jwks.endpoint.url=file:///keys"]).ExternalSuperUsers);
    }

    [Fact]
    public void Open_tabs_and_streams_are_checked_every_minute_unless_an_interval_is_set()
    {
        Assert.Equal(TimeSpan.Zero, GetMaxSession(Logins));
        Assert.Equal(TimeSpan.FromMinutes(1), GetMaxSession(Logins, Strict));
        Assert.Equal(TimeSpan.FromSeconds(5), GetMaxSession(Logins, Strict, "connections.max.reauth.ms=5000"));
    }

    [Theory]
    [InlineData("127.0.0.1", true)]
    [InlineData("::1", true)]
    [InlineData("::ffff:127.0.0.1", true)]
    [InlineData("192.0.2.1", false)]
    public async Task A_node_without_logins_is_drained_only_from_loopback(string client, bool isAllowed)
    {
        var context = new DefaultHttpContext { Connection = { RemoteIpAddress = IPAddress.Parse(client) } };

        var error = await Record.ExceptionAsync(() => new DrainGuard(security: null).AuthorizeAsync(context));

        Assert.Equal(isAllowed, error is not RejectedException);
    }

    [SkippableTheory]
    [InlineData(null, false, "700")]
    [InlineData("755", false, "755")]
    [InlineData("755", true, "750")]
    [InlineData("1777", true, "1777")]
    public void A_data_directory_is_closed_if_it_is_new_or_the_node_is_strict(
        string? mode, bool isStrict, string expected)
    {
        if (OperatingSystem.IsWindows())
        {
            throw new SkipException("Windows has no modes");
        }

        if (mode is not null)
        {
            Directory.CreateDirectory(Data).UnixFileMode = (UnixFileMode)Convert.ToInt32(mode, 8);
        }

        PrivateDirectories.Protect(Load(Logins, $"milena.security.strict={isStrict}"), NullLogger.Instance);

        Assert.Equal(expected, Convert.ToString((int)File.GetUnixFileMode(Data), 8));

        // The test's own folder keeps other accounts out.
        Assert.False(PrivateDirectories.IsOpenToAll(Data));
    }

    private static LoginMechanisms CreateLogins(NodeConfiguration configuration) =>
        new(new MetadataStore(), AllowAllAuthorizer.Instance, TimeProvider.System, NullLogger.Instance)
        {
            Settings = configuration.Kafka,
        };

    private TimeSpan GetMaxSession(params string[] settings)
    {
        var configuration = Load(settings);
        var http = new NodeHttp(
            configuration,
            CreateLogins(configuration),
            AllowAllAuthorizer.Instance,
            audit: null,
            TimeProvider.System,
            NullLogger.Instance);
        return http.Security!.MaxSession;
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
