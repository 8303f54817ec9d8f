using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Milena.Protocol;

namespace Milena.Support;

/// <summary>
/// A proxy in front of one broker that delays each request by 50 ms, and counts it. As on a real link, delays overlap.
/// </summary>
public sealed class SlowLink : IAsyncDisposable
{
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(50);

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly int _brokerPort = FreePorts.One();
    private readonly ConcurrentDictionary<ApiKey, int> _requests = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _accepting;

    public SlowLink()
    {
        _listener.Start();
        _accepting = Task.Run(AcceptAsync);
    }

    public string Address => $"{_listener.LocalEndpoint}";

    /// <summary>The arguments of <c>milena start</c> that put a broker behind this link.</summary>
    public string[] BrokerArguments =>
        [
            "--set", $"listeners=PLAINTEXT://127.0.0.1:{_brokerPort}", "--set",
            $"advertised.listeners=PLAINTEXT://{Address}",
        ];

    /// <summary>Requests also wait for this task, so that a test decides how long the link is.</summary>
    public Task Gate { get; set; } = Task.CompletedTask;

    public int CountRequests(ApiKey key) => _requests.GetValueOrDefault(key);

    public void ResetCounts() => _requests.Clear();

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _accepting;
        _listener.Dispose();
        _stopping.Dispose();
    }

    private async Task AcceptAsync()
    {
        List<Task> connections = [];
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

    private async Task ServeAsync(TcpClient accepted)
    {
        using var client = accepted;
        using var broker = new TcpClient { NoDelay = true };
        using var closing = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        var requests = Channel.CreateUnbounded<(byte[] Frame, Task Arrival)>();
        await RunUntilClosedAsync(ConnectAsync());

        async Task ConnectAsync()
        {
            client.NoDelay = true;
            await broker.ConnectAsync(IPAddress.Loopback, _brokerPort, closing.Token);
            var clientStream = client.GetStream();
            var brokerStream = broker.GetStream();
            Task[] directions =
                [
                    ReadRequestsAsync(clientStream),
                    WriteRequestsAsync(brokerStream),
                    brokerStream.CopyToAsync(clientStream, closing.Token),
                ];
            await Task.WhenAll(directions.Select(RunUntilClosedAsync));
        }

        async Task RunUntilClosedAsync(Task forwarding)
        {
            try
            {
                await forwarding;
            }
            catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
            {
                // One side has closed the connection, and the other follows.
            }

            await closing.CancelAsync();
        }

        async Task ReadRequestsAsync(Stream near)
        {
            while (true)
            {
                var frame = new byte[sizeof(int)];
                await near.ReadExactlyAsync(frame, closing.Token);
                Array.Resize(ref frame, sizeof(int) + BinaryPrimitives.ReadInt32BigEndian(frame));
                await near.ReadExactlyAsync(frame.AsMemory(sizeof(int)), closing.Token);
                var key = (ApiKey)BinaryPrimitives.ReadInt16BigEndian(frame.AsSpan(sizeof(int)));
                _requests.AddOrUpdate(key, 1, (_, count) => count + 1);
                await requests.Writer.WriteAsync(
                    (frame, Task.WhenAll(Gate, Task.Delay(Delay, closing.Token))), closing.Token);
            }
        }

        async Task WriteRequestsAsync(Stream far)
        {
            await foreach (var (frame, arrival) in requests.Reader.ReadAllAsync(closing.Token))
            {
                await arrival.WaitAsync(closing.Token);
                await far.WriteAsync(frame, closing.Token);
            }
        }
    }
}
