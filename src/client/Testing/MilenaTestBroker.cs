using Akka.Actor;
using Milena.Client;
using Milena.Host.Configuration;
using Milena.Metadata.Image;
using Milena.Network;

namespace Milena.Testing;

/// <summary>
/// A real broker, or a cluster, in the test's own process. It uses free loopback ports, and a temporary folder that is
/// deleted with it.
/// </summary>
/// <example>
/// <code>
/// await using var broker = await MilenaTestBroker.StartAsync();
/// await broker.Client.SendAsync("orders", "alice", "2 apples");
/// </code>
/// </example>
/// <remarks>Safe for several threads. Any Kafka client may connect to <see cref="BootstrapServers"/>.</remarks>
public sealed class MilenaTestBroker : IAsyncDisposable
{
    /// <summary>Startup is retried, because another process may take a chosen port before the node binds it.</summary>
    private const int StartAttempts = 3;

    private readonly TestFolder _folder;
    private readonly List<TestNode> _nodes;
    private readonly Lazy<MilenaClient> _client;

    private MilenaTestBroker(TestBrokerOptions options)
    {
        _folder = new TestFolder();
        // A single node uses port 0 (any free port), because no other node needs to know its address in advance.
        int[] initialVoters = options.Nodes == 1
            ? [0]
            : [.. Enumerable.Range(0, options.Nodes).Select(_ => FreePorts.FindPair())];
        _nodes = [.. initialVoters.Select((port, index) => new TestNode(
            index + 1, Path.Combine(_folder.Path, $"node-{index + 1}"), port, initialVoters, options,
            options.RecordTime ?? Clock, id => GetNode(id).Link))];
        _client = new Lazy<MilenaClient>(() => CreateClient());
    }

    /// <summary>
    /// The comma-separated <c>host:port</c> of all nodes, including stopped ones, for use with any Kafka client.
    /// </summary>
    public string BootstrapServers => string.Join(',', _nodes.Select(node => $"127.0.0.1:{node.Port}"));

    /// <summary>
    /// The Akka remoting addresses of the running nodes, for
    /// <see cref="MilenaClient.Connect(string, ClientOptions?)"/>.
    /// </summary>
    public string AkkaAddresses =>
        string.Join(
            ',',
            _nodes.Select(node => node.Running?.System)
                .OfType<ExtendedActorSystem>()
                .Select(system => system.Provider.DefaultAddress));

    /// <summary>
    /// Where clients and serializers find the schema registry: the URL of each node, separated by commas, as
    /// Confluent's clients take them.
    /// </summary>
    /// <exception cref="InvalidOperationException">
    /// The broker was started without <see cref="TestBrokerOptions.SchemaRegistry"/>.
    /// </exception>
    public string SchemaRegistryUrl =>
        string.Join(
            ',', _nodes.Select(node => GetServiceUrl(node.RegistryPort, nameof(TestBrokerOptions.SchemaRegistry))));

    /// <summary>The URL of the REST proxy, on the first node that runs.</summary>
    /// <exception cref="InvalidOperationException">
    /// The broker was started without <see cref="TestBrokerOptions.Rest"/>.
    /// </exception>
    public string RestUrl =>
        GetServiceUrl(
            (_nodes.Find(node => node.Running is not null) ?? _nodes[0]).RestPort, nameof(TestBrokerOptions.Rest));

    /// <summary>A client that talks to the nodes without sockets. It is disposed with the broker.</summary>
    public MilenaClient Client => _client.Value;

    /// <summary>The clock that drives record retention and group timeouts.</summary>
    public TestClock Clock { get; } = new();

    /// <summary>
    /// Starts a broker, and waits until it accepts clients and all nodes know each other and the topics.
    /// </summary>
    /// <param name="options">Null for one node without topics.</param>
    /// <param name="cancellation">Cancels the startup, and stops any nodes that have started.</param>
    /// <exception cref="ArgumentException">
    /// A setting is unknown or its value does not fit, or a topic cannot be created.
    /// </exception>
    public static async Task<MilenaTestBroker> StartAsync(
        TestBrokerOptions? options = null, CancellationToken cancellation = default)
    {
        options ??= new TestBrokerOptions();
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Nodes, 1, nameof(options));
        for (var attempt = 1; ; attempt++)
        {
            var broker = new MilenaTestBroker(options);
            try
            {
                await Task.WhenAll(
                    broker._nodes.Select(
                        node => Task.Run(() => node.StartAsync(cancellation), cancellation))).ConfigureAwait(false);
                await ClusterSetup.WaitForAllAsync(broker._nodes, cancellation).ConfigureAwait(false);
                await ClusterSetup.CreateTopicsAsync(broker._nodes, options.Topics, cancellation).ConfigureAwait(false);
                await broker.WaitForMetadataAsync(cancellation).ConfigureAwait(false);
                return broker;
            }
            catch (Exception e)
            {
                await broker.DisposeAsync().ConfigureAwait(false);
                if (e is not StartupException)
                {
                    throw;
                }

                if (options.Nodes == 1 || attempt == StartAttempts)
                {
                    throw new ArgumentException(e.Message, nameof(options), e);
                }
            }
        }
    }

    /// <summary>A further client that talks to the nodes without sockets. The test disposes it.</summary>
    /// <param name="options">
    /// Null for the defaults with the test's clock, so that record timestamps match the broker's time.
    /// </param>
    public MilenaClient CreateClient(ClientOptions? options = null) =>
        MilenaClient.Connect(CreateTransport(), BootstrapServers, options ?? new ClientOptions { Time = Clock });

    /// <summary>
    /// Completes at the cluster's next change: a node has applied metadata, a group, its offsets or a transaction have
    /// changed, or a node has started or stopped. Producing records does not count as a change.
    /// </summary>
    /// <remarks>
    /// To wait for a state without polling, take this task, check the state, and await the task if the state is not
    /// there yet.
    /// </remarks>
    public Task NextChangeAsync() => Task.WhenAny(_nodes.Select(node => node.NextChange()));

    /// <summary>
    /// Completes when every running node has applied all metadata that any of them has now, such as a new topic, user
    /// or ACL.
    /// </summary>
    /// <param name="cancellation">Ends the wait. A node that is cut off applies nothing.</param>
    public async Task WaitForMetadataAsync(CancellationToken cancellation = default)
    {
        var newest = _nodes.Max(node => node.Running?.Metadata.Current.Offset) ?? -1;
        foreach (var node in _nodes)
        {
            while (true)
            {
                var change = node.NextChange();
                var applied = node.Running?.Metadata.WhenAppliedAsync(newest);
                if (applied is null || applied.IsCompleted)
                {
                    break;
                }

                await Task.WhenAny(change, applied).WaitAsync(cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Stops a node as <c>kill -9</c> would. The other nodes must detect the failure, and the node checks its logs at
    /// its next start.
    /// </summary>
    /// <param name="node">Its id, 1 or more.</param>
    /// <exception cref="ArgumentOutOfRangeException">There is no such node.</exception>
    /// <remarks>Does nothing if the node is not running.</remarks>
    public Task KillAsync(int node = 1) => GetNode(node).KillAsync();

    /// <summary>Stops a node gracefully: its leaderships move to other nodes, and its logs are closed.</summary>
    /// <param name="node">Its id, 1 or more.</param>
    /// <exception cref="ArgumentOutOfRangeException">There is no such node.</exception>
    /// <remarks>Does nothing if the node is not running.</remarks>
    public Task StopAsync(int node = 1) => GetNode(node).StopAsync();

    /// <summary>
    /// Starts a node that was stopped or killed, at its old address and with its data. Completes when its replicas are
    /// in sync, so that another node may fail.
    /// </summary>
    /// <param name="node">Its id, 1 or more.</param>
    /// <param name="cancellation">Ends the wait, which has no limit of its own.</param>
    /// <exception cref="InvalidOperationException">The node is already running.</exception>
    /// <exception cref="ArgumentOutOfRangeException">There is no such node.</exception>
    public async Task RestartAsync(int node = 1, CancellationToken cancellation = default)
    {
        await GetNode(node).StartAsync(cancellation).ConfigureAwait(false);
        await ClusterSetup.WaitUntilInSyncAsync(GetNode(node), cancellation).ConfigureAwait(false);
    }

    /// <summary>Cuts a node off from all others, as a broken network would. Clients still reach it.</summary>
    /// <param name="node">Its id, 1 or more.</param>
    /// <exception cref="ArgumentOutOfRangeException">There is no such node.</exception>
    public void CutOff(int node) => GetNode(node).Link.CutOff();

    /// <summary>
    /// Ends <see cref="CutOff"/>. If the other nodes have removed the node meanwhile, it restarts by itself and joins
    /// again.
    /// </summary>
    /// <param name="node">Its id, 1 or more.</param>
    /// <exception cref="ArgumentOutOfRangeException">There is no such node.</exception>
    public void Heal(int node) => GetNode(node).Link.Heal();

    /// <summary>Ends the client and all nodes, and deletes their folder.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_client.IsValueCreated)
        {
            await _client.Value.DisposeAsync().ConfigureAwait(false);
        }

        // Kill the nodes: their data is deleted next, so a clean shutdown would gain nothing.
        await Task.WhenAll(_nodes.Select(node => node.KillAsync())).ConfigureAwait(false);
        _nodes.ForEach(node => node.Dispose());
        _folder.Dispose();
    }

    /// <summary>
    /// Whether all nodes run, and each of them sees all nodes as unfenced and all replicas as in sync.
    /// </summary>
    internal bool IsHealthy => _nodes.TrueForAll(SeesHealthyCluster);

    /// <summary>Whether another node has learnt that this one is fenced.</summary>
    internal bool IsSeenAsFenced(int id) =>
        _nodes.Exists(
            node => node.Id != id
                && node.Running?.Metadata.Current is { } image
                && !ClusterSetup.IsUnfenced(image, id));

    internal IReadOnlyList<TestNode> TestNodes => _nodes;

    internal InProcessTransport CreateTransport() => new(FindListener);

    /// <summary>The node's actor system, for tests that check that it terminates.</summary>
    internal object? SystemOf(int node) => GetNode(node).Running?.System;

    /// <summary>
    /// One node's view of the cluster metadata; null while the node is stopped. A Kafka client cannot provide this,
    /// because it does not reveal which node responded.
    /// </summary>
    internal MetadataImage? MetadataOf(int node) => GetNode(node).Running?.Metadata.Current;

    private bool SeesHealthyCluster(TestNode node)
    {
        if (node.Running?.Metadata.Current is not { } image)
        {
            return false;
        }

        if (!_nodes.TrueForAll(other => ClusterSetup.IsUnfenced(image, other.Id)))
        {
            return false;
        }

        var partitions = image.TopicsById.Values.SelectMany(topic => topic.Partitions);
        return partitions.All(partition => partition.Isr.Length == partition.Replicas.Length);
    }

    private static string GetServiceUrl(int port, string option)
    {
        if (port <= 0)
        {
            throw new InvalidOperationException(
                $"This broker was started without it. Set {nameof(TestBrokerOptions)}.{option} to true.");
        }

        return $"http://127.0.0.1:{port}";
    }

    private TestNode GetNode(int id)
    {
        if (id < 1 || id > _nodes.Count)
        {
            throw new ArgumentOutOfRangeException(nameof(id), id, $"The nodes have the ids from 1 to {_nodes.Count}.");
        }

        return _nodes[id - 1];
    }

    private InProcessListener? FindListener(string host, int port) => _nodes.Find(node => node.Port == port)?.InProcess;
}
