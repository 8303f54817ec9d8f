using System.Text.Json;
using Milena.Bench.Idle;
using Milena.Support;

namespace Milena.Faults.Tests.Bench;

/// <summary>Tests <c>bench idle</c>, which measures the CPU, memory and network use of idle nodes.</summary>
[Trait("Set", "Full")]
public sealed class IdleNodeTests
{
    private static readonly Dictionary<int, Channel> Ports = new() { [11234] = Channel.Kafka, [11235] = Channel.Akka };

    [Fact]
    public void A_connection_is_classified_by_the_known_port_at_either_end()
    {
        const string line = "ESTAB 0 0 127.0.0.1:40000 127.0.0.1:11235 users:((\"milena\",pid=77,fd=310)) cubic rto:204 bytes_sent:1500 bytes_acked:1501 segs_out:20 segs_in:18";
        Assert.Equal(
            new SocketCounters(77, "127.0.0.1:40000 127.0.0.1:11235", Channel.Akka, 1500, 20),
            SocketCounters.TryParse(line, Ports));
        const string otherEnd = "ESTAB 0 0 [::ffff:127.0.0.1]:11234 [::ffff:127.0.0.1]:40001 users:((\"milena\",pid=78,fd=311)) cubic rto:204 segs_out:3 segs_in:2";
        Assert.Equal(
            new SocketCounters(78, "[::ffff:127.0.0.1]:11234 [::ffff:127.0.0.1]:40001", Channel.Kafka, 0, 3),
            SocketCounters.TryParse(otherEnd, Ports));
    }

    [Theory]
    [InlineData("")]
    [InlineData(
        "ESTAB 0 0 127.0.0.1:40000 127.0.0.1:9 users:((\"other\",pid=77,fd=310)) cubic bytes_sent:1500 segs_out:20")]
    [InlineData("TIME-WAIT 0 0 127.0.0.1:40000 127.0.0.1:11235")]
    public void Connections_without_a_known_port_or_an_owning_process_are_ignored(string line) =>
        Assert.Null(SocketCounters.TryParse(line, Ports));

    [SkippableFact]
    public void Idle_costs_are_reported_for_the_leader_voters_and_observers()
    {
        Skip.IfNot(TestProfile.IsNightly, "it watches idle nodes for 20 s; PROFILE=nightly has it");
        Skip.IfNot(OperatingSystem.IsLinux(), "what a process sends is read with Linux's ss");
        var runs = Measure();
        // Retry up to twice, because a machine that stalls during the measurement yields zeros.
        for (var retry = 0; retry < 2
            && runs.Exists(run => FindZeroMetrics(run).Count > 0 || !HasExpectedFetchTraffic(run)); retry++)
        {
            runs = Measure();
        }

        string[] threeNodeRows = ["all 3", "leader 1", "voter 2"];
        string[] fourNodeRows = ["all 4", "leader 1", "voter 2", "observer 1"];
        Assert.Equal(
            [.. threeNodeRows, .. threeNodeRows, .. fourNodeRows, .. fourNodeRows],
            runs.Select(run => $"{run.GetProperty("who").GetString()} {run.GetProperty("count").GetInt32()}"));
        Assert.All(runs, run => Assert.Empty(FindZeroMetrics(run)));
        Assert.All(runs, run => Assert.True(HasExpectedFetchTraffic(run), $"{run}"));
    }

    private static List<string> FindZeroMetrics(JsonElement run) =>
        [
            .. new[]
            {
                "cpuMsPerSecond",
                "switchesPerSecond",
                "akkaBytesPerSecond",
                "quorumBytesPerSecond",
                "segmentsPerSecond",
                "memoryBytes"
            }.Where(number => run.GetProperty(number).GetDouble() <= 0)
        ];

    /// <summary>Followers fetch if and only if the cluster has partitions.</summary>
    private static bool HasExpectedFetchTraffic(JsonElement run)
    {
        var hasPartitions = run.GetProperty("partitions").GetInt32() > 0;
        var hasFetchTraffic = run.GetProperty("kafkaBytesPerSecond").GetDouble() > 0;
        return hasPartitions == hasFetchTraffic;
    }

    private static List<JsonElement> Measure()
    {
        var result = ExternalProgram.Run(
            "dotnet", Path.Combine(AppContext.BaseDirectory, "bench.dll"), "idle", "--nodes", "4,3", "--seconds", "2",
            "--warm-up", "0",
            "--partitions", "0,12", "--json");
        using var json = JsonDocument.Parse(result.EnsureSuccess());
        return [.. json.RootElement.GetProperty("runs").EnumerateArray().Select(run => run.Clone())];
    }
}
