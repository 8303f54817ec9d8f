using Milena.Client;
using Milena.Streams.Disk;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

/// <summary>
/// Verifies exactly-once processing when transactions are aborted, fenced, or interrupted by rebalances.
/// </summary>
[Trait("Set", "Full")]
public sealed class ExactlyOnceTests(BrokerFixture milena) : IClassFixture<BrokerFixture>
{
    private const int Words = 20;
    private const int RecordsPerRound = 300;

    private readonly string _id = Guid.NewGuid().ToString("N")[..8];

    private MilenaClient Client => milena.Broker.Client;

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public async Task Each_record_is_counted_once_despite_aborts_fencing_and_rebalances(int seed, bool onDisk)
    {
        var deadline = Wait.Token();
        await Client.Admin.CreateTopicAsync(UniqueName("words"), 2);
        await Client.Admin.CreateTopicAsync(UniqueName("counts"), 2);
        var mustFail = 0;
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(UniqueName("words"))
            .GroupBy((_, word) => word).Count("totals").ToStream()
            .Peek((_, _) =>
            {
                if (Interlocked.Exchange(ref mustFail, 0) == 1)
                {
                    throw new InvalidOperationException($"As the seed {seed} wants it.");
                }
            })
            .To(UniqueName("counts"));
        using var disk = onDisk ? new TemporaryFolder() : null;
        var options = new StreamsOptions
        {
            ExactlyOnce = true,
            CommitInterval = TimeSpan.FromSeconds(1),
            InstanceId = "one",
            Threads = 2,
            Consumer = new ConsumerOptions { HeartbeatInterval = TimeSpan.FromMilliseconds(100) },
            OnFailure = _ => FailureResponse.Restart,
            Disk = disk is null ? null : new RocksDisk(disk.Path),
            StateMemoryBytes = 1000,
            Time = new RunningClock(speed: 10),
        };
        var random = new Random(seed);
        var sent = new Dictionary<string, long>();
        await using (var app = builder.Start(Client, UniqueName("app"), options))
        {
            await SendAsync();
            await app.WhenRunningAsync(deadline);
            foreach (var failure in new[] { 0, 1, 2 }.OrderBy(_ => random.Next()))
            {
                await SendAsync();
                switch (failure)
                {
                    case 0:
                        // Fail after the store is updated, but before the result is written.
                        mustFail = 1;
                        break;
                    case 1:
                        // Fence one thread's producer by taking over its transactional ID.
                        await using (var other = Client.CreateProducer(
                            new ProducerOptions { TransactionalId = $"{UniqueName("app")}-one-{random.Next(1, 3)}" }))
                        {
                            await using var taken = await other.BeginTransactionAsync(deadline);
                        }

                        break;
                    default:
                        // Cause rebalances by adding and removing an instance.
                        await using (var second = builder.Start(
                            Client, UniqueName("app"), options with { InstanceId = null, Threads = 1 }))
                        {
                            await second.WhenRunningAsync(deadline);
                            await SendAsync();
                        }

                        break;
                }
            }

            await SendAsync();
            var counts = await ReadAsync(sent.Values.Sum(), deadline);
            Assert.Equal(sent.Keys.Order(), counts.Keys.Order());
            Assert.All(
                counts,
                count => Assert.Equal(
                    Enumerable.Range(1, (int)sent[count.Key]).Select(number => (long)number), count.Value));
        }

        async Task SendAsync()
        {
            for (var i = 0; i < RecordsPerRound; i++)
            {
                var word = $"word-{random.Next(Words)}";
                sent[word] = sent.GetValueOrDefault(word) + 1;
                await Client.PostAsync(UniqueName("words"), $"{i}", word, deadline);
            }

            await Client.Producer.FlushAsync(deadline);
        }
    }

    [Fact]
    public async Task Results_of_async_calls_are_committed_with_their_input_records()
    {
        var deadline = Wait.Token();
        await Client.Admin.CreateTopicAsync(UniqueName("words"), 1);
        await Client.Admin.CreateTopicAsync(UniqueName("counts"), 1);
        var calls = 0;
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(UniqueName("words"))
            .MapValuesAsync(async (word, cancellation) =>
            {
                // The first call is the slowest, so the calls complete out of order.
                await Task.Delay(Interlocked.Increment(ref calls) == 1 ? 300 : 1, cancellation);
                return (long)word.Length;
            })
            .To(UniqueName("counts"));
        for (var i = 0; i < 50; i++)
        {
            await Client.SendAsync(UniqueName("words"), $"{i}", new string('x', i));
        }

        for (var round = 0; round < 2; round++)
        {
            await using var app = builder.Start(Client, UniqueName("app"), new StreamsOptions { ExactlyOnce = true });
            await app.WhenRunningAsync(deadline);
            var lengths = await ReadAsync(50, deadline);
            Assert.All(lengths, length => Assert.Equal([long.Parse(length.Key, null)], length.Value));
            Assert.Equal(50, lengths.Count);
        }
    }

    [Fact]
    public void A_commit_interval_beyond_the_transaction_timeout_is_rejected() => Assert.Contains(
        "CommitInterval",
        Assert.Throws<ArgumentException>(
            () => new StreamsBuilder()
                .Start(
                    Client,
                    UniqueName("app"),
                    new StreamsOptions { ExactlyOnce = true, CommitInterval = TimeSpan.FromMinutes(1) })).Message,
        StringComparison.Ordinal);

    private string UniqueName(string name) => $"{_id}-{name}";

    /// <summary>The committed results, by key, in their order.</summary>
    private async Task<Dictionary<string, List<long>>> ReadAsync(long records, CancellationToken cancellation)
    {
        await using var consumer = Client.CreateConsumer<string, long>(
            [UniqueName("counts")], null, new ConsumerOptions { ReadCommitted = true });
        var results = new Dictionary<string, List<long>>();
        for (var i = 0L; i < records; i++)
        {
            var record = await consumer.NextAsync(cancellation);
            results.TryAdd(record.Key!, []);
            results[record.Key!].Add(record.Value);
        }

        return results;
    }

    private sealed class TemporaryFolder : IDisposable
    {
        public string Path { get; } = Directory.CreateTempSubdirectory("milena-once-").FullName;

        public void Dispose() => Directory.Delete(Path, recursive: true);
    }
}
