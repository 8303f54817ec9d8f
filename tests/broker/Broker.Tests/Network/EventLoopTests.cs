using System.Net;
using System.Net.Sockets;
using Milena.Support;
using Milena.Threading;

namespace Milena.Broker.Tests.Network;

public sealed class EventLoopTests
{
    [SkippableFact]
    public async Task Blocked_work_does_not_stop_its_loop()
    {
        var loop = NextLoop();
        using var barrier = new Barrier(5);
        await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => loop.RunAsync(() =>
        {
            Assert.True(barrier.SignalAndWait(Wait.Timeout));
            return Task.CompletedTask;
        }))).InTime();
    }

    [SkippableFact]
    public async Task Each_item_runs_once_through_wakes_and_hand_offs()
    {
        var loop = NextLoop();
        var runs = 0;
        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => loop.RunAsync(async () =>
        {
            for (var i = 0; i < 2000; i++)
            {
                await Task.Run(() => Assert.Null(EventLoop.ForCurrentThread));
                Assert.Same(loop, EventLoop.ForCurrentThread);
                if (i % 10 == 0)
                {
                    EventLoop.HandOff();
                }

                Interlocked.Increment(ref runs);
            }
        }))).InTime();
        Assert.Equal(8000, runs);
    }

    /// <remarks>
    /// With a short stream, the data and the end of stream arrive in one event. A long stream fills the socket buffers.
    /// </remarks>
    [SkippableTheory]
    [InlineData(100, 200)]
    [InlineData(16 << 20, 2)]
    public async Task A_stream_is_received_completely_with_random_read_sizes(int maxBytes, int seeds)
    {
        for (var seed = 0; seed < seeds; seed++)
        {
            var random = new Random(seed);
            var sent = new byte[random.Next(maxBytes / 2, maxBytes)];
            random.NextBytes(sent);
            var (sender, receiver) = Connect();
            var sending = Task.Run(async () =>
            {
                using var closing = sender;
                for (var at = 0; at < sent.Length;)
                {
                    at += await sender.SendAsync(sent.AsMemory(at));
                }
            });

            var received = await ReadToEndAsync(receiver, random, bufferBytes: 2 * maxBytes).InTime();
            await sending.InTime();
            Assert.True(sent.AsSpan().SequenceEqual(received), $"seed {seed}");
        }
    }

    [SkippableFact]
    public async Task Disposing_a_socket_ends_its_pending_receive()
    {
        var (sender, receiver) = Connect();
        using var closing = sender;
        var receiving = receiver.ReceiveAsync(new byte[1]).AsTask();
        receiver.Dispose();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => receiving.InTime());
    }

    private static async Task<byte[]> ReadToEndAsync(LoopSocket socket, Random random, int bufferBytes)
    {
        using var closing = socket;
        using var received = new MemoryStream();
        var buffer = new byte[Math.Min(bufferBytes, 100_000)];
        while (true)
        {
            if (random.Next(3) == 0)
            {
                await socket.ReceiveAsync(Memory<byte>.Empty);
            }

            var read = await socket.ReceiveAsync(buffer.AsMemory(0, random.Next(1, buffer.Length)));
            if (read == 0)
            {
                return received.ToArray();
            }

            received.Write(buffer, 0, read);
        }
    }

    private static (LoopSocket, LoopSocket) Connect()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        client.Connect(listener.LocalEndpoint);
        var server = listener.AcceptSocket();
        client.Blocking = server.Blocking = false;
        return (new LoopSocket(client, NextLoop()), new LoopSocket(server, NextLoop()));
    }

    private static EventLoop NextLoop()
    {
        Skip.IfNot(EventLoop.IsSupported, "Event loops need 64-bit Linux.");
        return EventLoop.Next();
    }
}
