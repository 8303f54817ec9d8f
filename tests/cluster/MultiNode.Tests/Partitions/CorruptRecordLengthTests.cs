using System.Buffers;
using System.Buffers.Binary;
using Milena.Client;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Partitions;

/// <summary>A corrupt length makes .NET throw OutOfMemoryException, which must be treated as a bad record.</summary>
public sealed class CorruptRecordLengthTests
{
    private const string Topic = "orders";

    [Fact]
    public async Task A_record_with_an_impossible_length_is_reported_as_unreadable_and_the_consumer_continues()
    {
        using var timeout = new CancellationTokenSource(Wait.Timeout);
        await using var cluster = await InProcessCluster.StartedAsync();
        await using var client = cluster[1].CreateClient();
        cluster.CreateTopic(1, Topic, 1);
        await client.SendAsync(Topic, "bad", new byte[] { 0x7F, 0xFF, 0xFF, 0xFF }, cancellation: timeout.Token);
        await client.SendAsync(Topic, "good", new byte[] { 0, 0, 0, 1, 7 }, cancellation: timeout.Token);
        await using var consumer = client.CreateConsumer<string, byte[]>(
            [Topic], group: null, values: new LengthFirst());

        var first = await Record.ExceptionAsync(async () => await consumer.NextAsync(timeout.Token));

        Assert.Equal("good", (await consumer.NextAsync(timeout.Token)).Key);
        Assert.IsType<UnreadableRecordException>(first);
    }

    /// <summary>Trusts the length prefix without validation, as many decoders do.</summary>
    private sealed class LengthFirst : ISerde<byte[]>
    {
        public void Write(byte[] value, IBufferWriter<byte> destination) => throw new NotSupportedException();

        public byte[] Read(ReadOnlySpan<byte> bytes)
        {
            var value = new byte[BinaryPrimitives.ReadInt32BigEndian(bytes)];
            bytes.Slice(sizeof(int), value.Length).CopyTo(value);
            return value;
        }
    }
}
