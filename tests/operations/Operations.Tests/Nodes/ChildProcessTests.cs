using System.Globalization;
using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Operations.Diagnostics;
using Milena.Operations.Tests.Diagnostics;
using Milena.Support;

namespace Milena.Operations.Tests.Nodes;

/// <summary>Runs a real node whose services have a child process.</summary>
[Trait("Set", "Full")]
public sealed class ChildProcessTests : IDisposable
{
    private const string NightlyOnlyReason = "Starts several processes: nightly.";

    private readonly NodeProcess _node = new();
    private readonly HttpClient _http = new() { Timeout = Wait.Timeout };
    private readonly int _registryPort = FreePorts.One();
    private readonly int _metricsPort = FreePorts.One();

    public ChildProcessTests()
    {
        _node.Variables[NodeChildren.Variable] = "true";
        _node.Variables["MILENA_REGISTRY_LISTEN"] = $"127.0.0.1:{_registryPort}";
        _node.Variables["MILENA_METRICS_LISTEN"] = $"127.0.0.1:{_metricsPort}";
    }

    private string Registry => $"http://127.0.0.1:{_registryPort}";

    public void Dispose()
    {
        _http.Dispose();
        _node.Dispose();
    }

    [Fact]
    public async Task A_killed_child_returns_without_disturbing_a_producer_and_ends_with_its_parent()
    {
        _node.Start();
        Assert.Contains(Registry, ReadGreeting(), StringComparison.Ordinal);
        await RegisterSchemaAsync();
        await using var client = MilenaClient.Connect(_node.Address);
        await client.Admin.CreateTopicAsync("orders", 1);

        var replacing = Task.Run(_node.ReplaceChild);
        var expectedOffset = 0L;
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        do
        {
            var sent = await client.Producer.SendAsync("orders", null, new byte[1]);
            Assert.Equal(expectedOffset++, sent.Offset);
        }
        while (await pace.WaitForNextTickAsync() && !replacing.IsCompleted);

        await replacing;
        Assert.Equal("""["orders-value"]""", await _http.GetStringAsync($"{Registry}/subjects"));
        var page = await Wait.UntilAsync(
            ReadMetricsAsync, page => page.Contains("\nmilena_schema_registry_subjects 1\n", StringComparison.Ordinal));
        Assert.Contains("\nmilena_services_child_failures_total 1\n", page, StringComparison.Ordinal);
        Assert.Distinct(page.Split('\n').Where(line => line.StartsWith("# TYPE", StringComparison.Ordinal)));

        _node.Kill();
        await Wait.UntilAsync(() => IsFree(_registryPort));
    }

    [SkippableFact]
    [FollowsAdvice(typeof(FailedChildProcesses))]
    public async Task A_child_that_is_down_or_keeps_failing_raises_an_alert_and_leaves_the_node_ready()
    {
        Skip.IfNot(TestProfile.IsNightly && OperatingSystem.IsLinux(), NightlyOnlyReason);
        var queries = Path.Combine(_node.Data, "queries.sql");
        await File.WriteAllTextAsync(queries, "");
        string[] settings = ["--set", $"ksql.queries.file={queries}"];
        _node.Start(settings);
        await using var alerts = new AlertWatch(_node.Address);

        // Without the file, no later child can start.
        File.Delete(queries);
        SignalChild("KILL");
        _node.AwaitOutput("starts again in 0.5 s: it was killed");
        await alerts.WaitForAlertAsync<FailedChildProcesses>("times in 15 minutes: The settings for SQL are wrong");
        var readiness = await _http.GetStringAsync($"http://127.0.0.1:{_metricsPort}/health/ready");
        Assert.Contains("services is down", readiness, StringComparison.Ordinal);
        Assert.Contains("\nmilena_services_child_up 0\n", await ReadMetricsAsync(), StringComparison.Ordinal);

        await File.WriteAllTextAsync(queries, "");
        _node.AwaitOutput("The services run again");

        // A restart spares the test the quarter of an hour after which the alert ends.
        Assert.Equal(0, _node.Stop());
        _node.Start(settings);
        await alerts.AllClearedAsync();
    }

    [SkippableTheory]
    [InlineData("ksql.queries.file=missing.sql")]
    [InlineData("milena.rest.listen=REGISTRY")]
    public void A_start_fails_as_in_one_process(string setting)
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        setting = setting.Replace("REGISTRY", $"127.0.0.1:{_registryPort}", StringComparison.Ordinal);

        var inOneProcess = FailToStart("false");

        Assert.StartsWith("milena: ", inOneProcess, StringComparison.Ordinal);
        Assert.Equal(inOneProcess, FailToStart("true"));

        string FailToStart(string hasChild)
        {
            _node.Variables[NodeChildren.Variable] = hasChild;
            Assert.Throws<InvalidOperationException>(() => _node.Start("--set", setting));
            Assert.Equal(2, _node.WaitForExit());
            return _node.Output.TrimEnd().Split('\n')[^1];
        }
    }

    [SkippableFact]
    public async Task A_query_keeps_its_state_when_the_child_is_switched_on_and_off()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        var commands = new NodeCommands(_node);
        commands.AddServices();
        _node.Variables[NodeChildren.Variable] = "false";
        _node.Start([.. NodeProcess.SmallCoordinators]);
        await commands.SucceedAsync("""
            sql -e "CREATE STREAM orders (k INT KEY, n INT) WITH (KAFKA_TOPIC='o', VALUE_FORMAT='AVRO', PARTITIONS=1);
            CREATE TABLE sums AS SELECT k, SUM(n) AS total FROM orders GROUP BY k;"
            """);
        await AddAndExpectAsync(1001);

        Restart(hasChild: "true");
        await AddAndExpectAsync(2002);
        Restart(hasChild: "true");
        await AddAndExpectAsync(3003);
        Restart(hasChild: "false");
        await AddAndExpectAsync(4004);

        async Task AddAndExpectAsync(int total)
        {
            await commands.SucceedAsync("sql -e 'INSERT INTO orders VALUES (1, 1001);'");
            await Wait.UntilAsync(
                () => commands.RunAsync("sql -e 'SELECT total FROM sums WHERE k = 1;'"),
                run => run.Output.Contains($"{total}", StringComparison.Ordinal));
        }

        void Restart(string hasChild)
        {
            Assert.Equal(0, _node.Stop());
            Assert.DoesNotContain(" Error ", _node.Output, StringComparison.Ordinal);
            _node.Variables[NodeChildren.Variable] = hasChild;
            _node.Start([.. NodeProcess.SmallCoordinators]);
        }
    }

    [SkippableFact]
    public async Task Under_dotnet_a_new_child_keeps_the_port_and_the_settings_and_a_frozen_one_ends_with_its_parent()
    {
        Skip.IfNot(TestProfile.IsNightly && OperatingSystem.IsLinux(), NightlyOnlyReason);
        var file = Path.Combine(_node.Data, "node.conf");
        await File.WriteAllTextAsync(file, """milena { rest.listen = "127.0.0.1:0" }""");
        _node.Variables.Remove("MILENA_REST_LISTEN");
        _node.Variables["DOTNET_GCHeapHardLimit"] = "0x30000000";
        _node.StartCommand(
            "dotnet", $"{NodeProcess.Program}.dll", "start", "--config", file, "--data", _node.Data,
            "--listen", _node.Address, "--cluster-listen", $"127.0.0.1:{FreePorts.One()}");
        var rest = Regex.Match(ReadGreeting(), @"REST proxy +(\S+)").Groups[1].Value;

        await File.WriteAllTextAsync(file, "half an edit {");
        _node.ReplaceChild();

        Assert.Equal("[]", await _http.GetStringAsync($"{rest}/topics"));
        Assert.Contains(
            $"\nmilena_services_memory_limit_bytes {128 << 20}\n", await ReadMetricsAsync(), StringComparison.Ordinal);
        Assert.Equal(Math.Min(ReadNiceness(_node.ProcessId) + 5, 19), ReadNiceness(_node.FindChildId()));
        SignalChild("STOP");
        _node.Kill();
        await Wait.UntilAsync(() => IsFree(_registryPort));
    }

    [SkippableFact]
    public void A_killed_child_returns_although_the_launcher_ignores_SIGCHLD()
    {
        Skip.IfNot(TestProfile.IsNightly && OperatingSystem.IsLinux(), NightlyOnlyReason);
        StartUnderEnv("--ignore-signal=CHLD");

        _node.ReplaceChild();

        Assert.Equal(0, _node.Stop());
    }

    [SkippableFact]
    public void A_closed_terminal_stops_the_child_and_the_node_in_order()
    {
        Skip.IfNot(TestProfile.IsNightly && OperatingSystem.IsLinux(), NightlyOnlyReason);

        // The tests themselves may run under nohup.
        StartUnderEnv("--default-signal=HUP");

        SignalChild("HUP");
        ExternalProgram.Run("kill", "-HUP", $"{_node.ProcessId}").EnsureSuccess();

        Assert.Equal(0, _node.WaitForExit());
        Assert.Contains("has stopped: it was told to stop", _node.Output, StringComparison.Ordinal);
    }

    private static int ReadNiceness(int processId)
    {
        var fieldsAfterName = File.ReadAllText($"/proc/{processId}/stat").Split(") ")[^1].Split(' ');
        return int.Parse(fieldsAfterName[16], CultureInfo.InvariantCulture);
    }

    private static bool IsFree(int port)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port);
        try
        {
            listener.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private void StartUnderEnv(string option) => _node.StartCommand(
        "env", option, NodeProcess.Program, "start", "--data", _node.Data,
        "--listen", _node.Address, "--cluster-listen", $"127.0.0.1:{FreePorts.One()}");

    private void SignalChild(string signal) =>
        ExternalProgram.Run("kill", $"-{signal}", $"{_node.FindChildId()}").EnsureSuccess();

    private string ReadGreeting()
    {
        _node.AwaitOutput("echo hello");
        return _node.Greeting;
    }

    private Task<string> ReadMetricsAsync() => _http.GetStringAsync($"http://127.0.0.1:{_metricsPort}/metrics");

    private async Task RegisterSchemaAsync()
    {
        using var response =
            await _http.PostAsJsonAsync($"{Registry}/subjects/orders-value/versions", new { schema = "\"string\"" });
        response.EnsureSuccessStatusCode();
    }
}
