using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Milena.Protocol;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>
/// A TCP proxy that delays or drops the responses of group APIs. The broker must advertise the proxy's port.
/// </summary>
/// <remarks>
/// Responses must arrive in order, so dropping one closes the connection: either at once, or after a delay during which
/// the client may time out.
/// </remarks>
internal sealed class LossyProxy : IAsyncDisposable
{
    private static readonly ApiKey[] GroupApis =
    [
        ApiKey.JoinGroup, ApiKey.SyncGroup, ApiKey.Heartbeat, ApiKey.ConsumerGroupHeartbeat, ApiKey.ShareGroupHeartbeat,
        ApiKey.StreamsGroupHeartbeat, ApiKey.FindCoordinator, ApiKey.OffsetFetch,
    ];

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stopping = new();
    private readonly int _brokerPort;
    private readonly Func<ApiKey, short, byte[], Fault> _chooseFault;
    private readonly Task _accepting;

    /// <param name="faultOf">
    /// Chooses a fault, given the API, its version and the response body. Called under a lock.
    /// </param>
    public LossyProxy(int brokerPort, Func<ApiKey, short, byte[], Fault> faultOf)
    {
        _brokerPort = brokerPort;
        _chooseFault = faultOf;
        _listener.Start();
        _accepting = AcceptAsync();
    }

    public readonly record struct Fault(int DelayMs = 0, bool IsDropped = false);

    public string Address => $"{_listener.LocalEndpoint}";

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _accepting;
        _listener.Dispose();
        _stopping.Dispose();
    }

    private static async Task<byte[]> ReadFrameAsync(Stream stream, CancellationToken cancellationToken)
    {
        var size = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(size, cancellationToken);
        var frame = new byte[sizeof(int) + BinaryPrimitives.ReadInt32BigEndian(size)];
        size.CopyTo(frame, 0);
        await stream.ReadExactlyAsync(frame.AsMemory(sizeof(int)), cancellationToken);
        return frame;
    }

    private async Task AcceptAsync()
    {
        var connections = new List<Task>();
        try
        {
            while (true)
            {
                connections.Add(ServeAsync(await _listener.AcceptTcpClientAsync(_stopping.Token)));
            }
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(connections);
        }
    }

    private async Task ServeAsync(TcpClient client)
    {
        using var accepted = client;
        using var broker = new TcpClient { NoDelay = true };
        using var closing = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        var requests = new ConcurrentDictionary<int, (ApiKey Key, short Version)>();
        client.NoDelay = true;
        await UntilClosedAsync(async () =>
        {
            await broker.ConnectAsync(IPAddress.Loopback, _brokerPort, closing.Token);
            var clientStream = client.GetStream();
            var brokerStream = broker.GetStream();
            await Task.WhenAll(
                UntilClosedAsync(() => ForwardRequestsAsync(clientStream, brokerStream)),
                UntilClosedAsync(() => ForwardResponsesAsync(brokerStream, clientStream)));
        });

        async Task UntilClosedAsync(Func<Task> forward)
        {
            try
            {
                await forward();
            }
            catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
            {
                // One side has closed the connection. The cancellation below stops the other direction.
            }
            finally
            {
                await closing.CancelAsync();
            }
        }

        async Task ForwardRequestsAsync(Stream from, Stream to)
        {
            while (true)
            {
                var frame = await ReadFrameAsync(from, closing.Token);
                var correlationId = BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(8));
                var apiKey = (ApiKey)BinaryPrimitives.ReadInt16BigEndian(frame.AsSpan(4));
                var apiVersion = BinaryPrimitives.ReadInt16BigEndian(frame.AsSpan(6));
                requests[correlationId] = (apiKey, apiVersion);
                await to.WriteAsync(frame, closing.Token);
            }
        }

        async Task ForwardResponsesAsync(Stream from, Stream to)
        {
            while (true)
            {
                var frame = await ReadFrameAsync(from, closing.Token);
                requests.TryRemove(BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(4)), out var request);
                var fault = GroupApis.Contains(request.Key)
                    ? ChooseFault(request.Key, request.Version, frame)
                    : default;
                await Task.Delay(fault.DelayMs, closing.Token);
                if (fault.IsDropped)
                {
                    return;
                }

                await to.WriteAsync(frame, closing.Token);
            }
        }
    }

    /// <summary>
    /// Skips 9 bytes to reach the body: frame length, correlation id and an empty list of tagged fields. That offset is
    /// correct only for flexible versions.
    /// </summary>
    private Fault ChooseFault(ApiKey key, short version, byte[] frame)
    {
        lock (_chooseFault)
        {
            return _chooseFault(key, version, frame[9..]);
        }
    }
}
