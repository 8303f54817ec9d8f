using Microsoft.Extensions.Time.Testing;
using Milena.Client;
using Milena.Model;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

public sealed class StallDetectorTests(BrokerFixture milena) : IClassFixture<BrokerFixture>
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly string _name = Guid.NewGuid().ToString("N");
    private readonly FakeTimeProvider _time = new();

    private MilenaClient Client => milena.Broker.Client;

    [Fact]
    public async Task A_task_is_stalled_while_records_wait_and_its_offsets_stand_still()
    {
        var detector = await CreateDetectorAsync();
        Assert.Equal(TimeSpan.Zero, await MeasureThriceAsync(detector));

        await Client.SendAsync(_name, "key", "first");
        await Client.SendAsync(_name, "key", "second");
        Assert.Equal(2 * Interval, await MeasureThriceAsync(detector));

        await CommitAsync(1);
        Assert.Equal(TimeSpan.Zero, await detector.MeasureStallAsync(Wait.Token()));
        Assert.Equal(2 * Interval, await MeasureThriceAsync(detector));

        await CommitAsync(2);
        Assert.Equal(TimeSpan.Zero, await MeasureThriceAsync(detector));
    }

    [Fact]
    public async Task Transaction_markers_and_uncommitted_records_do_not_count_as_a_stall()
    {
        var detector = await CreateDetectorAsync();
        await using var producer = Client.CreateProducer(new ProducerOptions { TransactionalId = _name });
        await using (var aborted = await producer.BeginTransactionAsync())
        {
            await producer.SendAsync(_name, key: null, value: [1]);
            await aborted.AbortAsync();
        }

        await using var open = await producer.BeginTransactionAsync();
        await producer.SendAsync(_name, key: null, value: [2]);

        Assert.Equal(TimeSpan.Zero, await MeasureThriceAsync(detector));
    }

    [Fact]
    public async Task Records_before_the_start_offsets_do_not_count_as_a_stall()
    {
        IReadOnlyDictionary<TopicPartition, long> first = new Dictionary<TopicPartition, long> { [new(_name, 0)] = 1 };
        var detector = await CreateDetectorAsync(new StreamsOptions { FirstOffsets = _ => Task.FromResult(first) });
        await Client.SendAsync(_name, "key", "old");

        Assert.Equal(TimeSpan.Zero, await MeasureThriceAsync(detector));
    }

    private async Task<StallDetector> CreateDetectorAsync(StreamsOptions? options = null)
    {
        await Client.Admin.CreateTopicAsync(_name, 1);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(_name).To("unused");
        return new StallDetector(Client, builder.Build(), _name, (options ?? new()) with { Time = _time });
    }

    private async Task<TimeSpan> MeasureThriceAsync(StallDetector detector)
    {
        var stall = TimeSpan.Zero;
        for (var check = 0; check < 3; check++)
        {
            _time.Advance(Interval);
            stall = await detector.MeasureStallAsync(Wait.Token());
        }

        return stall;
    }

    private async Task CommitAsync(long offset) =>
        (await Client.Admin.AlterGroupOffsetsAsync(
            _name, new Dictionary<TopicPartition, long> { [new(_name, 0)] = offset })).ThrowIfFailed();
}
