using System.Buffers;
using System.Net;
using System.Net.Sockets;
using Milena.Client;
using Milena.Support;

namespace Milena.Streams.Tests;

public sealed class ProducerOutputTests
{
    [Fact]
    public async Task Results_do_not_pile_up_after_a_failed_send_and_the_failure_prevents_each_commit()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        await using var client = MilenaClient.Connect($"{silent.LocalEndpoint}");
        await using var producer = client.CreateProducer(new ProducerOptions { Idempotent = false });
        var output = new ProducerOutput(
            client, producer, isTransactional: false, new Throughput(TimeProvider.System), traffic: null);
        var serde = new UnreadySerde();
        void Send() =>
            output.Send("results", null, new Record<string, string>(null, "v", DateTimeOffset.UnixEpoch), serde, serde);

        for (var i = 0; i < 2000; i++)
        {
            Send();
        }

        Assert.Equal(256, serde.Attempts);
        await Assert.ThrowsAsync<IOException>(() => output.WaitForCapacityAsync().InTime());
        await Assert.ThrowsAsync<IOException>(() => output.WaitForCapacityAsync().InTime());

        output.Clear();
        Send();
        Assert.Equal(257, serde.Attempts);
    }

    private sealed class UnreadySerde : IRecordSerde<string>
    {
        public int Attempts { get; private set; }

        public ValueTask PrepareToWriteAsync(string value, RecordPart part, CancellationToken cancellation = default)
        {
            Attempts++;
            throw new IOException("The registry is down.");
        }

        public void Write(string value, IBufferWriter<byte> destination, ref RecordPart part) =>
            throw new NotSupportedException();

        public ValueTask PrepareToReadAsync(
            ReadOnlySpan<byte> bytes, RecordPart part, CancellationToken cancellation = default) =>
            throw new NotSupportedException();

        public string Read(ReadOnlySpan<byte> bytes, RecordPart part) => throw new NotSupportedException();
    }
}
