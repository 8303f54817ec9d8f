using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using Milena.Client.Hosting;
using Milena.Support;

namespace Milena.Client.Tests.HostedServices;

public sealed class RecordOptionsTests(NodeFixture node) : HostTest(node)
{
    private static readonly KeyValuePair<string, byte[]?>[] Headers = [new("origin", null)];

    [Fact]
    public async Task A_missing_key_and_a_tombstone_differ_from_zero_for_consumers_handlers_and_middleware()
    {
        await Observer.SendAsync("zeros", 0, 0, Deadline);
        await Observer.SendAsync<int, string>("zeros", 0, null, Deadline);
        await Observer.SendAsync<string, int>("zeros", null, 0, Deadline);
        (bool HasKey, bool HasValue)[] expected = [(true, true), (true, false), (false, true)];

        var read = await Observer.ConsumeAsync<int, int>("zeros", "readers").Take(3).ToListAsync(Deadline);
        Assert.Equal(expected, read.Select(record => (record.HasKey, record.HasValue)));
        Assert.All(read, record => Assert.Equal((0, 0), (record.Key, record.Value)));

        await Observer.Admin.AlterConfigAsync(
            ConfigResource.Group("sharers"), "share.auto.offset.reset", "earliest", Deadline);
        await using var shareConsumer = Observer.CreateShareConsumer<int, int>(["zeros"], "sharers");
        Assert.Equal(
            expected,
            await shareConsumer.Take(3).Select(record => (record.HasKey, record.HasValue)).ToListAsync(Deadline));

        var handled = Channel.CreateUnbounded<(bool, bool)>();
        var middleware = new PresenceMiddleware();
        using var host = await StartAsync(
            services => services.AddMilenaClient(Address).AddSingleton<IConsumerMiddleware>(middleware)
                .AddMilenaConsumer<int, int>(
                    "zeros",
                    "handlers",
                    (record, _, stopping) =>
                        handled.Writer.WriteAsync((record.HasKey, record.HasValue), stopping).AsTask()));
        Assert.Equal(expected, await handled.Reader.ReadAllAsync(Deadline).Take(3).ToListAsync(Deadline));
        Assert.Equal(expected, middleware.Seen);
        await host.StopAsync(Deadline);
    }

    [Fact]
    public void HasKey_and_HasValue_default_to_a_null_check_and_can_be_overridden()
    {
        var text = new ConsumedRecord<string, string>("t", 0, 0, default, "key", null, []);
        Assert.Equal((true, false), (text.HasKey, text.HasValue));
        Assert.Equal(text, text with { HasKey = true, HasValue = false });

        var tombstone = new ConsumedRecord<int, int>("t", 0, 0, default, 0, 0, []) { HasKey = false, HasValue = false };
        Assert.False((tombstone with { Offset = 1 }).HasValue);
        tombstone = tombstone with { Key = 4, Value = 5 };
        var (_, _, _, _, key, value, _) = tombstone;
        Assert.Equal((4, 5, true, true), (key, value, tombstone.HasKey, tombstone.HasValue));
    }

    [Fact]
    public async Task The_interfaces_pass_on_partition_timestamp_serdes_headers_and_consumer_options()
    {
        await Observer.Admin.CreateTopicAsync("chosen", partitions: 5, cancellation: Deadline);
        await using var services = new ServiceCollection().AddMilenaClient(Address).BuildServiceProvider();
        var producer = services.GetRequiredService<IMilenaProducer>();
        var consumer = services.GetRequiredService<IMilenaConsumer>();
        var time = DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.ToUnixTimeSeconds() - 3600);
        var json = Serdes.Json<int>();
        for (var partition = 0; partition < 5; partition++)
        {
            await producer.ProduceAsync(
                "chosen",
                7,
                42,
                new() { Partition = partition, Timestamp = time, Keys = json, Values = json, Headers = Headers },
                Deadline);
        }

        var read = await consumer.ConsumeAsync("chosen", "json", new ConsumerOptions(), json, json)
            .Take(5)
            .ToListAsync(Deadline);
        Assert.Equal([0, 1, 2, 3, 4], read.Select(record => record.Partition).Order());
        Assert.All(
            read,
            record => Assert.Equal(
                (7, 42, time, Headers[0]), (record.Key, record.Value, record.Timestamp, record.Headers[0])));

        var options = new ConsumerOptions { Assignors = [Assignor.RoundRobin] };
        await using var texts = consumer.ConsumeAsync<string, string>("chosen", "texts", options)
            .GetAsyncEnumerator(Deadline);
        Assert.True(await texts.MoveNextAsync());
        Assert.Equal(("7", "42"), (texts.Current.Key, texts.Current.Value));
        Assert.Equal("roundrobin", (await Observer.Admin.DescribeGroupAsync("texts", cancellation: Deadline)).Assignor);
    }

    [Fact]
    public async Task The_default_option_overloads_forward_headers_and_throw_for_unsupported_options()
    {
        var fake = new MinimalFake();
        var producer = (IMilenaProducer)fake;
        var consumer = (IMilenaConsumer)fake;
        await producer.SendAsync("t", 1, 2, null, Deadline);
        await producer.SendAsync("t", 1, 2, default);
        await producer.ProduceAsync("t", 1, 2, new SendOptions<int, int> { Headers = Headers });
        Assert.Equal([null, null, Headers], fake.Sent);
        Assert.Empty(await consumer.ConsumeAsync<int, int>("t", "g", default).ToListAsync(Deadline));

        SendOptions<int, int>[] unsupported =
        [
            new() { Partition = 0 }, new() { Timestamp = DateTimeOffset.UnixEpoch },
            new() { Keys = Serdes.Json<int>() }, new() { Values = Serdes.Json<int>() },
        ];
        foreach (var options in unsupported)
        {
            var error =
                await Assert.ThrowsAsync<NotSupportedException>(() => producer.ProduceAsync("t", 1, 2, options));
            Assert.Contains(nameof(MinimalFake), error.Message, StringComparison.Ordinal);
        }

        Assert.Throws<NotSupportedException>(() => consumer.ConsumeAsync<int, int>("t", "g", new ConsumerOptions()));
    }

    private sealed class PresenceMiddleware : IConsumerMiddleware
    {
        public List<(bool, bool)> Seen { get; } = [];

        public Task InvokeAsync(HandlerContext context, Func<Task> next, CancellationToken stopping)
        {
            Seen.AddRange(context.Records.Select(record => (record.HasKey, record.HasValue)));
            return next();
        }
    }

    private sealed class MinimalFake : IMilenaProducer, IMilenaConsumer
    {
        public List<IReadOnlyList<KeyValuePair<string, byte[]?>>?> Sent { get; } = [];

        public Task<RecordPosition> SendAsync<TKey, TValue>(
            string topic,
            TKey? key,
            TValue? value,
            IReadOnlyList<KeyValuePair<string, byte[]?>>? headers,
            CancellationToken cancellation)
        {
            Sent.Add(headers);
            return Task.FromResult(new RecordPosition(topic, 0, Sent.Count - 1));
        }

        public IAsyncEnumerable<ConsumedRecord<TKey, TValue>> ConsumeAsync<TKey, TValue>(
            string topic, string group, CancellationToken cancellation) =>
                AsyncEnumerable.Empty<ConsumedRecord<TKey, TValue>>();
    }
}
