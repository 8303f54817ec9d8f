using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

/// <summary>
/// The bench commands must print the formats of Kafka's performance tools, because scripts parse them.
/// </summary>
public sealed class BenchCommandTests(MilenaFixture milena) : CommandTest(milena), IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task Bench_output_matches_the_format_of_the_Kafka_tools()
    {
        var topic = NewName("measured");
        (await RunAsync("topic", "create", topic, "--partitions", "2")).Succeeded();
        Assert.Matches(
            @"^500 records sent, \d+\.\d{6} records/sec \(\d+\.\d\d MB/sec\), \d+\.\d\d ms avg latency, \d+\.\d\d ms max latency, \d+ ms 50th, \d+ ms 95th, \d+ ms 99th, \d+ ms 99\.9th\.$",
            (await RunAsync("bench", "produce", topic, "--records", "500", "--size", "100", "--set", "acks=1"))
                .Lines[^1]);
        var consumed = (await RunAsync("bench", "consume", topic)).Lines;
        Assert.Equal(
            "start.time, end.time, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec",
            consumed[0]);
        // The topic has one extra record: the producer's unmeasured warm-up record, which discovers the leaders.
        Assert.Equal("501", consumed[1].Split(", ")[4]);
        var (average, percentiles) = ((await RunAsync("bench", "end-to-end", topic, "--records", "20")).Lines
            is [.., var one, var two])
            ? (one, two)
            : ("", "");
        Assert.Matches(@"^Avg latency: \d+\.\d{4} ms$", average);
        Assert.Matches(@"^Percentiles: 50th = \d+, 99th = \d+, 99\.9th = \d+$", percentiles);
    }
}
