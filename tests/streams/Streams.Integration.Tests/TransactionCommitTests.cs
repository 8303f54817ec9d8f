using Milena.Client;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

/// <summary>Tests when an exactly-once application commits, and what it has written by then.</summary>
public sealed class TransactionCommitTests(BrokerFixture milena) : IClassFixture<BrokerFixture>
{
    private const int Records = 20;

    private readonly string _id = Guid.NewGuid().ToString("N")[..8];

    private MilenaClient Client => milena.Broker.Client;

    /// <remarks>
    /// The records of one fetch would outlast their transaction together, and be begun again for ever.
    /// </remarks>
    [Fact]
    public async Task Slow_records_are_committed_before_the_whole_fetched_batch_is_processed()
    {
        var deadline = Wait.Token();
        await CreateTopicsAsync();
        await SendAsync(deadline);
        using var firstResultRead = new ManualResetEventSlim();
        var time = new RunningClock();
        var processed = 0;
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(UniqueName("words"))
            .MapValues(word =>
            {
                time.Advance(TimeSpan.FromSeconds(1));
                processed++;
                if (processed == Records)
                {
                    firstResultRead.Wait(deadline);
                }

                return (long)word.Length;
            })
            .To(UniqueName("counts"));
        await using var app = builder.Start(
            Client, UniqueName("app"), new StreamsOptions { ExactlyOnce = true, Time = time });
        await ReadAsync(1, deadline);
        firstResultRead.Set();
        await ReadAsync(Records, deadline);
    }

    /// <remarks>
    /// After TxnOffsetCommit, the task can move to another instance while the transaction is still committing. That
    /// instance restores only the state that has been written by then.
    /// </remarks>
    [Fact]
    public async Task All_state_is_written_before_TxnOffsetCommit()
    {
        var deadline = Wait.Token();
        await CreateTopicsAsync();
        await SendAsync(deadline);
        var late = new LateWrites();
        var transport = new WatchedTransport { Asking = (key, _) => late.RecordRequest(key) };
        await using var client = MilenaClient.Connect(transport, milena.Broker.BootstrapServers);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(UniqueName("words"))
            .GroupByKey()
            .Count("totals")
            .ToStream()
            .To(UniqueName("counts"));
        await using (builder.Start(client, UniqueName("app"), new StreamsOptions { ExactlyOnce = true }))
        {
            await ReadAsync(Records, deadline);
        }

        Assert.True(late.OffsetCommits > 0);
        Assert.Equal(0, late.Count);
    }

    /// <remarks>The first run processes no record, but must still commit its start position.</remarks>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_application_that_started_at_latest_processes_records_written_while_it_was_stopped(
        bool exactlyOnce)
    {
        var deadline = Wait.Token();
        await CreateTopicsAsync();
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(UniqueName("words"))
            .MapValues(word => (long)word.Length)
            .To(UniqueName("counts"));
        var options = new StreamsOptions { ExactlyOnce = exactlyOnce, OffsetReset = OffsetReset.Latest };
        await using (var app = builder.Start(Client, UniqueName("app"), options))
        {
            await app.WhenRunningAsync(deadline);
        }

        await SendAsync(deadline);
        await using (builder.Start(Client, UniqueName("app"), options))
        {
            await ReadAsync(Records, deadline);
        }
    }

    private string UniqueName(string name) => $"{_id}-{name}";

    private async Task CreateTopicsAsync()
    {
        await Client.Admin.CreateTopicAsync(UniqueName("words"), 1);
        await Client.Admin.CreateTopicAsync(UniqueName("counts"), 1);
    }

    private async Task SendAsync(CancellationToken cancellation)
    {
        for (var i = 0; i < Records; i++)
        {
            await Client.PostAsync(UniqueName("words"), $"{i}", "word", cancellation);
        }

        await Client.Producer.FlushAsync(cancellation);
    }

    /// <summary>Waits for committed results.</summary>
    private async Task ReadAsync(int records, CancellationToken cancellation)
    {
        await using var consumer = Client.CreateConsumer<string, long>(
            [UniqueName("counts")], null, new ConsumerOptions { ReadCommitted = true });
        for (var i = 0; i < records; i++)
        {
            await consumer.NextAsync(cancellation);
        }
    }

    /// <summary>
    /// Counts the Produce requests sent between TxnOffsetCommit and EndTxn.
    /// </summary>
    private sealed class LateWrites
    {
        private volatile bool _isAfterOffsetCommit;
        private int _offsetCommits;
        private int _count;

        public int OffsetCommits => _offsetCommits;

        public int Count => _count;

        public void RecordRequest(ApiKey key)
        {
            if (key is ApiKey.TxnOffsetCommit or ApiKey.EndTxn)
            {
                _isAfterOffsetCommit = key == ApiKey.TxnOffsetCommit;
                if (_isAfterOffsetCommit)
                {
                    Interlocked.Increment(ref _offsetCommits);
                }
            }
            else if (key == ApiKey.Produce && _isAfterOffsetCommit)
            {
                Interlocked.Increment(ref _count);
            }
        }
    }
}
