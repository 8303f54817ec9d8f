using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Milena.Protocol;

namespace Milena.Operations.Tests.Mirrors;

/// <summary>A proxy that makes a cluster of one node look like Kafka 2.4, which has no topic ids.</summary>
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
    public void RedirectTo(string target)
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
        var clientStream = client.GetStream();
        var brokerStream = broker.GetStream();
        await Task.WhenAny(
            clientStream.CopyToAsync(brokerStream, _closed.Token),
            ForwardResponsesAsync(brokerStream, clientStream, target),
            moved);
    }

    private async Task ForwardResponsesAsync(Stream from, Stream to, IPEndPoint target)
    {
        var size = new byte[sizeof(int)];
        var brokerAddress = EncodeAdvertisedAddress(target);
        var proxyAddress = EncodeAdvertisedAddress((IPEndPoint)_listener.LocalEndpoint);
        for (var isFirst = true; ; isFirst = false)
        {
            await from.ReadExactlyAsync(size, _closed.Token);
            var frame = new byte[BinaryPrimitives.ReadInt32BigEndian(size)];
            await from.ReadExactlyAsync(frame, _closed.Token);
            if (isFirst)
            {
                LowerVersions(frame);
            }
            else
            {
                var position = frame.AsSpan().IndexOf(brokerAddress);
                if (position >= 0)
                {
                    proxyAddress.CopyTo(frame, position);
                }
            }

            Interlocked.Add(ref _sentBytes, frame.Length);
            await Task.Delay(TimeSpan.FromSeconds(frame.Length / BytesPerSecond), _closed.Token);
            await to.WriteAsync((byte[])[.. size, .. frame], _closed.Token);
        }
    }

    private static byte[] EncodeAdvertisedAddress(IPEndPoint address) =>
        [.. "127.0.0.1"u8, 0, 0, (byte)(address.Port >> 8), (byte)address.Port];

    /// <summary>
    /// ApiVersions 3: correlation id, error, a count of one byte, then for each API its key, two versions and no tags.
    /// </summary>
    private static void LowerVersions(Span<byte> response)
    {
        const int CountPosition = 6;
        const int HeaderBytes = 7;
        const int EntryBytes = 7;
        const int MaxVersionPosition = 4;

        // A compact array stores its length plus one.
        var apiCount = response[CountPosition] - 1;
        for (var index = 0; index < apiCount; index++)
        {
            var entry = response[(HeaderBytes + (index * EntryBytes))..];
            var highest = (ApiKey)BinaryPrimitives.ReadInt16BigEndian(entry) switch
            {
                ApiKey.Fetch => 11,
                ApiKey.ListOffsets => 5,
                ApiKey.Metadata => 9,
                ApiKey.DescribeTopicPartitions or ApiKey.DescribeCluster or ApiKey.DescribeLogHistories => -1,
                _ => BinaryPrimitives.ReadInt16BigEndian(entry[MaxVersionPosition..]),
            };
            BinaryPrimitives.WriteInt16BigEndian(entry[MaxVersionPosition..], (short)highest);
        }
    }
}
