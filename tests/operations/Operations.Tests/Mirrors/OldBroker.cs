using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Milena.Protocol;

namespace Milena.Operations.Tests.Mirrors;

/// <summary>Stands before a cluster of one node, and lets it pass for Kafka 2.4: without topic ids.</summary>
internal sealed class OldBroker : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _closed = new();
    private volatile IPEndPoint _target;
    private long _sentBytes;
    private TaskCompletionSource _moved = new();

    public OldBroker(string target)
    {
        _target = IPEndPoint.Parse(target);
        _listener.Start();
        _ = AcceptAsync();
    }

    /// <summary>The speed of the link to its clients.</summary>
    public double BytesPerSecond { get; init; } = double.PositiveInfinity;

    public long SentBytes => Interlocked.Read(ref _sentBytes);

    public string Address => _listener.LocalEndpoint.ToString()!;

    /// <summary>Closes all connections. New ones go to another cluster.</summary>
    public void StandBefore(string target)
    {
        _target = IPEndPoint.Parse(target);
        Interlocked.Exchange(ref _moved, new TaskCompletionSource()).SetResult();
    }

    public void Dispose()
    {
        _closed.Cancel();
        _listener.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = RelayAsync(await _listener.AcceptTcpClientAsync(_closed.Token));
        }
    }

    private async Task RelayAsync(TcpClient accepted)
    {
        using var client = accepted;
        using var broker = new TcpClient { NoDelay = true };
        var moved = Volatile.Read(ref _moved).Task;
        var target = _target;
        await broker.ConnectAsync(target, _closed.Token);
        var near = client.GetStream();
        var far = broker.GetStream();
        await Task.WhenAny(near.CopyToAsync(far, _closed.Token), RespondAsync(far, near, target), moved);
    }

    private async Task RespondAsync(Stream from, Stream to, IPEndPoint target)
    {
        var size = new byte[sizeof(int)];
        var theirs = Advertised(target);
        var ours = Advertised((IPEndPoint)_listener.LocalEndpoint);
        for (var isFirst = true; ; isFirst = false)
        {
            await from.ReadExactlyAsync(size, _closed.Token);
            var frame = new byte[BinaryPrimitives.ReadInt32BigEndian(size)];
            await from.ReadExactlyAsync(frame, _closed.Token);
            if (isFirst)
            {
                LowerVersions(frame);
            }
            else if (frame.AsSpan().IndexOf(theirs) is var at and >= 0)
            {
                ours.CopyTo(frame, at);
            }

            Interlocked.Add(ref _sentBytes, frame.Length);
            await Task.Delay(TimeSpan.FromSeconds(frame.Length / BytesPerSecond), _closed.Token);
            await to.WriteAsync((byte[])[.. size, .. frame], _closed.Token);
        }
    }

    private static byte[] Advertised(IPEndPoint address) => [.. "127.0.0.1"u8, 0, 0, (byte)(address.Port >> 8), (byte)address.Port];

    /// <summary>ApiVersions 3: correlation id, error, a count of one byte, then for each API its key, two versions and no tags.</summary>
    private static void LowerVersions(Span<byte> response)
    {
        for (var (index, at) = (1, 7); index < response[6]; index++, at += 7)
        {
            var highest = (ApiKey)BinaryPrimitives.ReadInt16BigEndian(response[at..]) switch
            {
                ApiKey.Fetch => 11,
                ApiKey.ListOffsets => 5,
                ApiKey.Metadata => 9,
                ApiKey.DescribeTopicPartitions or ApiKey.DescribeCluster => -1,
                _ => BinaryPrimitives.ReadInt16BigEndian(response[(at + 4)..]),
            };
            BinaryPrimitives.WriteInt16BigEndian(response[(at + 4)..], (short)highest);
        }
    }
}
