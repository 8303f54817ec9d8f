using System.Net;
using System.Net.Sockets;
using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Node;
using Milena.Operations.Modules.Consoles;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Startup;

/// <summary>Which services a node runs, and where they listen.</summary>
public sealed class NodeRolesTests
{
    [Fact]
    public void By_default_a_node_runs_all_services_on_their_standard_ports()
    {
        var configuration = Load();
        Assert.Equal(("127.0.0.1:8081", true), DescribeAddress(configuration.AddressOf(RegistryModule.Port)));
        Assert.Equal(("127.0.0.1:8082", true), DescribeAddress(configuration.AddressOf(RestModule.Port)));
        Assert.Equal(("127.0.0.1:8083", true), DescribeAddress(configuration.AddressOf(ConnectModule.Port)));
        Assert.Equal(("127.0.0.1:8088", true), DescribeAddress(configuration.AddressOf(SqlModule.Port)));
        Assert.Equal(("127.0.0.1:9021", true), DescribeAddress(configuration.AddressOf(ConsoleModule.Port)));
    }

    [Theory]
    [InlineData("127.0.0.1:5432")]
    [InlineData("[::1]:5432", "--sql-listen", "[::1]:8088")]
    [InlineData("10.0.0.7:5432", "--sql-listen", "10.0.0.7:8088", "--set", "milena.http.authentication=basic")]
    [InlineData(null, "--sql-listen", "0.0.0.0:8088")]
    [InlineData(null, "--sql-listen", "127.0.0.1:8098")]
    [InlineData(null, "--sql-listen", "none")]
    [InlineData(null, "--roles", "broker,rest")]
    [InlineData(null, "--postgres-listen", "none")]
    [InlineData("0.0.0.0:6543", "--postgres-listen", "0.0.0.0:6543")]
    public void The_default_PostgreSQL_address_follows_the_SQL_address_and_needs_authentication_beyond_loopback(
        string? address, params string[] options) =>
        Assert.Equal(address, Load(options).AddressOf(PostgresModule.Port)?.Address.ToString());

    [Fact]
    public void The_PostgreSQL_port_requires_the_SQL_service() => Assert.Contains(
        "needs SQL",
        Assert.Throws<StartupException>(() => Load("--sql-listen", "none", "--postgres-listen", "127.0.0.1:6543"))
            .Message);

    [Fact]
    public void The_REST_proxy_takes_its_settings_by_Confluents_names()
    {
        var rest = NodeConfiguration.Load(
            CommandLine.Parse(NodeModules.All, ["start", "--set", "kafka.rest.rate.limit.enable=true"]),
            [new("KAFKA_REST_ADVERTISED_LISTENERS", "https://node-1.example:8082")]).SettingsOf<RestSettings>();
        var unlimited = Load("--set", "kafka.rest.rate.limit.permits.per.sec=7");

        Assert.Equal((50, new Uri("https://node-1.example:8082")), (rest.RequestsPerSecond, rest.AdvertisedUrl));
        Assert.Null(unlimited.SettingsOf<RestSettings>().RequestsPerSecond);
        Assert.Contains(
            "has no effect without kafka.rest.rate.limit.enable",
            Assert.Single(unlimited.Warnings),
            StringComparison.Ordinal);
        Assert.Throws<StartupException>(() => Load("--set", "kafka.rest.advertised.listeners=node-1:8082"));
    }

    [Theory]
    [InlineData("broker", false, false, false, false, false)]
    [InlineData("broker, Registry", true, false, false, false, false)]
    [InlineData("rest,broker", false, true, false, false, false)]
    [InlineData("connect,broker", false, false, true, false, false)]
    [InlineData("broker,sql", false, false, false, true, false)]
    [InlineData("broker,console", false, false, false, false, true)]
    public void Roles_choose_the_services_that_a_node_runs(
        string roles, bool hasRegistry, bool hasRest, bool hasConnect, bool hasSql, bool hasConsole)
    {
        var configuration = Load("--roles", roles, "--registry-listen", "127.0.0.1:1");
        string[] ports = ["registry", "rest", "connect", "sql", "console"];
        Assert.Equal(
            [hasRegistry, hasRest, hasConnect, hasSql, hasConsole], ports.Select(configuration.Addresses.ContainsKey));
    }

    [Theory]
    [InlineData(
        "broker,web",
        "Unknown role 'web' in milena.roles. The roles of a node are broker, registry, rest, connect, sql, console.")]
    [InlineData("registry", "lacks 'broker'")]
    [InlineData("", "milena.roles is empty")]
    public void Invalid_roles_fail_startup(string roles, string reason) =>
        Assert.Contains(reason, Assert.Throws<StartupException>(() => Load("--roles", roles)).Message);

    [Theory]
    [InlineData("none")]
    [InlineData("")]
    public void Each_address_can_be_switched_off(string off)
    {
        var configuration = Load(
            "--registry-listen", off, "--rest-listen", off, "--connect-listen", off, "--sql-listen", off,
            "--console-listen", off,
            "--metrics-listen", off);
        Assert.Empty(configuration.Addresses);
        Assert.Null(configuration.MetricsListen);
    }

    [Fact]
    public void An_environment_variable_overrides_the_file_and_the_command_line_overrides_both()
    {
        var variables = new Dictionary<string, string>
        {
            ["MILENA_REGISTRY_LISTEN"] = "none",
            ["MILENA_NODE_ID"] = "7",
            ["MILENA_IMAGE"] = "milena:latest"
        };
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(
                file, "milena { node-id = 5, registry.listen = \"127.0.0.1:5\", rest.listen = \"127.0.0.1:6\" }");
            var configuration = NodeConfiguration.Load(
                CommandLine.Parse(NodeModules.All, ["start", "--config", file, "--node-id", "8"]), variables);
            Assert.Equal(8, configuration.NodeId);
            Assert.Null(configuration.AddressOf(RegistryModule.Port));
            Assert.Equal(("127.0.0.1:6", false), DescribeAddress(configuration.AddressOf(RestModule.Port)));
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public async Task An_explicit_service_address_that_is_in_use_or_not_local_fails_startup()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        foreach (var option in new[]
        {
            "--registry-listen", "--rest-listen", "--connect-listen", "--sql-listen", "--console-listen",
        })
        {
            var error = await Assert.ThrowsAsync<StartupException>(
                () => cluster.StartAsync(1, more: [option, taken.LocalEndpoint.ToString()!]));
            Assert.Matches($"^Cannot listen on {taken.LocalEndpoint} for the .*{option}", error.Message);

            // No machine has this address (RFC 5737).
            error = await Assert.ThrowsAsync<StartupException>(
                () => cluster.StartAsync(1, more: [option, "192.0.2.1:0", "--set", "milena.allow-open-listeners=true"]));
            Assert.Matches($"^Cannot listen on 192.0.2.1:0 for the .*{option}", error.Message);
        }
    }

    [Fact]
    public async Task A_node_starts_without_a_service_whose_default_port_is_in_use()
    {
        using var logs = new CapturedLogs();
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var defaultAddress =
            new ServiceAddress(new HostPort("127.0.0.1", ((IPEndPoint)taken.LocalEndpoint).Port), IsDefault: true);
        var folder = Directory.CreateTempSubdirectory("milena-usual-ports-");
        try
        {
            // Do not use the real default ports, which other processes on this machine may hold.
            var configuration = Load(
                "--data", folder.FullName, "--listen", "127.0.0.1:0", "--cluster-listen", "127.0.0.1:0",
                "--connect-listen", "none", "--sql-listen",
                "none", "--console-listen", "none") with
            {
                Addresses = new Dictionary<string, ServiceAddress>
                {
                    ["registry"] = defaultAddress,
                    ["rest"] = defaultAddress with { Address = new("127.0.0.1", 0) },
                },
            };
            await using var node =
                await MilenaNode.StartAsync(configuration, logs, TimeProvider.System, CancellationToken.None);
            Assert.Null(node.AddressOf(RegistryModule.Port));
            Assert.NotNull(node.AddressOf(RestModule.Port));
            var notice = Assert.Single(node.Context.ListServiceWarnings(), warning => warning.IsNotice);
            Assert.Contains($"{taken.LocalEndpoint}", notice.Problem, StringComparison.Ordinal);
            Assert.Contains(
                logs.Messages,
                message =>
                    message.StartsWith(
                        $"This node runs without the schema registry, because it cannot listen on {taken.LocalEndpoint}",
                        StringComparison.Ordinal));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static NodeConfiguration Load(params string[] arguments) =>
        NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, ["start", .. arguments]), []);

    private static (string?, bool?) DescribeAddress(ServiceAddress? address) =>
        (address?.Address.ToString(), address?.IsDefault);
}
