using System.Buffers;
using System.Text;
using Milena.Client.Hosting;

namespace Milena.Client.Tests.HostedServices;

public sealed partial class HostedConsumerTests
{
    [Theory]
    [InlineData("set-aside")]
    [InlineData("handed-over")]
    public async Task An_unreadable_record_does_not_block_its_partition(string topic)
    {
        await Observer.SendAsync(topic, "key", "no number", Deadline);
        await SendAsync(topic, 2);
        var done = CreateSignal();
        var options = new HostedConsumerOptions
        {
            RetryBackoff = TimeSpan.FromHours(1),
            RetryBackoffMax = TimeSpan.FromHours(1),
        };
        using var host = await StartAsync(services => services.AddMilenaClient(Address).AddMilenaConsumer<string, int>(
            topic,
            group: topic,
            (_, _, _) => Task.FromResult(done.TrySetResult()),
            topic == "set-aside"
                ? options with { DeadLetterTopic = "unreadable" }
                : options with { OnUnreadable = (error, _, _) => RecordUnreadableAsync(error) }));
        await done.Task.WaitAsync(Deadline);
        await host.StopAsync(Deadline);
        Assert.Equal([2L], await GetCommittedOffsetsAsync(topic));
        if (topic == "set-aside")
        {
            await using var dead = Observer.CreateConsumer<string, string>(["unreadable"], group: null);
            _events.Add((await dead.NextAsync(Deadline)).Value!);
        }

        Assert.Equal(["no number"], _events);
    }

    [Fact]
    public async Task A_transient_serde_failure_does_not_make_a_record_unreadable()
    {
        await SendAsync("fetching", 1);
        var done = CreateSignal();
        using var host = await StartAsync(services => services.AddMilenaClient(Address).AddMilenaConsumer<string, int>(
            "fetching", group: "fetchers", (_, _, _) => Task.FromResult(done.TrySetResult()),
            FastRetries with { OnUnreadable = (error, _, _) => RecordUnreadableAsync(error) },
            values: new FailsToFetchOnce()));
        await done.Task.WaitAsync(Deadline);
        await host.StopAsync(Deadline);
        Assert.Empty(_events);
    }

    [Fact]
    public async Task ConsumeAsync_suggests_onUnreadable_in_its_error_and_that_callback_skips_the_record()
    {
        await Observer.SendAsync("loop", "key", "no number", Deadline);
        await SendAsync("loop", 2);
        var error = await Assert.ThrowsAsync<UnreadableRecordException>(
            async () => await Observer.ConsumeAsync<string, int>("loop", "loopers").FirstAsync(Deadline));
        Assert.Contains("onUnreadable", error.Message, StringComparison.Ordinal);
        Assert.Equal(
            2,
            (await Observer.ConsumeAsync<string, int>("loop", "loopers", onUnreadable: RecordUnreadableAsync)
                .FirstAsync(Deadline)).Value);
        Assert.Equal(["no number"], _events);
        Assert.Equal([1L], await GetCommittedOffsetsAsync("loopers"));
    }

    private Task RecordUnreadableAsync(UnreadableRecordException error)
    {
        _events.Add(Encoding.UTF8.GetString(error.Value!));
        return Task.CompletedTask;
    }

    private sealed class FailsToFetchOnce : IRecordSerde<int>
    {
        private int _fetches;

        public ValueTask PrepareToReadAsync(
            ReadOnlySpan<byte> bytes, RecordPart part, CancellationToken cancellation = default)
        {
            _fetches++;
            if (_fetches == 1)
            {
                throw new IOException("The registry is away.");
            }

            return ValueTask.CompletedTask;
        }

        public int Read(ReadOnlySpan<byte> bytes, RecordPart part) => Serdes.For<int>().Read(bytes);

        public ValueTask PrepareToWriteAsync(int value, RecordPart part, CancellationToken cancellation = default) =>
            ValueTask.CompletedTask;

        public void Write(int value, IBufferWriter<byte> destination, ref RecordPart part) =>
            Serdes.For<int>().Write(value, destination);
    }
}
