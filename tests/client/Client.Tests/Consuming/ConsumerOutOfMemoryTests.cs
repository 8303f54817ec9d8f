using System.Buffers;
using Milena.Support;
using Milena.Testing;

namespace Milena.Client.Tests.Consuming;

public sealed class ConsumerOutOfMemoryTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_record_is_redelivered_after_its_deserialization_runs_out_of_memory(int unlucky)
    {
        var deadline = Wait.Token();
        var client = milena.Broker.Client;
        var topic = $"memory-{unlucky}";
        await Task.WhenAll(Enumerable.Range(1, 3).Select(number => client.SendAsync(topic, "key", number).AsTask()));
        await using var consumer = client.CreateConsumer(
            [topic], group: null, keys: Serdes.For<string>(), values: new Numbers(unlucky));
        var read = new List<int>();
        var failures = 0;

        while (!read.Contains(3))
        {
            try
            {
                read.AddRange((await consumer.NextBatchAsync(deadline)).Select(record => record.Value));
            }
            catch (InsufficientMemoryException)
            {
                failures++;
            }
        }

        Assert.Equal([1, 2, 3], read);
        Assert.InRange(failures, 1, 2);
    }

    /// <summary>Throws an out-of-memory error the first two times it reads the given number.</summary>
    private sealed class Numbers(int unlucky) : ISerde<int>
    {
        private int _tries;

        public void Write(int value, IBufferWriter<byte> destination) => Serdes.For<int>().Write(value, destination);

        public int Read(ReadOnlySpan<byte> bytes)
        {
            var number = Serdes.For<int>().Read(bytes);
            if (number != unlucky)
            {
                return number;
            }

            _tries++;
            if (_tries <= 2)
            {
                throw new InsufficientMemoryException();
            }

            return number;
        }
    }
}
