using Milena.Protocol;
using Milena.Replication;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>The requesting end of a connection, for brokers and clients. Requests may be pipelined.</summary>
internal sealed class RequestConnection : ILeaderConnection
{
    /// <summary>Brokers do not serve the next version, which is for two-phase commits.</summary>
    private const short InitProducerIdVersion = 5;

    private readonly SimulatedProcess _process;
    private readonly SimulatedSocket _socket;
    private readonly ConnectionResets _resets;
    private readonly Queue<TaskCompletionSource<Frame?>> _pendingResponses = new();

    private RequestConnection(SimulatedProcess process, SimulatedSocket socket, ConnectionResets resets)
    {
        _process = process;
        _socket = socket;
        _resets = resets;
        process.Spawn(ReadResponsesAsync);
    }

    public bool IsClosed => _socket.IsClosed;

    /// <inheritdoc cref="SimulatedSocket.ConnectAsync"/>
    public static async Task<RequestConnection?> OpenAsync(
        SimulatedNetwork network, SimulatedProcess process, Machine target, Port port)
    {
        var socket = await SimulatedSocket.ConnectAsync(network, process, target, port);
        return socket is null ? null : new RequestConnection(process, socket, network.Resets);
    }

    public short VersionOf(ApiKey key) =>
        key == ApiKey.InitProducerId ? InitProducerIdVersion : ApiCatalog.Find((short)key)!.MaxVersion;

    public async Task<TResponse> RequestAsync<TResponse>(
        ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
        where TResponse : IResponseMessage
    {
        if (IsClosed)
        {
            throw new IOException("The connection is closed.");
        }

        var pending = new TaskCompletionSource<Frame?>(TaskCreationOptions.RunContinuationsAsynchronously);
        _pendingResponses.Enqueue(pending);
        SendRequest(key, request);
        try
        {
            var response = await pending.Task.WaitAsync(timeout, _process.Clock, cancellation)
                ?? throw new IOException("The connection was closed.");
            return (TResponse)response.DecodeResponse();
        }
        catch (Exception error) when (error is TimeoutException or OperationCanceledException)
        {
            Close();
            throw;
        }
    }

    /// <returns>Null if the connection was lost or timed out. It is closed then.</returns>
    public async Task<IResponseMessage?> TryRequestAsync(IRequestMessage request, TimeSpan timeout)
    {
        try
        {
            var key = (ApiKey)ApiCatalog.KeyOf(request);
            return await RequestAsync<IResponseMessage>(key, request, timeout, CancellationToken.None);
        }
        catch (Exception error) when (error is IOException or TimeoutException)
        {
            return null;
        }
    }

    /// <summary>Sends a request without a response, as a follower does over TCP.</summary>
    public void WakeUp()
    {
        if (_pendingResponses.Count > 0)
        {
            SendRequest(ApiKey.Produce, new ProduceRequest { Acks = 0 });
        }
    }

    public void Close() => _socket.Close();

    public ValueTask DisposeAsync()
    {
        Close();
        return ValueTask.CompletedTask;
    }

    private void SendRequest(ApiKey key, IRequestMessage request)
    {
        var frame = Frame.Encode((short)key, VersionOf(key), request);
        if (_resets.TryReset(frame) is { } delay)
        {
            _process.Log($"A connection is reset, and its {key} request arrives after {delay.TotalSeconds:0.00} s");
            _socket.Send(frame, delay);
            _socket.Close();
        }
        else
        {
            _socket.Send(frame);
        }
    }

    private async Task ReadResponsesAsync()
    {
        await foreach (var response in _socket.Received.ReadAllAsync())
        {
            _pendingResponses.Dequeue().SetResult(response);
        }

        while (_pendingResponses.TryDequeue(out var pending))
        {
            pending.SetResult(null);
        }
    }
}
