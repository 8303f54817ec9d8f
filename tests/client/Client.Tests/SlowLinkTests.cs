using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Milena.Client.EntityFrameworkCore;
using Milena.Client.Hosting;
using Milena.Client.Tests.HostedServices.Databases;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.Client.Tests;

/// <summary>
/// On a high-latency link, every kind of client must batch instead of making a round trip per record.
/// </summary>
[Trait("Set", "Full")]
public sealed class SlowLinkTests(DatabaseFixture databases) : IClassFixture<DatabaseFixture>, IAsyncLifetime
{
    private readonly CancellationToken _timeout = Wait.Token();
    private DistantBroker _broker = null!;

    public async Task InitializeAsync() => _broker = await DistantBroker.StartAsync();

    public async Task DisposeAsync() => await _broker.DisposeAsync();

    [Fact]
    public async Task A_producer_batch_keeps_growing_while_MaxInFlight_requests_are_pending()
    {
        var options = new ProducerOptions { Linger = TimeSpan.Zero };
        await using var producer = _broker.Far.CreateProducer(options);
        await producer.SendAsync("output", key: null, value: [0], cancellation: _timeout);
        var arrival = new TaskCompletionSource();
        _broker.Link.Gate = arrival.Task;
        _broker.Link.ResetCounts();

        for (var sent = 1; sent <= DistantBroker.Records; sent++)
        {
            await producer.PostAsync("output", key: null, value: [0], cancellation: _timeout);
            await Wait.UntilAsync(
                () => _broker.Link.CountRequests(ApiKey.Produce) >= Math.Min(sent, options.MaxInFlight));
        }

        arrival.SetResult();
        await producer.FlushAsync(_timeout);
        Assert.Equal(options.MaxInFlight + 1, _broker.Link.CountRequests(ApiKey.Produce));
    }

    [Fact]
    public async Task A_transaction_is_written_in_batches()
    {
        await using var producer = _broker.Far.CreateProducer(new ProducerOptions { TransactionalId = "writer" });
        await using var transaction = await producer.BeginTransactionAsync(_timeout);
        foreach (var value in DistantBroker.Values)
        {
            await producer.PostAsync("output", key: null, Encoding.UTF8.GetBytes(value), cancellation: _timeout);
        }

        await transaction.CommitAsync(_timeout);
        Assert.Equal(DistantBroker.Values, await _broker.ReadAsync("output"));
        _broker.AssertBatched(ApiKey.Produce, ApiKey.AddPartitionsToTxn, ApiKey.EndTxn);
    }

    [Fact]
    public async Task A_consumer_reads_in_batches_even_if_commits_take_longer_than_the_commit_interval()
    {
        await _broker.FillInputAsync();
        var options = new ConsumerOptions { AutoCommitInterval = TimeSpan.FromMilliseconds(10) };
        await using var consumer = _broker.Far.CreateConsumer<string, string>(["input"], "readers", options);
        foreach (var value in DistantBroker.Values)
        {
            Assert.Equal(value, (await consumer.NextAsync(_timeout)).Value);
        }

        _broker.AssertBatched(ApiKey.Fetch, ApiKey.OffsetCommit);
    }

    [Fact]
    public async Task A_share_consumer_reads_and_acknowledges_in_batches()
    {
        await _broker.Near.Admin.AlterConfigAsync(
            ConfigResource.Group("workers"), "share.auto.offset.reset", "earliest");
        await _broker.FillInputAsync();
        await using var consumer = _broker.Far.CreateShareConsumer<string, string>(["input"], "workers");
        for (var count = 0; count < DistantBroker.Records; count++)
        {
            consumer.Acknowledge(await consumer.NextAsync(_timeout));
        }

        await consumer.CommitAsync(_timeout);
        _broker.AssertBatched(ApiKey.ShareFetch, ApiKey.ShareAcknowledge);
    }

    [Fact]
    public async Task A_hosted_consumer_reads_and_commits_in_batches()
    {
        await _broker.FillInputAsync();
        using var host = BuildHost(services => services.AddMilenaConsumer<string, string>(
            "input",
            "handlers",
            (record, _, stopping) => _broker.Near.PostAsync("output", record.Key, record.Value, stopping).AsTask()));
        await host.StartAsync(_timeout);

        Assert.Equal(DistantBroker.Values, await _broker.ReadAsync("output"));
        await host.StopAsync(_timeout);
        _broker.AssertBatched(ApiKey.Fetch, ApiKey.OffsetCommit);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(200)]
    public async Task An_outbox_sends_batches_even_with_a_single_key(int keys)
    {
        using var host = BuildHost(services => services.AddDbContext<SalesDb>(databases.Sqlite($"keys{keys}"))
            .AddMilenaOutbox<SalesDb>(options => options.Lease = TimeSpan.FromHours(1)));
        await using var scope = host.Services.CreateAsyncScope();
        var database = scope.ServiceProvider.GetRequiredService<SalesDb>();
        await database.Database.EnsureCreatedAsync(_timeout);
        var keyOf = DistantBroker.Values.Index().ToDictionary(entry => entry.Item, entry => entry.Index % keys);
        foreach (var value in DistantBroker.Values)
        {
            await database.AddToOutboxAsync("output", $"{keyOf[value]}", value);
        }

        await database.SaveChangesAsync(_timeout);
        await host.StartAsync(_timeout);

        var written = await _broker.ReadAsync("output");
        await host.StopAsync(_timeout);
        Assert.Equal(DistantBroker.Values.OrderBy(value => keyOf[value]), written.OrderBy(value => keyOf[value]));
        _broker.AssertBatched(ApiKey.Produce);
    }

    private IHost BuildHost(Action<IServiceCollection> configure)
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        configure(builder.Services.AddMilenaClient(_broker.Link.Address));
        return builder.Build();
    }
}
