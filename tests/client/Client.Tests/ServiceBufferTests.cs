using Milena.Model;
using Milena.Platform;
using Milena.Support;
using Milena.Testing;

namespace Milena.Client.Tests;

/// <summary>The clients of a node's services count their buffers in the services' memory budget.</summary>
public sealed class ServiceBufferTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private readonly ServiceMemory _memory = new(64 << 20);

    [Fact]
    public async Task With_an_exhausted_budget_all_records_pass_through_small_buffers()
    {
        const int Records = 800;
        const long MaxOverdraft = 2 << 20;
        using var otherReservation = _memory.Open("Other work");
        otherReservation.Grow(_memory.MaxBytes);
        await milena.Broker.Client.Admin.CreateTopicAsync("exhausted", 4);
        await using var client = Connect();
        for (var key = 0; key < Records; key++)
        {
            await client.Producer.PostAsync("exhausted", BitConverter.GetBytes(key), new byte[10_000]);
            Assert.InRange(_memory.ReservedBytes - otherReservation.Bytes, 0, MaxOverdraft);
        }

        await client.Producer.FlushAsync();
        var keys = new List<int>();
        await using (var consumer = client.CreateConsumer<byte[], byte[]>(["exhausted"], group: null))
        {
            while (keys.Count < Records)
            {
                keys.AddRange(
                    (await consumer.NextBatchAsync(Wait.Token())).Select(record => BitConverter.ToInt32(record.Key)));
                Assert.InRange(_memory.ReservedBytes - otherReservation.Bytes, 0, MaxOverdraft);
            }
        }

        Assert.Equal(Enumerable.Range(0, Records), keys.Order());
        await Wait.UntilAsync(() => _memory.ReservedBytes == otherReservation.Bytes);
    }

    [Fact]
    public async Task A_producer_does_not_linger_while_its_shrunken_buffer_is_full()
    {
        const int Records = 200;
        using var otherReservation = _memory.Open("Other work");
        otherReservation.Grow(_memory.MaxBytes);
        await milena.Broker.Client.Admin.CreateTopicAsync("lingering", 1);
        await using var client = Connect();
        await using var producer = client.CreateProducer(
            new ProducerOptions
            {
                Linger = TimeSpan.FromHours(1),
                DeliveryTimeout = TimeSpan.FromHours(2),
                BatchBytes = 1_000_000,
            });
        for (var key = 0; key < Records; key++)
        {
            await producer.PostAsync(
                "lingering", BitConverter.GetBytes(key), new byte[10_000], cancellation: Wait.Token());
        }

        await producer.FlushAsync();
        await using var consumer = client.CreateConsumer<byte[], byte[]>(["lingering"], group: null);
        var records = await consumer.Take(Records).ToListAsync(Wait.Token());
        Assert.Equal(Enumerable.Range(0, Records), records.Select(record => BitConverter.ToInt32(record.Key)));
    }

    [Theory]
    [InlineData(CompressionCodec.Gzip)]
    [InlineData(CompressionCodec.Snappy)]
    [InlineData(CompressionCodec.Lz4)]
    [InlineData(CompressionCodec.Zstd)]
    public async Task A_large_batch_is_decompressed_only_when_the_budget_has_the_memory(CompressionCodec codec)
    {
        const int LargeBytes = 5 << 20;
        var topic = $"packed-{codec}";
        await using var producer = milena.Broker.Client.CreateProducer(
            new ProducerOptions { Compression = codec, MaxRequestBytes = 2 * LargeBytes });
        await producer.SendAsync(topic, null, new byte[1], partition: 0);
        await producer.SendAsync(topic, null, new byte[LargeBytes], partition: 0);
        using var otherReservation = _memory.Open("Other work");
        otherReservation.Grow(_memory.MaxBytes);
        await using var client = Connect();
        await using var consumer = client.CreateConsumer<byte[], byte[]>([topic], group: null);

        Assert.Single(await consumer.NextBatchAsync(Wait.Token()));
        var error = await Assert.ThrowsAsync<ClientException>(() => consumer.NextBatchAsync(Wait.Token()).AsTask());
        Assert.True(error.IsRetriable);
        Assert.Contains(ServiceMemory.Setting, error.Message, StringComparison.Ordinal);

        otherReservation.Shrink(otherReservation.Bytes);
        Assert.Equal(LargeBytes, (await consumer.NextAsync(Wait.Token())).Value!.Length);
        Assert.InRange(_memory.ReservedBytes, LargeBytes, _memory.MaxBytes);
    }

    private MilenaClient Connect() => milena.Broker.Client.With(milena.Broker.Client.Options with { Memory = _memory });
}
