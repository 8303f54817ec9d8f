using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Milena.Bench;
using Milena.Support;

namespace Milena.Faults.Tests.Bench;

/// <summary>One node for all tests of the program.</summary>
public sealed class RunningNode : IDisposable
{
    public NodeProcess Node { get; } = new NodeProcess().Start([.. NodeProcess.SmallCoordinators]);

    public void Dispose() => Node.Dispose();
}

/// <summary>Runs the <c>bench</c> executable against a real node.</summary>
[Trait("Set", "Full")]
public sealed class BenchProgramTests(RunningNode running) : IClassFixture<RunningNode>
{
    private const int HeaderLines = 2;

    private static readonly string Program = Path.Combine(AppContext.BaseDirectory, "bench.dll");

    private readonly NodeProcess _node = running.Node;

    [Fact]
    public void The_table_has_one_row_per_run_with_plausible_values()
    {
        var (_, exitCode, output, error) = Run(
            BuildArguments(
                "all", "--records", "200", "--warm-up", "0", "--rate", "1000", "--sizes", "100,1000", "--partitions",
                "2"));
        Assert.True(exitCode == 0, error);
        var lines = output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(
            "run bytes parts codec rate/s records records/s MB/s p50 p95 p99 p99.9 max late p99",
            string.Join(' ', SplitWords(lines[1])));
        var rows = lines[HeaderLines..].Select(SplitWords).ToList();
        string[] runs = ["produce", "consume", "produce", "latency"];
        Assert.Equal([.. runs, .. runs], rows.Select(row => row[0]));
        Assert.Equal(["100", "100", "100", "100", "1000", "1000", "1000", "1000"], rows.Select(row => row[1]));
        Assert.All(rows, row => Assert.Equal(["2", "none"], row[2..4]));
        Assert.Equal(["max", "max", "1000", "1000"], rows.Take(4).Select(row => row[4]));
        Assert.All(
            rows, row => Assert.True(ParseNumber(row[6]) > 0 && ParseNumber(row[7]) >= 0, string.Join(' ', row)));
        foreach (var row in rows.Where(row => row[0] != "consume"))
        {
            var percentiles = row[8..13].Select(ParseNumber).ToList();
            Assert.True(percentiles[0] > 0, string.Join(' ', row));
            Assert.Equal(percentiles.Order(), percentiles);
        }

        Assert.All(
            rows.Where(row => row[0] == "consume"), row => Assert.All(row[8..], text => Assert.Equal("-", text)));
        Assert.All(rows.Where(row => row[4] == "1000"), row => Assert.Equal("200", row[5]));
        AwaitNoTopics();
    }

    [Theory]
    [InlineData("none", "0")]
    [InlineData("gzip", "1")]
    [InlineData("snappy", "all")]
    [InlineData("lz4", "all")]
    [InlineData("zstd", "all")]
    public void The_json_output_echoes_the_options_and_has_consistent_numbers(string codec, string acks)
    {
        using var json = RunJson(
            "produce", "--records", "500", "--warm-up", "0", "--sizes", "200", "--partitions", "3", "--codecs", codec,
            "--acks", acks);
        Assert.Equal(_node.Address, json.RootElement.GetProperty("bootstrap").GetString());
        Assert.Equal(acks, json.RootElement.GetProperty("acks").GetString());
        // The program must use the package's librdkafka, not an older one from the system.
        var package = typeof(Confluent.Kafka.Library).Assembly.GetName().Version!;
        Assert.Equal(
            $"librdkafka {package.ToString(fieldCount: 3)}", json.RootElement.GetProperty("client").GetString());
        var run = Assert.Single(json.RootElement.GetProperty("runs").EnumerateArray());
        Assert.Equal("produce", run.GetProperty("run").GetString());
        Assert.Equal(codec, run.GetProperty("codec").GetString());
        Assert.Equal(200, run.GetProperty("recordBytes").GetInt32());
        Assert.Equal(3, run.GetProperty("partitions").GetInt32());
        Assert.Equal(500, run.GetProperty("records").GetInt64());
        Assert.Equal(JsonValueKind.Null, run.GetProperty("rate").ValueKind);
        Assert.Equal(JsonValueKind.Null, run.GetProperty("sendLagMs").ValueKind);
        var perSecond = run.GetProperty("recordsPerSecond").GetDouble();
        Assert.Equal(500, perSecond * run.GetProperty("seconds").GetDouble(), tolerance: 0.01);
        Assert.Equal(perSecond * 200 / 1e6, run.GetProperty("megabytesPerSecond").GetDouble(), tolerance: 0.01);
        AssertAscending(run.GetProperty("latencyMs"));
    }

    [Fact]
    public void Consume_reads_everything_that_was_written_for_it()
    {
        using var json = RunJson(
            "consume", "--records", "3000", "--warm-up", "0", "--sizes", "10", "--partitions", "4");
        var run = Assert.Single(json.RootElement.GetProperty("runs").EnumerateArray());
        // The count includes the single warm-up record.
        Assert.Equal(3001, run.GetProperty("records").GetInt64());
        Assert.Equal(JsonValueKind.Null, run.GetProperty("latencyMs").ValueKind);
    }

    [Fact]
    public void A_share_group_accepts_everything_that_was_written_for_it()
    {
        using var json = RunJson(
            "share", "--records", "3000", "--warm-up", "0", "--sizes", "10", "--partitions", "2", "--members", "3");
        var run = Assert.Single(json.RootElement.GetProperty("runs").EnumerateArray());
        Assert.Equal(("share", 3001), (run.GetProperty("run").GetString(), run.GetProperty("records").GetInt64()));
    }

    [Fact]
    public void A_rate_decides_how_long_a_latency_run_takes()
    {
        using var json = RunJson("latency", "--records", "300", "--rate", "300", "--warm-up", "0.1", "--sizes", "8");
        var run = Assert.Single(json.RootElement.GetProperty("runs").EnumerateArray());
        Assert.Equal(300, run.GetProperty("records").GetInt64());
        Assert.Equal(300, run.GetProperty("rate").GetDouble());
        // The last of 300 records is due 299/300 of a second after the first.
        Assert.InRange(run.GetProperty("seconds").GetDouble(), 0.99, double.MaxValue);
        AssertAscending(run.GetProperty("latencyMs"));
        AssertAscending(run.GetProperty("sendLagMs"));
    }

    [Fact]
    public void With_a_fixed_rate_the_duration_determines_the_record_count()
    {
        using var json = RunJson(
            "produce", "--seconds", "0.25", "--rate", "200", "--warm-up", "0.1", "--sizes", "100", "--partitions", "1");
        Assert.Equal(
            50, Assert.Single(json.RootElement.GetProperty("runs").EnumerateArray()).GetProperty("records").GetInt64());
    }

    [Fact]
    public async Task An_interrupted_run_deletes_its_topic_before_exiting()
    {
        AwaitNoTopics();
        using var process =
            new RunningProgram(["dotnet", Program, .. BuildArguments("produce", "--rate", "100", "--seconds", "600")]);
        // The run has started once its topic's folder exists.
        await Wait.UntilAsync(() => process.HasExited || TopicFolders().Count > 0);
        Assert.False(process.HasExited, "bench has ended without a topic.");
        // Stop sends SIGTERM. SIGINT would not work, because a shell's background jobs and their children ignore it.
        Assert.Equal(BenchException.Failed, process.Stop());
        Assert.Equal("bench: Stopped; its topics are deleted.", AssertOneLine(process.Error));
        AwaitNoTopics();
    }

    [Fact]
    public void A_record_that_the_broker_refuses_ends_the_run_with_its_reason()
    {
        var (_, exitCode, output, error) = Run(
            BuildArguments("produce", "--records", "10", "--warm-up", "0", "--sizes", "2000000"));
        Assert.Equal(BenchException.Failed, exitCode);
        Assert.Contains("Message size too large", AssertOneLine(error), StringComparison.Ordinal);
        Assert.Equal(HeaderLines, output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length);
    }

    [Theory]
    [InlineData("--bootstrap takes HOST:PORT, not 'nowhere'.", "produce", "--bootstrap", "nowhere")]
    [InlineData("Unknown option '--fast'.", "produce", "--bootstrap", "127.0.0.1:1", "--fast", "1")]
    [InlineData("No such configuration property: \"foo\"", "produce", "--bootstrap", "127.0.0.1:1", "--set", "foo=1")]
    public void Bad_arguments_give_one_line_and_exit_code_2(string expected, params string[] arguments)
    {
        var (_, exitCode, output, error) = Run(arguments);
        Assert.Equal(BenchException.Unusable, exitCode);
        Assert.Empty(output);
        Assert.Contains(expected, AssertOneLine(error), StringComparison.Ordinal);
    }

    [Fact]
    public void An_unreachable_broker_gives_one_line_and_exit_code_2()
    {
        // Bind without listening: no other process can take the port, and connections to it are refused.
        using var reservedSocket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        reservedSocket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var address = reservedSocket.LocalEndPoint!.ToString()!;
        var (_, exitCode, output, error) = Run("all", "--bootstrap", address, "--timeout", "1");
        Assert.Equal(BenchException.Unusable, exitCode);
        Assert.Empty(output);
        Assert.StartsWith(
            $"bench: No broker responds at {address} within 1 s: ", AssertOneLine(error), StringComparison.Ordinal);
    }

    [Fact]
    public void Help_is_printed_to_standard_output()
    {
        var (_, exitCode, output, error) = Run("--help");
        Assert.Equal(0, exitCode);
        Assert.Empty(error);
        Assert.Contains("usage: bench", output, StringComparison.Ordinal);
    }

    private static string AssertOneLine(string error) =>
        Assert.Single(error.Split('\n', StringSplitOptions.RemoveEmptyEntries));

    private static void AssertAscending(JsonElement percentiles)
    {
        var values = percentiles.EnumerateObject().ToList();
        Assert.Equal(["p50", "p95", "p99", "p999", "max"], values.Select(value => value.Name));
        Assert.True(values[0].Value.GetDouble() > 0, percentiles.ToString());
        Assert.Equal(
            values.Select(value => value.Value.GetDouble()).Order(), values.Select(value => value.Value.GetDouble()));
    }

    private static string[] SplitWords(string line) => line.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private static double ParseNumber(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    private static ProgramResult Run(params string[] arguments) =>
        ExternalProgram.Run("dotnet", [Program, .. arguments]);

    /// <summary>Raises the program's timeout, whose default is too short for a stalled test machine.</summary>
    private string[] BuildArguments(string command, params string[] arguments) =>
        [command, "--bootstrap", _node.Address, "--timeout", $"{(int)Wait.Timeout.TotalSeconds}", .. arguments];

    private JsonDocument RunJson(string command, params string[] arguments)
    {
        var (_, exitCode, output, error) = Run(BuildArguments(command, ["--json", .. arguments]));
        Assert.True(exitCode == 0, error);
        Assert.Empty(error);
        return JsonDocument.Parse(output);
    }

    /// <summary>
    /// Waits, because the node removes a topic's folders only after it has responded to the deletion.
    /// </summary>
    private void AwaitNoTopics() =>
        Wait.Until(
            () => TopicFolders().Count == 0,
            () => $"no topics of bench, but there are {string.Join(", ", TopicFolders())}");

    private List<string> TopicFolders() =>
        [
            .. Directory.GetDirectories(_node.Data, "bench-*")
                .Where(folder => !folder.EndsWith("-delete", StringComparison.Ordinal))
                .Order(),
        ];
}
