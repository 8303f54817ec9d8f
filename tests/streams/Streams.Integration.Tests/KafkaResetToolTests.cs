using System.Diagnostics;
using Milena.Client;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

/// <summary>
/// <c>kafka-streams-application-reset</c> on an application of this library. KAFKA_LIBS names the folder of its jars.
/// </summary>
[Trait("Set", "Full")]
public sealed class KafkaResetToolTests(BrokerFixture milena) : IClassFixture<BrokerFixture>
{
    [SkippableFact]
    public async Task An_application_starts_over_without_its_local_state_and_its_stream_time()
    {
        var libraries = Environment.GetEnvironmentVariable("KAFKA_LIBS");
        Skip.IfNot(TestProfile.IsNightly, "It starts a JVM");
        Skip.If(string.IsNullOrEmpty(libraries), "KAFKA_LIBS names no folder of Kafka's jars");
        var deadline = Wait.Token();
        var client = milena.Broker.Client;
        var start = DateTimeOffset.UtcNow.AddHours(-3);
        await client.Admin.CreateTopicsAsync(
            [new("orders", 2), new("people", 2), new("cities", 2)], cancellation: deadline);
        for (var hour = 0; hour < 3; hour++)
        {
            await client.SendAsync("orders", "alice", "tea", timestamp: start.AddHours(hour), cancellation: deadline);
        }

        var windows = 0;
        var builder = new StreamsBuilder();
        var orders = builder.Stream<string, string>("orders");
        orders.GroupBy((_, product) => product).Count("counts");
        orders.GroupByKey()
            .WindowedBy(TimeWindows.Tumbling(TimeSpan.FromMinutes(1)))
            .Count()
            .ToStream()
            .ForEach((_, _) => windows++);
        builder.Table<string, string>("people")
            .Join(builder.Table<string, string>("cities"), city => city, (city, name) => city + name);
        var folder = Directory.CreateTempSubdirectory("milena-state-").FullName;
        for (var run = 1; run <= 2; run++)
        {
            await using (var app = builder.Start(client, "till", new StreamsOptions { StateDirectory = folder }))
            {
                await app.WhenRunningAsync(deadline);
                var counts = app.KeyValueStore<string, long>("counts");
                await client.SendAsync(
                    "orders", "alice", "tea", timestamp: start.AddHours(2 + run), cancellation: deadline);
                await app.WhenAsync(
                    () => Volatile.Read(ref windows) >= 3 + run
                        && counts.TryGet("tea", out var count)
                        && count >= 3 + run);
                Assert.Equal(3 + run, counts.All().Single().Value);
                Assert.Empty(app.Dropped);
            }

            if (run == 1)
            {
                windows = 0;
                await ResetAsync(libraries!, deadline);
                Assert.DoesNotContain(
                    await client.Admin.ListTopicsAsync(cancellation: deadline),
                    topic => topic.Name.StartsWith("till-", StringComparison.Ordinal));
            }
        }

        Directory.Delete(folder, recursive: true);
    }

    private async Task ResetAsync(string libraries, CancellationToken deadline)
    {
        string[] arguments =
        [
            .. QuickJava.Options, "-cp", $"{libraries}/*", "org.apache.kafka.tools.StreamsResetter",
            "--bootstrap-server", milena.Broker.BootstrapServers, "--application-id", "till", "--input-topics",
            "orders,people,cities",
        ];
        using var tool = Process.Start(
            new ProcessStartInfo("java", arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        await using var killing = deadline.Register(tool.Kill);
        var output = await Task.WhenAll(
            tool.StandardOutput.ReadToEndAsync(deadline), tool.StandardError.ReadToEndAsync(deadline));
        await tool.WaitForExitAsync(deadline);
        Assert.True(tool.ExitCode == 0, string.Concat(output));
    }
}
