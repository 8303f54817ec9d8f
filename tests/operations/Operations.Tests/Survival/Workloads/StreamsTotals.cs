using Milena.Client;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Streams;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>An exactly-once application with a repartition topic and local state. It sums up each customer.</summary>
internal sealed class StreamsTotals(string topic, Deployment deployment) : Workload(topic, deployment)
{
    private (MilenaClient Client, StreamsApplication Application)? _running;

    public override Task CreateAsync() => Task.WhenAll(base.CreateAsync(), CreateTopicAsync(Output));

    public override async Task<List<int>> ReadResultAsync() =>
    [
        .. (await Site.ReadCommittedAsync(Output))
            .GroupBy(record => record.Key)
            .SelectMany(totals => Order.SplitTotal(totals.Key, (long)totals.Last().Value)),
    ];

    public override Task<string> ReadStatusAsync() =>
        Task.FromResult($"{_running?.Application.State} {_running?.Application.Failure?.Message}");

    public override Task WhenCommittedAsync() => WhenGroupHasCommittedAsync(Topic);

    public override async Task ContinueAsync(string command)
    {
        await StopClientAsync();
        foreach (var quoted in command.Split(", "))
        {
            await base.ContinueAsync($"{quoted.Trim('`')} --yes");
        }

        await StartClientAsync();
    }

    public override Task StartClientAsync()
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(Topic)
            .GroupBy((_, order) => Order.Parse(order!).Customer)
            .Aggregate(() => 0L, (_, order, total) => total + Order.Parse(order!).Amount)
            .ToStream()
            .MapValues(total => $"{total}")
            .To(Output);
        var options = new StreamsOptions
        {
            ExactlyOnce = true,
            StateDirectory = DataPath,
            PurgeInterval = TimeSpan.FromSeconds(1),
        };
        var client = Site.Connect();
        _running = (client, builder.Start(client, Topic, options));
        return Task.CompletedTask;
    }

    public override async Task StopClientAsync()
    {
        if (_running is (var client, var application))
        {
            _running = null;
            await application.DisposeAsync();
            await client.DisposeAsync();
        }
    }
}
