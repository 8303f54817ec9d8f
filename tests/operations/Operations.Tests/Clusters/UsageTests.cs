using Milena.Client;
using Milena.Operations.Diagnostics;
using Milena.Operations.Modules.Monitoring;
using Milena.Operations.Usage;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.Operations.Tests.Clusters;

public sealed class UsageTests
{
    [Fact]
    public void A_day_of_history_fits_the_sample_limit_and_keeps_totals_and_recent_detail()
    {
        var day = TimeSpan.FromDays(1);
        var history = CreateHistory(day, second => second < day.TotalSeconds / 2 ? 10 : 30);
        Assert.Equal(UsageHistory.MaxSamples, history.Samples.Length);
        Assert.Equal(20, history.Between(day, TimeSpan.Zero)!.RecordsInPerSecond, 6);
        Assert.Equal(10, history.Between(day, day * 0.55)!.RecordsInPerSecond, 6);
        Assert.Equal(30, history.Between(day * 0.45, TimeSpan.Zero)!.RecordsInPerSecond, 6);
        // The last 60 intervals still have the full resolution of 5 seconds.
        Assert.Equal(300_000, history.Samples[^1].UptimeMs - history.Samples[^61].UptimeMs);
    }

    [Fact]
    public void Usage_is_summed_over_brokers_with_different_uptimes()
    {
        var usage = new ClusterUsage(default, new Dictionary<int, UsageHistory?>
        {
            [1] = CreateHistory(TimeSpan.FromSeconds(20), _ => 10),
            [2] = CreateHistory(TimeSpan.FromSeconds(10), _ => 1),
            [3] = null,
        });
        Assert.Equal([10, 10, 11, 11], usage.Steps(usage.Length).Select(step => step.RecordsInPerSecond));
        Assert.Equal([2], usage.StartedWithin(usage.Length));
        Assert.Equal(0.25, usage.Current!.CpuShare());
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task Every_broker_reports_what_was_written_before_it_was_first_asked()
    {
        await using var cluster = await InProcessCluster.StartedAsync([new MonitoringModule()], nodes: 2);
        await using var client = MilenaClient.Connect(cluster.BootstrapServers);
        await client.Admin.CreateTopicAsync("orders", 1);
        await client.SendAsync("orders", "key", "value");

        var facts = await Wait.UntilAsync(
            () => new HealthReader(client.Admin).ReadAsync(),
            read => read.Brokers.Count(broker => broker.Report is not null) == 2);
        Assert.All(facts.Brokers, broker => Assert.Matches(@"^\d+\.\d+", broker.Report!.Process!.Version));
        var usage = await ClusterUsage.ReadAsync(
            client.Admin, [.. facts.Brokers, new BrokerFacts(3, IsFenced: true)], Wait.Token());
        Assert.Equal([1, 2], usage.Brokers.Where(broker => broker.Value is not null).Select(broker => broker.Key));
        Assert.Contains(
            usage.Steps(usage.Length),
            step => step is { RecordsInPerSecond: > 0, BytesInPerSecond: > 0, MemoryBytes: > 0 });

        await using var overAkka = MilenaClient.Connect($"akka.tcp://milena@127.0.0.1:{cluster.ClusterPortOf(1)}");
        Assert.NotNull(await NodeReport.ReadAsync<UsageHistory>(overAkka.Admin, 1, ReportKind.Usage, Wait.Token()));

        // The client takes these brokers for release 0.5.0, and asks as a node of that release does.
        await using var asSettings = MilenaClient.Connect(
            new WatchedTransport { HiddenApis = [ApiKey.DescribeReport] }, cluster.BootstrapServers);
        Assert.NotNull(await NodeReport.ReadAsync<UsageHistory>(asSettings.Admin, 1, ReportKind.Usage, Wait.Token()));
    }

    /// <summary>
    /// Builds the history of a broker that keeps one of its four cores busy, sampled every 5 seconds.
    /// </summary>
    private static UsageHistory CreateHistory(TimeSpan uptime, Func<int, int> recordsPerSecond)
    {
        var history = new UsageHistory(Cores: 4, [new UsageSample(0, 0, 0, 0, 0, 0)]);
        for (var second = 0; second < uptime.TotalSeconds; second += 5)
        {
            var last = history.Samples[^1];
            history = history.Add(
                new UsageSample(
                    last.UptimeMs + 5000, last.RecordsIn + (5 * recordsPerSecond(second)), 0, 0, last.CpuMs + 5000, 0));
        }

        return history;
    }
}
