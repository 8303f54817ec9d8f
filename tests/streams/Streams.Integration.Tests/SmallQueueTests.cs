using System.Collections.Concurrent;
using Milena.Client;
using Milena.Streams.Disk;

namespace Milena.Streams.Integration.Tests;

[Trait("Set", "Full")]
public sealed class SmallQueueTests(BrokerFixture milena) : IClassFixture<BrokerFixture>
{
    private const int Keys = 200, Rounds = 20;

    [Fact]
    public async Task Records_stay_whole_and_in_order_through_pauses_failures_and_a_restart()
    {
        var client = milena.Broker.Client;
        await client.Admin.CreateTopicAsync("a", 2);
        await client.Admin.CreateTopicAsync("b", 2);
        var mismatches = new ConcurrentQueue<string>();
        var latestCounts = new ConcurrentDictionary<string, long>();
        var failures = new ConcurrentDictionary<string, int>();
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("a").Merge(builder.Stream<string, string>("b")).GroupByKey()
            .Aggregate(() => 0L, (key, value, count) =>
            {
                if (value != ValueOf(key, count))
                {
                    mismatches.Enqueue($"{key} after {count}: {value[..Math.Min(20, value.Length)]}");
                }

                return count + 1;
            })
            .ToStream()
            .Peek((key, count) =>
            {
                if (key is "a7" or "b150" && count % 10 == 0)
                {
                    var attempts = failures.AddOrUpdate($"{key} {count}", 1, (_, previous) => previous + 1);
                    if (attempts < 3)
                    {
                        throw new InvalidOperationException("It fails twice.");
                    }
                }

                latestCounts[key] = count;
            });
        var disk = Directory.CreateTempSubdirectory("milena-small-");
        var state = Directory.CreateTempSubdirectory("milena-small-");
        var options = new StreamsOptions
        {
            ExactlyOnce = true,
            EmitsEagerly = false,
            CommitInterval = TimeSpan.FromSeconds(2),
            InstanceId = "one",
            MaxWaitingRecords = 3,
            Consumer = new() { MaxBatchRecords = 37 },
            OnFailure = _ => FailureResponse.Restart,
            Disk = new RocksDisk(disk.FullName),
            StateDirectory = state.FullName,
            StateMemoryBytes = 5000,
            Time = new RunningClock(speed: 10),
        };
        for (var half = 1; half <= 2; half++)
        {
            await Task.WhenAll(
                from round in Enumerable.Range((half - 1) * Rounds / 2, Rounds / 2)
                from topic in new[] { "a", "b" }
                from key in Enumerable.Range(0, Keys).Select(number => $"{topic}{number}")
                select client.SendAsync(topic, key, ValueOf(key, round)).AsTask());
            await using var app = builder.Start(client, "small", options);
            await app.WhenAsync(
                () => !mismatches.IsEmpty || latestCounts.Count(pair => pair.Value == half * Rounds / 2) >= 2 * Keys);
        }

        disk.Delete(recursive: true);
        state.Delete(recursive: true);
        Assert.Empty(mismatches);
        // Two keys have failed, each at the counts 10 and 20.
        Assert.Equal(4, failures.Count);
    }

    private static string ValueOf(string key, long round) =>
        round == 3 ? "" : string.Concat(Enumerable.Repeat($"{key}:{round} ", 1 + (int)(round * 37 % 200)));
}
