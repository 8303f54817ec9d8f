using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Milena.Client.Hosting;
using Milena.Streams;
using Milena.Support;
using Milena.Testing;
using Xunit.Abstractions;

namespace Milena.Client.Tests.TestBrokers;

public sealed class FaultInjectionTests(ITestOutputHelper output)
{
    private static readonly ConsumerOptions ManualCommitOptions = new()
    {
        HeartbeatInterval = TimeSpan.FromMilliseconds(100),
        AutoCommitInterval = TimeSpan.Zero,
    };

    private readonly ConcurrentDictionary<int, int> _handledCounts = new();
    private readonly TaskCompletionSource _duplicateSeen = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_fault_test_fails_with_its_seed_only_for_a_consumer_that_commits_before_handling(
        bool commitsFirst)
    {
        var options = CreateOptions((client, killed) => ConsumeAsync(client, commitsFirst, killed)) with
        {
            Seed = 7,
            Faults = [Fault.KilledAfterCommit],
            Broker = new TestBrokerOptions { Topics = [new TestTopic("orders", Partitions: 2)] },
        };
        if (!commitsFirst)
        {
            await MilenaFaultTest.RunAsync(options);
            return;
        }

        var failure = await Assert.ThrowsAsync<FaultTestException>(
            () => MilenaFaultTest.RunAsync(options with { CheckTimeout = TimeSpan.FromSeconds(1) }));

        Assert.Matches(@"(?s)^Seed = 7 has broken the application: .*killed after its next commit", failure.Message);
        Assert.IsType<Xunit.Sdk.EmptyException>(failure.InnerException);
    }

    [Fact]
    public async Task The_fault_test_detects_a_handler_that_is_not_idempotent()
    {
        var failure = await Assert.ThrowsAsync<FaultTestException>(() => MilenaFaultTest.RunAsync(
            CreateOptions((client, killed) => ConsumeAsync(client, commitsFirst: false, killed)) with
            {
                Instances = 1,
                Faults = [Fault.KilledBeforeCommit],
                Broker = new TestBrokerOptions { Topics = ["orders"] },
                CheckTimeout = TimeSpan.FromSeconds(1),
                Check = (_, sent, _) =>
                {
                    // Wait synchronously, so that the short CheckTimeout cannot end the run before the redelivery.
                    _duplicateSeen.Task.Wait(Wait.Timeout, CancellationToken.None);
                    Assert.Equal(Enumerable.Repeat(1, sent), _handledCounts.Values);
                    return Task.CompletedTask;
                },
            }));

        Assert.Contains(_handledCounts.Values, count => count > 1);
        Assert.StartsWith($"Seed = {failure.Seed} ", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Set", "Full")]
    public Task A_hosted_consumer_survives_all_faults() =>
        MilenaFaultTest.RunAsync(CreateOptions(async (client, killed) =>
        {
            var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddSingleton(client).AddMilenaConsumer<int, int>(
                "orders", "billing", (record, _, _) => Task.Run(() => Handle(record), killed),
                new HostedConsumerOptions
                {
                    Consumer = ManualCommitOptions with { AutoCommitInterval = TimeSpan.FromMilliseconds(100) },
                });
            await builder.Build().RunAsync(killed);
        }));

    [Fact]
    [Trait("Set", "Full")]
    public Task An_exactly_once_stream_counts_correctly_across_kills()
    {
        return MilenaFaultTest.RunAsync(CreateOptions(CountAsync) with
        {
            Faults = [Fault.KilledBeforeCommit, Fault.KilledAfterCommit],
            Broker = new TestBrokerOptions
            {
                Topics = [new TestTopic("orders", Partitions: 2), "counts"],
                Settings = new Dictionary<string, string> { ["transaction.state.log.num.partitions"] = "2" },
            },
            Check = async (client, sent, timeout) =>
            {
                await using var counts = client.CreateConsumer<int, long>(
                    ["counts"], group: null, new ConsumerOptions { ReadCommitted = true });
                Dictionary<int, long> last = [];
                for (var read = 0; read < sent; read++)
                {
                    var count = await counts.NextAsync(timeout);
                    last[count.Key] = count.Value;
                }

                Assert.Equal(Enumerable.Range(0, sent).GroupBy(number => number % 10)
                    .ToDictionary(group => group.Key, group => group.LongCount()), last);
            },
        });

        static async Task CountAsync(MilenaClient client, CancellationToken killed)
        {
            var builder = new StreamsBuilder();
            builder.Stream<int, int>("orders").GroupByKey().Count().ToStream().To("counts");
            await using var app = builder.Start(
                client, "till", new StreamsOptions { ExactlyOnce = true, Consumer = ManualCommitOptions });
            await app.Completion.WaitAsync(killed);
        }
    }

    [Fact]
    public void The_fault_plan_is_deterministic_per_seed_and_has_every_fault_kind_in_each_round()
    {
        var options = CreateOptions((_, _) => Task.CompletedTask) with { Rounds = 2 };
        var plan = PlannedFault.CreatePlan(options, seed: 1);

        Assert.Equal(plan, PlannedFault.CreatePlan(options, seed: 1));
        Assert.NotEqual(plan, PlannedFault.CreatePlan(options, seed: 2));
        Assert.All(
            plan.Chunk(options.Faults.Count),
            round => Assert.Equal(options.Faults, round.Select(fault => fault.Kind).Order()));
    }

    private FaultTestOptions CreateOptions(Func<MilenaClient, CancellationToken, Task> run) => new()
    {
        Broker = new TestBrokerOptions { Nodes = 3, Topics = [new TestTopic("orders", Partitions: 3)] },
        Send = async (client, number, ending) => await client.SendAsync("orders", number % 10, number, ending),
        Run = run,
        Check = (_, sent, _) =>
        {
            Assert.Empty(Enumerable.Range(0, sent).Except(_handledCounts.Keys));
            return Task.CompletedTask;
        },
        CheckTimeout = Wait.Timeout,
        Seed = TestProfile.IsNightly ? null : 1,
        Log = output.WriteLine,
    };

    private void Handle(ConsumedRecord<int, int> record)
    {
        if (_handledCounts.AddOrUpdate(record.Value, 1, (_, count) => count + 1) > 1)
        {
            _duplicateSeen.TrySetResult();
        }
    }

    private async Task ConsumeAsync(MilenaClient client, bool commitsFirst, CancellationToken killed)
    {
        await using var consumer = client.CreateConsumer<int, int>(["orders"], "billing", ManualCommitOptions);
        while (true)
        {
            var record = await consumer.NextAsync(killed);
            if (commitsFirst)
            {
                await consumer.CommitAsync(record, killed);
                Handle(record);
            }
            else
            {
                Handle(record);
                await consumer.CommitAsync(record, killed);
            }
        }
    }
}
