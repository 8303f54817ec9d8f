using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Milena.Connect.Runtime;
using Milena.Host.Modules;
using Milena.Node;
using Milena.SchemaRegistry;
using Milena.Sql.Server;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Startup;

public sealed class OnDemandServiceTests
{
    /// <summary>
    /// Matches the assemblies of servers other than the registry. Omits the assemblies that hold the SQL and console
    /// settings, because a build that is not precompiled always loads them.
    /// </summary>
    private const string OtherServers =
        @"MudBlazor|Milena\.(Connect\.Runtime|Connectors|RestProxy|Streams|Sql\.Server\.Postgres)";

    private static readonly string[] AllPorts =
        [
            .. NodeModules.All.SelectMany(module => module.Ports)
                .SelectMany(port => new[] { port.Option, "127.0.0.1:0" }),
        ];

    [SkippableFact]
    public async Task An_idle_node_loads_no_server_and_a_request_loads_only_the_requested_server()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "it reads /proc");
        using var node = new NodeProcess();
        node.Variables.Keys.Where(name => name.StartsWith("KSQL_", StringComparison.Ordinal))
            .ToList()
            .ForEach(name => node.Variables.Remove(name));
        node.Start(AllPorts).AwaitOutput("kcat");

        Assert.Empty(FindLoadedAssemblies(@"Microsoft\.AspNetCore|System\.Configuration|Milena\.SchemaRegistry"));
        Assert.Empty(FindLoadedAssemblies(OtherServers));

        using var http = new HttpClient { Timeout = Wait.Timeout };
        Assert.Equal(
            "[]",
            await http.GetStringAsync($"{Regex.Match(node.Greeting, @"schema registry +(\S+)").Groups[1]}/subjects"));
        Assert.NotEmpty(FindLoadedAssemblies(@"Milena\.SchemaRegistry"));
        Assert.Empty(FindLoadedAssemblies(OtherServers));
        Assert.Equal(0, node.Stop());

        IEnumerable<string> FindLoadedAssemblies(string prefixes) =>
            Regex.Matches(File.ReadAllText($"/proc/{node.ProcessId}/maps"), $@"/({prefixes})[\w.]*\.dll")
                .Select(file => file.Value)
                .Distinct();
    }

    [SkippableFact]
    public async Task An_idle_node_stops_cleanly_after_an_upgrade_has_removed_service_assemblies()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "it deletes files that are in use");
        using var node = new NodeProcess();
        var installed = Directory.CreateTempSubdirectory("milena-installed-");
        try
        {
            // Copy with cp: if this process wrote the executable while another test forked, Linux could refuse to run
            // it.
            var copy = await ExternalProgram.RunAsync(
                "cp", ["-R", $"{Path.GetDirectoryName(NodeProcess.Program)}/.", installed.FullName]);
            Assert.Equal(0, copy.ExitCode);
            node.Executable = Path.Combine(installed.FullName, "milena");
            node.Start(AllPorts).AwaitOutput("kcat");

            installed.GetFiles("Milena.*.dll")
                .Where(file => Regex.IsMatch(file.Name, "Client|Connect|Rest|Schema|Sql|WebConsole"))
                .ToList().ForEach(file => file.Delete());

            Assert.True(node.Stop() == 0, node.Output);
            Assert.DoesNotContain("Could not load", node.Output, StringComparison.Ordinal);
        }
        finally
        {
            installed.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task Services_whose_topics_exist_are_loaded_during_startup()
    {
        await using var cluster = await InProcessCluster.StartedAsync(NodeModules.All);
        foreach (var topic in new[]
        {
            new RegistryOptions().Topic,
            new ConnectOptions().ConfigTopic,
            new SqlOptions().CommandTopic,
        })
        {
            cluster.CreateTopic(askedAt: 1, topic, replicationFactor: 1);
        }

        await cluster.StopAsync(1);
        var node = await cluster.StartAsync(1, more: AllPorts);

        Assert.Equal(
            ["registry", "connect", "sql"],
            node.Context.All<IServiceEndpoint>()
                .Where(service => service.Routes.Any())
                .Select(service => service.Port.Key));
    }

    [Fact]
    public async Task Creating_a_services_topic_loads_it_on_other_nodes_and_a_load_failure_closes_only_its_port()
    {
        await using var cluster =
            await InProcessCluster.StartedAsync([new BrokenModule()], 2, BrokenModule.Port.Option, "127.0.0.1:0");
        var service = cluster[2].Context.Get<BrokenService>();
        Assert.False(service.Called.Task.IsCompleted);

        cluster.CreateTopic(askedAt: 1, service.WorkTopic, replicationFactor: 1);
        await service.Called.Task.InTime();
        await service.LoadAsync().InTime();

        Assert.Null(service.Address);
        Assert.Equal(
            ["The sample failed to load: No file."],
            await service.FindWarningsAsync(Wait.Timeout, CancellationToken.None));
        Assert.False(cluster[2].Ended.IsCompleted);
    }

    [Fact]
    public async Task A_service_stopped_before_its_first_use_frees_its_port_and_never_loads()
    {
        var port = FreePorts.One();
        await using var cluster =
            await InProcessCluster.StartedAsync([new BrokenModule()], 1, BrokenModule.Port.Option, $"127.0.0.1:{port}");
        var service = cluster[1].Context.Get<BrokenService>();

        await cluster.StopAsync(1);
        await service.LoadAsync().InTime();

        Assert.False(service.Called.Task.IsCompleted);
        using var client = new TcpClient();
        await Assert.ThrowsAsync<SocketException>(() => client.ConnectAsync(IPAddress.Loopback, port));
    }

    [Fact]
    public async Task A_load_that_runs_out_of_memory_is_retried_on_the_same_port()
    {
        var port = FreePorts.One();
        await using var cluster =
            await InProcessCluster.StartedAsync([new BrokenModule()], 1, BrokenModule.Port.Option, $"127.0.0.1:{port}");
        var service = cluster[1].Context.Get<BrokenService>();
        service.NextFailure = new InsufficientMemoryException();

        await service.LoadAsync().InTime();

        Assert.Equal(port, service.Address?.Port);
        Assert.Empty(await service.FindWarningsAsync(Wait.Timeout, CancellationToken.None));
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, port);
    }

    private sealed class BrokenModule : NodeModule
    {
        public static ServicePort Port { get; } = new("sample", "sample", 0, "nothing is served");

        public override IReadOnlyList<ServicePort> Ports => [Port];

        public override void AddTo(NodeContext node) => node.Add(new BrokenService(node));
    }

    private sealed class BrokenService(NodeContext node) : OnDemandService(node, BrokenModule.Port)
    {
        public TaskCompletionSource Called { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Exception? NextFailure { get; set; } = new IOException("No file.");

        public override string Name => "sample";

        public override string WorkTopic => "work";

        protected override Task StartServerAsync(IPEndPoint listen)
        {
            Called.TrySetResult();
            var failure = NextFailure;
            NextFailure = null;
            return failure is null ? Task.CompletedTask : Task.FromException(failure);
        }
    }
}
