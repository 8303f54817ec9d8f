using System.Net;
using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Node;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Startup;

/// <summary>The settings, the identity and the logins of a node without the broker role.</summary>
/// <remarks>
/// These tests start the node directly, because <see cref="InProcessCluster"/> starts only brokers.
/// </remarks>
public sealed class RemoteClusterTests : IDisposable
{
    private const string Authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-no-broker-");

    [Theory]
    [InlineData("--bootstrap-server HOST:PORT", "--bootstrap-server", "")]
    [InlineData("takes HOST:PORT", "--bootstrap-server", "broker")]
    [InlineData("takes HOST:PORT", "--bootstrap-server", ":9092")]
    [InlineData("takes HOST:PORT", "--bootstrap-server", "broker:0")]
    [InlineData("takes HOST:PORT", "--bootstrap-server", "a/b:9092")]
    [InlineData("would serve nothing", "--registry-listen", "none")]
    [InlineData("security.protocol", "--set", "milena.client.security.protocol=TLS")]
    [InlineData("connect.url must be one URL", "--set", "milena.client.connect.url=worker:8083")]
    [InlineData("it takes User:NAME", "--set", "milena.default-owner=Service:connect")]
    [InlineData("cannot be read", "--client-config", "missing.properties")]
    public void An_invalid_setting_fails_startup(string reason, params string[] options) =>
        Assert.Contains(
            reason,
            Assert.Throws<StartupException>(() => Load("127.0.0.1:1", options)).Message,
            StringComparison.Ordinal);

    [Theory]
    [InlineData("needs a login by SCRAM or PLAIN", Authorizer)]
    [InlineData(
        "permissions of basic.auth.user.info",
        Authorizer,
        "milena.roles=console",
        "milena.client.basic.auth.user.info=node:secret",
        "milena.client.security.protocol=SASL_PLAINTEXT",
        "milena.client.sasl.mechanism=PLAIN",
        "milena.client.sasl.jaas.config=PlainLoginModule required username=node password=secret;")]
    [InlineData(
        Authorizer,
        "milena.client.security.protocol=SASL_PLAINTEXT",
        "milena.client.sasl.mechanism=PLAIN",
        "milena.client.sasl.jaas.config=PlainLoginModule required username=node password=secret;")]
    [InlineData("milena.allow-shared-login=true", "milena.client.basic.auth.user.info=node:secret")]
    public async Task Settings_that_would_let_users_past_the_ACLs_fail_startup(string reason, params string[] settings)
    {
        var configuration = Load("127.0.0.1:1", [.. settings.SelectMany(setting => new[] { "--set", setting })]);

        var error = await Assert.ThrowsAsync<StartupException>(
            () => MilenaNode.StartAsync(configuration, NullLoggerFactory.Instance, TimeProvider.System, Wait.Token()));

        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_bootstrap_address_may_begin_with_the_name_of_a_listener() =>
        Assert.Equal("my_broker:1,[::1]:2", Load("SASL_SSL://my_broker:1, PLAINTEXT://[::1]:2").Remote!.Servers);

    [Fact]
    public void Client_settings_are_merged_from_file_environment_and_command_line_and_a_typo_causes_a_warning()
    {
        var file = Path.Combine(_folder.FullName, "client.properties");
        File.WriteAllLines(
            file,
            ["bootstrap.servers=file:1", "connect.url=http://file", "ksql.url=http://file", "security.protcol=SSL"]);
        var configuration = NodeConfiguration.Load(
            CommandLine.Parse(
                NodeModules.All, ["--roles", "console", "--client-config", file, "--bootstrap-server", "typed:1"]),
            [new("MILENA_CLIENT_BOOTSTRAP_SERVERS", "variable:1"), new("MILENA_CLIENT_KSQL_URL", "http://variable")]);

        var remote = configuration.Remote!;
        Assert.Equal(
            ("typed:1", "file", "variable"),
            (remote.Servers, remote.UrlOf("connect.url")!.Host, remote.UrlOf("ksql.url")!.Host));
        Assert.Contains("security.protcol", Assert.Single(configuration.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void A_bootstrap_address_is_refused_without_roles_and_has_no_effect_on_a_broker()
    {
        var commandLine = CommandLine.Parse(NodeModules.All, ["--bootstrap-server", "127.0.0.1:1"]);
        Assert.Contains(
            "--roles", Assert.Throws<StartupException>(() => NodeConfiguration.Load(commandLine, [])).Message,
            StringComparison.Ordinal);
        Assert.Contains(
            "has no effect",
            Assert.Single(Load("127.0.0.1:1", "--roles", "broker,registry").Warnings),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_keeps_its_id_across_restarts_and_cannot_share_its_data_directory()
    {
        await using var cluster = await InProcessCluster.StartedAsync();
        int id;
        await using (var node = await StartAsync(cluster))
        {
            id = node.NodeId;
            Assert.Equal(cluster[1].ClusterId, node.ClusterId);
            await using var same = await StartAsync(cluster);
            Assert.Contains(
                "--data", Assert.Throws<StartupException>(() => same.NodeId).Message, StringComparison.Ordinal);
            await using var other = await StartAsync(cluster, "--data", Path.Combine(_folder.FullName, "other"));
            Assert.NotEqual(id, other.NodeId);
        }

        await using var again = await StartAsync(cluster);
        Assert.Equal(id, again.NodeId);
    }

    [Fact]
    public async Task Basic_authentication_requires_configured_users_and_protects_the_service()
    {
        await using var cluster = await InProcessCluster.StartedAsync();
        string[] basic = ["--set", "milena.http.authentication=basic"];
        var error = await Assert.ThrowsAsync<StartupException>(() => StartAsync(cluster, basic));
        Assert.Contains("listener.name.http.plain.sasl.jaas.config", error.Message, StringComparison.Ordinal);

        await using var node = await StartAsync(
            cluster,
            [
                .. basic, "--set",
                "listener.name.http.plain.sasl.jaas.config=PlainLoginModule required user_ann=\"secret\";",
            ]);
        using var http = new HttpClient { BaseAddress = node.AddressOf(RegistryModule.Port) };
        foreach (var (login, status) in new[]
        {
            ("ann:wrong", HttpStatusCode.Unauthorized),
            ("ann:secret", HttpStatusCode.OK),
        })
        {
            http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue(
                "Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
            using var response = await http.GetAsync("subjects");
            Assert.Equal(status, response.StatusCode);
        }
    }

    [Fact]
    public async Task Credentials_rejected_by_the_cluster_fail_startup()
    {
        await using var cluster = await InProcessCluster.StartedAsync(
            1,
            "--set", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
            "--set", "sasl.mechanism.inter.broker.protocol=PLAIN",
            "--set", "sasl.enabled.mechanisms=PLAIN",
            "--set",
            "sasl.jaas.config=PlainLoginModule required username=\"node\" password=\"right\" user_node=\"right\";");
        static string[] Login(string password) =>
        [
            "--set", "milena.client.security.protocol=SASL_PLAINTEXT", "--set", "milena.client.sasl.mechanism=PLAIN",
            "--set",
            $"milena.client.sasl.jaas.config=PlainLoginModule required username=\"node\" password=\"{password}\";",
            "--set", "milena.allow-shared-login=true",
        ];

        var error = await Assert.ThrowsAsync<StartupException>(() => StartAsync(cluster, Login("wrong")));
        Assert.Contains("refuses this node's credentials", error.Message, StringComparison.Ordinal);
        await using var node = await StartAsync(cluster, Login("right"));
        Assert.Empty(node.Health.NotReady());
    }

    [Fact]
    public async Task A_node_sends_the_alerts_of_its_connectors()
    {
        var alerts = Channel.CreateUnbounded<JsonNode>();
        await using var receiver = await MockHttpServer.StartAsync(
            async context => alerts.Writer.TryWrite((await JsonNode.ParseAsync(context.Request.Body))!));
        await using var cluster = await InProcessCluster.StartedAsync(1, "--set", "offsets.topic.num.partitions=1");
        await using var client = cluster[1].CreateClient();
        await client.SendAsync<string, string>("orders", null, "no JSON");
        await using var node = await StartAsync(
            cluster, "--roles", "connect", "--connect-listen", "127.0.0.1:0", "--data",
            Path.Combine(_folder.FullName, "data"),
            "--set", $"milena.alerts.webhook.url={receiver.Address}",
            "--set", "milena.alerts.interval-ms=200", "--set", "milena.alerts.hold-ms=0");

        using var http = new HttpClient { BaseAddress = node.AddressOf(ConnectModule.Port) };
        using var response = await http.PutAsJsonAsync("connectors/archive/config", new Dictionary<string, string>
        {
            ["connector.class"] = "FileStreamSink",
            ["topics"] = "orders",
            ["file"] = Path.Combine(_folder.FullName, "archive.txt"),
            ["value.converter"] = "JsonConverter",
        });
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());

        var alert = await alerts.Reader.ReadAllAsync(Wait.Token())
            .FirstAsync(sent => (string?)sent["id"] == "FailedConnectors archive");
        Assert.Equal("firing", (string?)alert["status"]);
        Assert.Equal(cluster[1].ClusterId, (string?)alert["cluster"]);
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private Task<MilenaNode> StartAsync(InProcessCluster cluster, params string[] options) =>
        MilenaNode.StartAsync(
            Load(cluster.BootstrapServers, options), NullLoggerFactory.Instance, TimeProvider.System, Wait.Token());

    private NodeConfiguration Load(string brokers, params string[] options) => NodeConfiguration.Load(
        CommandLine.Parse(
            NodeModules.All,
            [
                "--roles", "registry", "--bootstrap-server", brokers, "--registry-listen", "127.0.0.1:0", "--data",
                _folder.FullName, .. options,
            ]),
        []);
}
