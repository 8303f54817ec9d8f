using Milena.Client;
using Milena.Support;
using Milena.Testing;

namespace Milena.Streams.Integration.Tests;

/// <summary>Tests an application that starts while its cluster is down.</summary>
[Trait("Set", "Full")]
public sealed class UnreachableClusterTests
{
    [Fact]
    public async Task An_application_waits_for_its_cluster()
    {
        await using var milena =
            await MilenaTestBroker.StartAsync(new TestBrokerOptions { Topics = ["words", "names"] });
        await milena.Client.SendAsync("names", "t", "tea");
        await milena.Client.SendAsync("words", "key", "t");
        await milena.KillAsync();

        var builder = new StreamsBuilder();
        builder.Stream<string, string>("words")
            .Join(builder.GlobalTable<string, string>("names"), (_, word) => word, (_, name) => name)
            .GroupBy((_, name) => name).Count("counts");
        using var logs = new CapturedLogs();
        await using var client = MilenaClient.Connect(
            milena.BootstrapServers, new ClientOptions { Time = milena.Clock, Logs = logs });
        await using var app = builder.Start(client, "early", new StreamsOptions { Logs = logs });
        // Time out the first call by advancing the clock. A short real timeout could also fail calls after the restart.
        await logs.WhenLoggedAsync("No broker responds");
        milena.Clock.Advance(new ClientOptions().CallTimeout);
        await logs.WhenLoggedAsync("cannot begin yet");
        Assert.Equal(StreamsState.Starting, app.State);

        await milena.RestartAsync();
        await app.WhenRunningAsync(Wait.Token());
        var count = 0L;
        await app.WhenAsync(() => app.KeyValueStore<string, long>("counts").TryGet("tea", out count));
        Assert.Equal(1, count);
    }
}
