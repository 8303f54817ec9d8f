using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Support.Nodes;

/// <summary>
/// Runs a cluster in the test process, on free loopback ports. Each node has its own data folder, which is deleted when
/// the cluster is disposed.
/// </summary>
/// <example>
/// Three nodes that take clients, and a topic on all of them:
/// <code>
/// await using var cluster = await InProcessCluster.StartedAsync(nodes: 3);
/// cluster.CreateTopic(askedAt: 1, "orders", replicationFactor: 3);
/// var client = new ClientConfig { BootstrapServers = cluster.BootstrapServers };
/// </code>
/// </example>
/// <remarks>
/// For tests that start and stop nodes one by one: <c>new InProcessCluster(1, 2, 3)</c> and
/// <see cref="StartAsync(int, string?, int?, string?, string[])"/>. Safe for several threads.
/// Nodes outlast a stall of the machine, unless their arguments set <c>broker.session.timeout.ms</c>.
/// </remarks>
public sealed class InProcessCluster : IAsyncDisposable
{
    private const int MaxStarts = 3;
    private const string SessionTimeout = "broker.session.timeout.ms=";

    /// <summary>
    /// With the built-in failure detectors, a stall of two seconds moves leaders. A node that has ended is still
    /// noticed at once.
    /// </summary>
    private static readonly string[] LongTimeouts =
        ["--set", $"{SessionTimeout}40000", "--set", "controller.quorum.fetch.timeout.ms=25000"];

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-in-process-");
    private readonly ConcurrentDictionary<int, MilenaNode> _nodes = new();
    private readonly Dictionary<int, int> _clusterPorts = [];
    private readonly TestSignal _changes = new();
    private readonly CancellationTokenSource _disposing = new();
    private readonly ConcurrentQueue<Task> _starts = new();

    /// <summary>A cluster of which no node runs yet.</summary>
    /// <param name="initialVoters">
    /// The ids of the nodes that found the cluster together: each waits for a majority of them. Other nodes may join
    /// later.
    /// </param>
    public InProcessCluster(params int[] initialVoters) =>
        Join = string.Join(',', initialVoters.Select(id => $"127.0.0.1:{ClusterPortOf(id)}"));

    /// <summary>
    /// The modules that each node runs besides its broker. A port is disabled unless an argument gives it an address.
    /// </summary>
    public IReadOnlyList<NodeModule> Modules { get; init; } = [];

    /// <summary>Starts a configured node. Replace it to wrap the node's connections.</summary>
    public Func<NodeConfiguration, ILoggerFactory, CancellationToken, Task<MilenaNode>> StartNode { get; init; } =
        (configuration, logs, stopping) => MilenaNode.StartAsync(configuration, logs, TimeProvider.System, stopping);

    /// <summary>The value of <c>--join</c> that all nodes get.</summary>
    public string Join { get; }

    /// <summary>Where clients find the nodes that run.</summary>
    public string BootstrapServers =>
        string.Join(',', _nodes.OrderBy(node => node.Key).Select(node => $"127.0.0.1:{node.Value.Bound[0].Port}"));

    /// <summary>The node with that id, which must run.</summary>
    public MilenaNode this[int id] => _nodes[id];

    /// <summary>
    /// Starts a cluster with node ids from 1, and waits until all nodes accept clients and know each other.
    /// </summary>
    /// <param name="arguments">
    /// Further arguments of <c>milena start</c> for each node, such as <c>--set</c> and <c>min.insync.replicas=2</c>.
    /// </param>
    public static Task<InProcessCluster> StartedAsync(int nodes = 1, params string[] arguments) =>
        StartedAsync([], nodes, arguments);

    /// <inheritdoc cref="StartedAsync(int, string[])"/>
    public static async Task<InProcessCluster> StartedAsync(
        IReadOnlyList<NodeModule> modules, int nodes = 1, params string[] arguments)
    {
        int[] ids = [.. Enumerable.Range(1, nodes)];
        var cluster = new InProcessCluster(ids) { Modules = modules };
        try
        {
            var started = await Task.WhenAll(ids.Select(id => cluster.StartAsync(id, more: arguments)));
            if (Array.Find(started, node => node.Ended.IsCompleted) is { } ended
                && await ended.Ended is { StartAgain: false } end)
            {
                throw new InvalidOperationException($"Node {ended.NodeId} has ended: {end.Reason}");
            }

            await Task.WhenAll(started.Select(node => node.WhenBrokersAreAsync(ids)));
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>The port on which a node listens for other nodes, also before it runs.</summary>
    public int ClusterPortOf(int id)
    {
        lock (_clusterPorts)
        {
            if (!_clusterPorts.TryGetValue(id, out var port))
            {
                port = FreePorts.InARow(2);
                _clusterPorts[id] = port;
            }

            return port;
        }
    }

    /// <summary>Starts a node, for the first time or again with the data that it had.</summary>
    /// <param name="folder">The name of its folder, if not its id.</param>
    /// <param name="clusterPort">Where it listens for other nodes, if not at <see cref="ClusterPortOf"/>.</param>
    /// <param name="join">The addresses of the nodes that it looks for, if not <see cref="Join"/>.</param>
    /// <param name="more">Further arguments of <c>milena start</c>.</param>
    /// <returns>The node, which takes clients, or has ended for good.</returns>
    /// <remarks>As in the program, a node that the others leave behind while it starts is started again.</remarks>
    public Task<MilenaNode> StartAsync(
        int id, string? folder = null, int? clusterPort = null, string? join = null, params string[] more) =>
        StartAsync(id, NullLoggerFactory.Instance, folder, clusterPort, join, more);

    /// <inheritdoc cref="StartAsync(int, string?, int?, string?, string[])"/>
    /// <param name="logs">Gets what the node logs.</param>
    public async Task<MilenaNode> StartAsync(
        int id,
        ILoggerFactory logs,
        string? folder = null,
        int? clusterPort = null,
        string? join = null,
        params string[] more)
    {
        for (var attempt = 1; ; attempt++)
        {
            var node = await StartOnceAsync(id, logs, folder, clusterPort, join, more);
            if (node.Ended is not { IsCompletedSuccessfully: true, Result: { StartAgain: true } end })
            {
                return node;
            }

            await StopAsync(id);
            if (attempt == MaxStarts)
            {
                throw new InvalidOperationException($"Node {id} was started {MaxStarts} times in vain: {end.Reason}");
            }
        }
    }

    /// <summary>Starts a node, and returns it also if it has ended in order to be started again.</summary>
    public Task<MilenaNode> StartOnceAsync(
        int id,
        ILoggerFactory logs,
        string? folder = null,
        int? clusterPort = null,
        string? join = null,
        params string[] more)
    {
        var start = RunAsync();
        _starts.Enqueue(start);
        return start;

        async Task<MilenaNode> RunAsync()
        {
            using var stopping = CancellationTokenSource.CreateLinkedTokenSource(_disposing.Token, Wait.Token());
            var node = await StartNode(Configure(id, folder, clusterPort, join, more), logs, stopping.Token);
            node.Replicas.Directory.LeadershipChanged += _ => _changes.Notify();
            _ = node.Ended.ContinueWith(_ => _changes.Notify(), TaskScheduler.Default);
            _nodes[id] = node;
            _changes.Notify();
            return node;
        }
    }

    /// <summary>
    /// Starts a node while the others are away, and stops it when it has asked for a controller and got no response.
    /// </summary>
    /// <exception cref="InvalidOperationException">It has found a controller.</exception>
    public async Task StartInVainAsync(int id, params string[] more)
    {
        using var stopping = new CancellationTokenSource(Wait.Timeout);
        var asked = false;
        using var logs = new CapturedLogs
        {
            Heard = message =>
            {
                if (message.Contains("no response from a controller", StringComparison.Ordinal))
                {
                    asked = true;
                    stopping.Cancel();
                }
            },
        };
        try
        {
            await using var node = await MilenaNode.StartAsync(
                Configure(id, null, null, null, more), logs, TimeProvider.System, stopping.Token);
        }
        catch (OperationCanceledException)
        {
            if (!asked)
            {
                throw new TimeoutException($"Not within {Wait.Timeout}: node {id} asks for a controller");
            }

            return;
        }

        throw new InvalidOperationException($"Node {id} has found a controller.");
    }

    /// <summary>Stops a node gracefully if it is running, and keeps its data.</summary>
    public async Task StopAsync(int id)
    {
        if (_nodes.TryRemove(id, out var node))
        {
            await node.DisposeAsync();
            _changes.Notify();
        }
    }

    /// <summary>
    /// Completes when a node has started, ended or stopped, when a replica has a new role, or at the
    /// <see cref="MilenaNode.NextChange"/> of a node.
    /// </summary>
    public Task NextChange() => Task.WhenAny([_changes.Next(), .. _nodes.Values.Select(node => node.NextChange())]);

    /// <summary>Checks a condition now and at each <see cref="NextChange"/>, until it holds.</summary>
    public Task WhenAsync(
        Func<bool> condition,
        Func<string>? describe = null,
        [CallerArgumentExpression(nameof(condition))] string? expected = null) =>
        Wait.WhenAsync(NextChange, condition, describe, expected);

    /// <summary>Completes when every running node has applied all metadata that any of them has now.</summary>
    public Task WhenMetadataIsAppliedAsync()
    {
        var newest = _nodes.Values.Max(node => node.Metadata.Current.Offset);
        return Task.WhenAll(_nodes.Values.Select(node => node.Metadata.WhenAppliedAsync(newest)))
            .InTime($"all nodes apply metadata {newest}");
    }

    /// <summary>Deletes a stopped node's clean shutdown marker, so that it next starts as after a crash.</summary>
    public void ForgetCleanStop(int id) => File.Delete(Path.Combine(FolderOf(id), LogDirectory.CleanShutdownFile));

    /// <summary>The path of a node's data.</summary>
    public string FolderOf(int id) => Path.Combine(_folder.FullName, $"{id}");

    /// <summary>Whether a node's data has a folder of that name, such as <c>orders-0</c>.</summary>
    public bool HasFolder(int id, string name) => Directory.Exists(Path.Combine(FolderOf(id), name));

    /// <summary>
    /// Sends a request on a new connection. Retries while there is no controller, because any stall of the machine can
    /// cause an election.
    /// </summary>
    public TResponse Ask<TResponse>(int id, ApiKey key, short version, IRequestMessage request)
        where TResponse : class, IResponseMessage
    {
        TResponse? response = null;
        Wait.Until(TryReachController, () => $"a controller decides on {key}");
        return response!;

        bool TryReachController()
        {
            response = RequestOnce<TResponse>(id, key, version, request);
            return !LacksController(response);
        }
    }

    /// <summary>As <see cref="Ask"/>, with the first response, whatever it is.</summary>
    internal TResponse RequestOnce<TResponse>(int id, ApiKey key, short version, IRequestMessage request)
        where TResponse : class, IResponseMessage
    {
        // The test may stop the node concurrently.
        var node = Find(id) ?? throw new IOException($"Node {id} does not run.");
        using var client = new WireClient("127.0.0.1", node.Bound[0].Port);
        return (TResponse?)client.Ask(key, version, request)
            ?? throw new IOException($"Node {id} has closed the connection instead of responding to {key}.");
    }

    /// <summary>Null if the node does not run.</summary>
    internal MilenaNode? Find(int id) => _nodes.GetValueOrDefault(id);

    /// <summary>Stops all nodes, also those that still wait for others, and deletes their data.</summary>
    public async ValueTask DisposeAsync()
    {
        await _disposing.CancelAsync();

        // The error of a start belongs to its caller.
        await Task.WhenAll(_starts).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(_nodes.Keys.Select(StopAsync));
        _folder.Delete(recursive: true);
    }

    private static bool LacksController(IResponseMessage response) => (response switch
    {
        CreateTopicsResponse topics => topics.Topics.Select(topic => topic.ErrorCode),
        DeleteTopicsResponse topics => topics.Responses.Select(topic => topic.ErrorCode),
        AlterPartitionReassignmentsResponse moves => [moves.ErrorCode],
        ElectLeadersResponse elections => [elections.ErrorCode],
        IncrementalAlterConfigsResponse settings => settings.Responses.Select(resource => resource.ErrorCode),
        RemoveRaftVoterResponse removal => [removal.ErrorCode],
        _ => Enumerable.Empty<ErrorCode>(),
    }).Contains(ErrorCode.NotController);

    private NodeConfiguration Configure(int id, string? folder, int? clusterPort, string? join, string[] more)
    {
        string[] listener = HasSetting(more, "listeners=") ? [] : ["--listen", "127.0.0.1:0"];
        string[] timeouts = HasSetting(more, SessionTimeout) ? [] : LongTimeouts;
        var disabledHttpPorts = Modules.SelectMany(module => module.Ports)
            .Where(port => port.IsHttp)
            .SelectMany(port => new[] { port.Option, ServiceAddress.None });
        string[] arguments =
        [
            "start", "--node-id", $"{id}", "--data", Path.Combine(_folder.FullName, folder ?? $"{id}"),
            .. listener,
            "--cluster-listen", $"127.0.0.1:{clusterPort ?? ClusterPortOf(id)}", "--join", join ?? Join,
            .. disabledHttpPorts,
            .. timeouts,
            .. more,
        ];
        return NodeConfiguration.Load(CommandLine.Parse(Modules, arguments), []);
    }

    private static bool HasSetting(string[] arguments, string prefix) =>
        Array.Exists(arguments, argument => argument.StartsWith(prefix, StringComparison.Ordinal));
}
