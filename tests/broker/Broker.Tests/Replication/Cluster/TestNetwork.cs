using Milena.Metadata.Image;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// An in-memory network between the brokers and the controller (node 0). Any link can be cut. Requests may be delayed,
/// lost, or delivered after the sender has given up.
/// </summary>
internal sealed class TestNetwork(Random random)
{
    public const int Controller = 0;

    private const double LateDeliveryProbability = 0.3;
    private const int MaxDelayMs = 3;

    private readonly Lock _gate = new();
    private readonly Dictionary<int, IRequestDispatcher> _nodes = [];
    private readonly HashSet<(int, int)> _cutLinks = [];
    private TaskCompletionSource _connectionsDropped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Whether messages get a random delay.</summary>
    public bool IsSlow { get; set; }

    /// <summary>Which nodes the Akka cluster reports as reachable, whether or not they accept connections.</summary>
    public Func<int, bool> SendsHeartbeats { get; set; } = _ => false;

    public void Join(int node, IRequestDispatcher dispatcher)
    {
        lock (_gate)
        {
            _nodes[node] = dispatcher;
        }
    }

    /// <summary>Removes a stopped node. Pending requests lose their connections.</summary>
    public void Leave(int node)
    {
        lock (_gate)
        {
            _nodes.Remove(node);
            DropConnections();
        }
    }

    public void Cut(int a, int b)
    {
        lock (_gate)
        {
            _cutLinks.Add(Link(a, b));
            DropConnections();
        }
    }

    public void Isolate(int node, IEnumerable<int> from)
    {
        foreach (var other in from.Where(other => other != node))
        {
            Cut(node, other);
        }
    }

    public void HealAll()
    {
        lock (_gate)
        {
            _cutLinks.Clear();
        }
    }

    public bool IsCut(int a, int b)
    {
        lock (_gate)
        {
            return _cutLinks.Contains(Link(a, b));
        }
    }

    /// <summary>Waits for the simulated latency of one message.</summary>
    public Task SimulateLatencyAsync() => IsSlow ? Task.Delay(Next(MaxDelayMs + 1)) : Task.CompletedTask;

    public bool Chance(double share)
    {
        lock (_gate)
        {
            return random.NextDouble() < share;
        }
    }

    public ILeaderConnector ConnectorOf(int node) => new Connector(this, node);

    private static (int, int) Link(int a, int b) => (Math.Min(a, b), Math.Max(a, b));

    private int Next(int below)
    {
        lock (_gate)
        {
            return random.Next(below);
        }
    }

    private void DropConnections()
    {
        _connectionsDropped.TrySetResult();
        _connectionsDropped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private (IRequestDispatcher Node, Task Cut) GetReachableNode(int from, int to)
    {
        lock (_gate)
        {
            if (_cutLinks.Contains(Link(from, to)) || !_nodes.TryGetValue(to, out var node))
            {
                throw new IOException($"There is no way from {from} to {to}.");
            }

            return (node, _connectionsDropped.Task);
        }
    }

    private sealed class Connector(TestNetwork network, int node) : ILeaderConnector
    {
        public Task<ILeaderConnection> ConnectAsync(
            int leader, BrokerEndPoint endPoint, TimeSpan timeout, CancellationToken cancellation)
        {
            network.GetReachableNode(node, leader);
            return Task.FromResult<ILeaderConnection>(
                new Connection(network, node, leader, new CancellationTokenSource()));
        }
    }

    private sealed class Connection(TestNetwork network, int from, int to, CancellationTokenSource closed)
        : ILeaderConnection
    {
        private readonly ClientConnection _client = new($"{from}-{to}", "PLAINTEXT", "memory", closed.Token);


        public short VersionOf(ApiKey key) => ApiCatalog.Find((short)key)!.MaxVersion;

        public async Task<TResponse> RequestAsync<TResponse>(
            ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
            where TResponse : IResponseMessage
        {
            ObjectDisposedException.ThrowIf(closed.IsCancellationRequested, this);
            var bytes = Encode(request, VersionOf(key));
            var (_, cut) = network.GetReachableNode(from, to);
            var result = DeliverAsync(key, bytes);
            var first = await Task.WhenAny(result, cut).WaitAsync(timeout, cancellation);
            if (network.IsCut(from, to) || (first == cut && !result.IsCompleted))
            {
                // The request may still be delivered, even after later requests on a new connection.
                _ = result.ContinueWith(task => task.Exception, TaskScheduler.Default);
                throw new IOException($"The connection from {from} to {to} is lost.");
            }

            if (!ApiCatalog.TryReadResponse((short)key, VersionOf(key), await result, out var response)
                || response is not TResponse read)
            {
                throw new InvalidDataException($"The response to {key} cannot be read.");
            }

            return read;
        }

        public void WakeUp()
        {
            if (!network.IsCut(from, to))
            {
                _client.WakeUp();
            }
        }

        public ValueTask DisposeAsync()
        {
            closed.Cancel();
            return ValueTask.CompletedTask;
        }

        private async Task<byte[]> DeliverAsync(ApiKey key, byte[] bytes)
        {
            await network.SimulateLatencyAsync();
            if (network.IsSlow && network.IsCut(from, to) && network.Chance(LateDeliveryProbability))
            {
                await network.SimulateLatencyAsync();
            }
            else if (network.IsCut(from, to))
            {
                throw new IOException("Lost on the way.");
            }

            IRequestDispatcher? node;
            lock (network._gate)
            {
                node = network._nodes.GetValueOrDefault(to);
            }

            if (node is null || !ApiCatalog.TryReadRequest((short)key, VersionOf(key), bytes, out var request))
            {
                throw new IOException("Nobody listens.");
            }

            var context = new RequestContext(_client, (short)key, VersionOf(key), 1, null);
            var response = await node.DispatchAsync(context, request);
            // Record bytes are read when the response is sent, which may be a while after they were looked up.
            await network.SimulateLatencyAsync();
            return Encode(response!, VersionOf(key));
        }

        private static byte[] Encode(IMessage message, short version)
        {
            using var buffer = new MessageBuffer();
            var writer = new ProtocolWriter(buffer);
            message.Write(ref writer, version);
            var bytes = buffer.ToArray();
            (message as IDisposable)?.Dispose();
            return bytes;
        }
    }
}
