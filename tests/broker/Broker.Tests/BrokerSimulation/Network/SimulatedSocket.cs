using System.Threading.Channels;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>One end of a TCP connection with keep-alive probes.</summary>
internal sealed class SimulatedSocket
{
    private const int MaxFailedProbes = 5;

    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(3);

    private readonly SimulatedNetwork _network;
    private readonly SimulatedProcess _owner;
    private readonly PacketStream _outgoing;
    private readonly Channel<Frame> _received = Channel.CreateUnbounded<Frame>();
    private readonly CancellationTokenSource _closed = new();
    private SimulatedSocket _peer;

    private SimulatedSocket(SimulatedNetwork network, SimulatedProcess owner, PacketStream outgoing)
    {
        _network = network;
        _owner = owner;
        _outgoing = outgoing;
        _peer = this;
        owner.Killed += Close;
        ScheduleProbe(failedProbes: 0);
    }

    public bool IsClosed { get; private set; }

    /// <summary>Cancelled when the process notices that the connection has ended.</summary>
    public CancellationToken Closed => _closed.Token;

    public ChannelReader<Frame> Received => _received.Reader;

    /// <returns>Null if the machine refuses the connection, because no process listens on the port.</returns>
    /// <exception cref="IOException">The machine does not respond.</exception>
    public static Task<SimulatedSocket?> ConnectAsync(
        SimulatedNetwork network, SimulatedProcess client, Machine target, Port port)
    {
        var connected = new TaskCompletionSource<SimulatedSocket?>(TaskCreationOptions.RunContinuationsAsynchronously);
        var toServer = new PacketStream(network, client.Machine, target);
        toServer.Send(AcceptOrRefuse);
        client.Post(ConnectTimeout, () => connected.TrySetException(new IOException("The connection timed out.")));
        return connected.Task;

        void AcceptOrRefuse()
        {
            var toClient = new PacketStream(network, target, client.Machine);
            SimulatedSocket? clientSocket = null;
            if (target.Servers.TryGetValue(port, out var server))
            {
                clientSocket = new SimulatedSocket(network, client, toServer);
                var serverSocket = new SimulatedSocket(network, server.Process, toClient) { _peer = clientSocket };
                clientSocket._peer = serverSocket;
                server.Accept(serverSocket);
            }

            toClient.Send(() => client.Post(() => CompleteConnect(clientSocket)));
        }

        void CompleteConnect(SimulatedSocket? socket)
        {
            if (!connected.TrySetResult(socket))
            {
                socket?.Close();
            }
        }
    }

    public void Send(Frame frame, TimeSpan delay = default)
    {
        if (IsClosed)
        {
            return;
        }

        _owner.Loop.Trace.AddMessage(frame);
        _network.FrameBytes += frame.Body.Length;
        _outgoing.Send(() => _peer.ReceiveFrame(frame), delay);
    }

    public void Close()
    {
        if (!IsClosed)
        {
            _outgoing.Send(_peer.EndConnection);
            EndConnection();
        }
    }

    private void ReceiveFrame(Frame frame)
    {
        if (!IsClosed)
        {
            _owner.PostInOrder(() => _received.Writer.TryWrite(frame));
        }
    }

    private void EndConnection()
    {
        if (!IsClosed)
        {
            IsClosed = true;
            _owner.Killed -= Close;
            _owner.PostInOrder(() =>
            {
                _received.Writer.Complete();
                _closed.Cancel();
            });
        }
    }

    private void ScheduleProbe(int failedProbes) => _network.World.Post(ProbeInterval, () => ProbePeer(failedProbes));

    private void ProbePeer(int failedProbes)
    {
        if (IsClosed || !_owner.IsAlive)
        {
            return;
        }

        var isReachable = _network.IsOpenBothWays(_owner.Machine, _peer._owner.Machine);
        var hasPeerEnded = _peer.IsClosed || !_peer._owner.IsAlive;
        var isReset = isReachable && hasPeerEnded && !_peer._outgoing.IsSending;
        if (isReset || _outgoing.IsBroken || failedProbes == MaxFailedProbes)
        {
            EndConnection();
            return;
        }

        ScheduleProbe(isReachable ? 0 : failedProbes + 1);
    }
}
