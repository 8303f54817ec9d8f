using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover.Sites;

/// <summary>
/// A proxy between one mirror and its source. It holds back the records of chosen topics, while all other requests
/// pass.
/// </summary>
/// <remarks>Disposing it disconnects only this mirror from the source, so many runs can share one Kafka.</remarks>
internal sealed class SourceLink : IDisposable
{
    /// <summary>
    /// The source responds at once while it has records. Without a delay, a mirror that gets none of them would fetch
    /// in a busy loop.
    /// </summary>
    private static readonly TimeSpan Latency = TimeSpan.FromMilliseconds(100);

    /// <summary>A response's size, correlation id, and empty list of tagged fields.</summary>
    private const int HeaderBytes = 9;

    private readonly TcpListener _listener = new(IPAddress.Loopback, FreePorts.One());
    private readonly CancellationTokenSource _closed = new();
    private readonly ConcurrentDictionary<Guid, IReadOnlyDictionary<int, long>> _limits = [];
    private readonly int _sourcePort;
    private readonly int _port;

    public SourceLink(int sourcePort)
    {
        _listener.Start();
        _sourcePort = sourcePort;
        _port = ((IPEndPoint)_listener.LocalEndpoint).Port;
        _ = AcceptAsync();
    }

    public string Address => $"127.0.0.1:{_port}";

    public bool IsLagging => !_limits.IsEmpty;

    public bool IsLimited(Guid topic) => _limits.ContainsKey(topic);

    /// <summary>
    /// Passes only batches that begin below the limit of their partition. Partitions without a limit get none.
    /// </summary>
    public void Limit(Guid topic, IReadOnlyDictionary<int, long> limits) => _limits.TryAdd(topic, limits);

    public void Heal() => _limits.Clear();

    public void Dispose()
    {
        _closed.Cancel();
        _listener.Dispose();
    }

    private static byte[] EncodeAdvertisedAddress(int port) => [.. "127.0.0.1"u8, 0, 0, (byte)(port >> 8), (byte)port];

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = RelayAsync(await _listener.AcceptTcpClientAsync(_closed.Token));
        }
    }

    private async Task RelayAsync(TcpClient accepted)
    {
        using var mirror = accepted;
        using var source = new TcpClient { NoDelay = true };
        mirror.NoDelay = true;
        await source.ConnectAsync(IPAddress.Loopback, _sourcePort, _closed.Token);
        var fetchVersions = new ConcurrentDictionary<int, short>();
        await Task.WhenAny(
            ForwardRequestsAsync(mirror.GetStream(), source.GetStream(), fetchVersions),
            ForwardResponsesAsync(source.GetStream(), mirror.GetStream(), fetchVersions));
    }

    private async Task ForwardRequestsAsync(Stream from, Stream to, ConcurrentDictionary<int, short> fetchVersions)
    {
        while (true)
        {
            var frame = await ReadFrameAsync(from);
            if ((ApiKey)BinaryPrimitives.ReadInt16BigEndian(frame.AsSpan(4)) == ApiKey.Fetch)
            {
                var correlationId = BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(8));
                var apiVersion = BinaryPrimitives.ReadInt16BigEndian(frame.AsSpan(6));
                fetchVersions[correlationId] = apiVersion;
            }

            await to.WriteAsync(frame, _closed.Token);
        }
    }

    private async Task ForwardResponsesAsync(Stream from, Stream to, ConcurrentDictionary<int, short> fetchVersions)
    {
        var sourceAddress = EncodeAdvertisedAddress(_sourcePort);
        var proxyAddress = EncodeAdvertisedAddress(_port);
        while (true)
        {
            var frame = await ReadFrameAsync(from);
            var position = frame.AsSpan().IndexOf(sourceAddress);
            while (position >= 0)
            {
                proxyAddress.CopyTo(frame, position);
                position = frame.AsSpan().IndexOf(sourceAddress);
            }

            var correlationId = BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(4));
            if (fetchVersions.TryRemove(correlationId, out var version) && Trim(frame, version) is { } trimmed)
            {
                frame = trimmed;
                await Task.Delay(Latency, _closed.Token);
            }

            await to.WriteAsync(frame, _closed.Token);
        }
    }

    /// <returns>Null if all records of the fetch response may pass.</returns>
    private byte[]? Trim(byte[] frame, short version)
    {
        var reader = new ProtocolReader(frame.AsMemory(HeaderBytes));
        Assert.True(FetchResponse.TryRead(ref reader, version, out var response));
        var isTrimmed = false;
        foreach (var topic in response.Responses)
        {
            if (_limits.TryGetValue(topic.TopicId, out var limits))
            {
                topic.Partitions.ForEach(
                    data => isTrimmed |= Trim(data, limits.GetValueOrDefault(data.PartitionIndex)));
            }
        }

        if (!isTrimmed)
        {
            return null;
        }

        using var body = new MessageBuffer();
        var writer = new ProtocolWriter(body);
        response.Write(ref writer, version);
        byte[] trimmed = [.. frame.AsSpan(0, HeaderBytes), .. body.ToArray()];
        BinaryPrimitives.WriteInt32BigEndian(trimmed, trimmed.Length - sizeof(int));
        return trimmed;
    }

    private static bool Trim(FetchResponse.PartitionData data, long limit)
    {
        var batches = data.Records.Memory;
        var kept = 0;
        while (kept < batches.Length
            && RecordBatchHeader.TryRead(batches.Span[kept..], out var header) == ErrorCode.None)
        {
            if (header.BaseOffset >= limit)
            {
                data.Records = new Milena.Protocol.Records(batches[..kept]);
                return true;
            }

            kept += header.SizeInBytes;
        }

        return false;
    }

    private async Task<byte[]> ReadFrameAsync(Stream stream)
    {
        var size = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(size, _closed.Token);
        var frame = new byte[sizeof(int) + BinaryPrimitives.ReadInt32BigEndian(size)];
        size.CopyTo(frame, 0);
        await stream.ReadExactlyAsync(frame.AsMemory(sizeof(int)), _closed.Token);
        return frame;
    }
}
