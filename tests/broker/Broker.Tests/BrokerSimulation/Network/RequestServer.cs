using Milena.Network;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

internal enum Port
{
    Kafka,
    Quorum,
}

/// <summary>A listening port. Like a broker's, it accepts connections at once, and serves them once it is open.</summary>
internal sealed class RequestServer
{
    public const string ListenerName = "PLAINTEXT";

    private readonly Port _port;
    private readonly HashSet<SimulatedSocket> _sockets = [];
    private readonly TaskCompletionSource<IRequestDispatcher> _opened =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<(SimulatedSocket Socket, Frame Request)> _runningRequests = [];
    private int _connectionCount;

    public RequestServer(SimulatedProcess process, Port port)
    {
        _port = port;
        Process = process;
        process.Machine.Servers.Add(port, this);
        process.Killed += Close;
    }

    public SimulatedProcess Process { get; }

    /// <summary>The requests whose connection has closed, and whose handler has not ended yet.</summary>
    public IEnumerable<Frame> AbandonedRequests =>
        _runningRequests.Where(running => running.Socket.IsClosed).Select(running => running.Request);

    public void Open(IRequestDispatcher dispatcher) => _opened.SetResult(dispatcher);

    public void Accept(SimulatedSocket socket)
    {
        _sockets.Add(socket);
        Process.Spawn(() => ServeConnectionAsync(socket));
    }

    public void Close()
    {
        Process.Machine.Servers.Remove(_port);
        foreach (var socket in _sockets)
        {
            socket.Close();
        }
    }

    private async Task ServeConnectionAsync(SimulatedSocket socket)
    {
        var dispatcher = await _opened.Task;
        var sequencer = new RequestSequencer(dispatcher);
        _connectionCount++;
        var client = new ClientConnection($"{_connectionCount}", ListenerName, "simulated", socket.Closed)
        {
            Time = Process.Clock,
            SoftwareName = "milena",
        };
        var lastResponse = Task.CompletedTask;
        await foreach (var request in socket.Received.ReadAllAsync())
        {
            if (!dispatcher.Serves(request.ApiKey, request.Version))
            {
                throw new ViolationException($"Version {request.Version} of {(ApiKey)request.ApiKey} is not served.");
            }

            if (request.ApiKey != FetchRequest.ApiKey)
            {
                client.WakeUp();
            }

            await sequencer.StartAsync(request.ApiKey);
            var earlierResponse = lastResponse;
            lastResponse = Process.ReportFailureOfAsync(() => RespondAsync(request, earlierResponse));
        }

        _sockets.Remove(socket);

        async Task RespondAsync(Frame request, Task earlierResponse)
        {
            _runningRequests.Add((socket, request));
            try
            {
                var context = new RequestContext(client, request.ApiKey, request.Version, correlationId: 0, "client");
                var response = await dispatcher.DispatchAsync(context, request.DecodeRequest());
                await earlierResponse;
                SendResponse(socket, request, response);
                if (context.CloseReason is not null)
                {
                    socket.Close();
                }
            }
            catch (Exception error) when (OnlyClosesConnection(error))
            {
                Process.Log($"Closes a connection during {(ApiKey)request.ApiKey}: {error.Message}");
                await earlierResponse;
                socket.Close();
            }
            finally
            {
                _runningRequests.Remove((socket, request));
                sequencer.OnResponse();
            }
        }
    }

    private static void SendResponse(SimulatedSocket socket, Frame request, IResponseMessage? response)
    {
        using (response as IDisposable)
        {
            if (response is not null)
            {
                socket.Send(Frame.Encode(request.ApiKey, request.Version, response));
            }
        }
    }

    /// <summary>The exceptions that a broker's connection expects from a handler. Any other is a bug.</summary>
    private static bool OnlyClosesConnection(Exception error) =>
        error is CloseConnectionException or IOException or ObjectDisposedException or OperationCanceledException;
}
