using System.Globalization;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Network;
using Milena.Node;
using Milena.Platform;

namespace Milena.Testing;

/// <summary>One node of a test broker: its addresses and folder stay the same from one start to the next.</summary>
/// <remarks>
/// Starts and stops are serialized. As in the real program, a node that the cluster has removed restarts by itself.
/// </remarks>
internal sealed class TestNode(
    int id,
    string folder,
    int clusterPort,
    IReadOnlyList<int> initialVoters,
    TestBrokerOptions options,
    TimeProvider clock,
    Func<int, NodeLink> linkOf)
    : IDisposable
{
    private static readonly string[] Defaults =
    [
        "group.initial.rebalance.delay.ms=0",
        "offsets.topic.num.partitions=1",
        $"{NodeKeys.DiskReserve}=0",
        $"{NodeKeys.AcceptableLoss}=60000",
    ];

    /// <summary>Nodes with an authorizer log in to each other, also where their listener has no login.</summary>
    private static readonly string NodeLogin =
        $"{NodeListener.OwnLoginSetting}=PlainLoginModule required username=node password={Guid.NewGuid():N};";

    private readonly SemaphoreSlim _stateLock = new(1, 1);
    private readonly ILoggerFactory _logs = options.Log is { } write
        ? new TestLogs(write, options.LogLevel, id)
        : NullLoggerFactory.Instance;
    private readonly string _linkName = Guid.NewGuid().ToString("N");
    private readonly ChangeSignal _startedOrEnded = new();
    private readonly ReservedPorts _ports = new();
    private volatile MilenaNode? _node;
    private volatile string? _endReason;

    public int Id { get; } = id;

    /// <summary>The node's network link to the other nodes, which a test can cut.</summary>
    public NodeLink Link { get; } = new();

    /// <summary>The port for Kafka clients; 0 before the node's first start.</summary>
    public int Port { get; private set; }

    /// <summary>The port of its schema registry; 0 before its first start, or if it has none.</summary>
    public int RegistryPort { get; private set; }

    /// <summary>The port of its REST proxy; 0 before its first start, or if it has none.</summary>
    public int RestPort { get; private set; }

    /// <summary>The running node; null while it is stopped.</summary>
    public MilenaNode? Running => _node;

    /// <summary>The reason if the node has exited by itself and will not restart; otherwise null.</summary>
    public string? EndReason => _endReason;

    /// <summary>The listener for in-process clients; null while the node does not accept clients.</summary>
    public InProcessListener? InProcess => _node is { Bound.Count: > 0 } node ? node.InProcess : null;

    /// <exception cref="InvalidOperationException">The node is already running.</exception>
    /// <exception cref="StartupException">A port is taken, or a setting is wrong.</exception>
    public Task StartAsync(CancellationToken cancellation) => ChangeStateAsync(async () =>
    {
        if (_node is not null)
        {
            throw new InvalidOperationException($"Node {Id} runs.");
        }

        _endReason = null;
        await StartUntilRunningAsync(cancellation).ConfigureAwait(false);
    });

    /// <summary>Stops the node gracefully. Does nothing if it is not running.</summary>
    public Task StopAsync() => EndAsync(node => node.DisposeAsync().AsTask());

    /// <summary>Ends the node as <c>kill -9</c> would. Does nothing if it is not running.</summary>
    public Task KillAsync() => EndAsync(node => node.KillAsync());

    /// <summary>Completes when the node starts or stops, or when the running node reports a change.</summary>
    public Task NextChange()
    {
        var startedOrEnded = _startedOrEnded.Next();
        return _node is { } node ? Task.WhenAny(startedOrEnded, node.NextChange()) : startedOrEnded;
    }

    /// <summary>Call it when the node will not start again.</summary>
    public void Dispose()
    {
        AkkaLink.Forget(_linkName);
        _ports.Dispose();
    }

    private Task EndAsync(Func<MilenaNode, Task> end) => ChangeStateAsync(async () =>
    {
        if (_node is { } node)
        {
            _node = null;
            await end(node).ConfigureAwait(false);
        }
    });

    private async Task StartUntilRunningAsync(CancellationToken cancellation)
    {
        var links = new NodeLinks(
            transport => new QuorumLink(transport, Link), connector => new LeaderLink(connector, Id, linkOf));
        while (true)
        {
            var node = await MilenaNode.StartAsync(
                CreateConfiguration(), _logs, TimeProvider.System, clock, links, cancellation).ConfigureAwait(false);
            if (node.Ended.IsCompleted)
            {
                var end = await node.Ended.ConfigureAwait(false);
                await node.DisposeAsync().ConfigureAwait(false);
                if (!end.StartAgain)
                {
                    throw new InvalidOperationException($"Node {Id} has ended by itself: {end.Reason}");
                }
            }
            else
            {
                Port = node.Bound[0].Port;
                RegistryPort = node.AddressOf(RegistryModule.Port)?.Port ?? 0;
                RestPort = node.AddressOf(RestModule.Port)?.Port ?? 0;
                _node = node;
                _ = WatchForExitAsync(node);
                return;
            }
        }
    }

    private async Task WatchForExitAsync(MilenaNode node)
    {
        var end = await node.Ended.ConfigureAwait(false);
        await ChangeStateAsync(async () =>
        {
            if (_node == node)
            {
                _node = null;
                _endReason = end.StartAgain ? null : end.Reason;
                await node.DisposeAsync().ConfigureAwait(false);
                if (end.StartAgain)
                {
                    await RestartAsync().ConfigureAwait(false);
                }
            }
        }).ConfigureAwait(false);
    }

    /// <summary>Restarts the node. No caller awaits this, so errors are reported in <see cref="EndReason"/>.</summary>
    private async Task RestartAsync()
    {
        try
        {
            await StartUntilRunningAsync(CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            _endReason = e.Message;
        }
    }

    private async Task ChangeStateAsync(Func<Task> change)
    {
        await _stateLock.WaitAsync().ConfigureAwait(false);
        try
        {
            await change().ConfigureAwait(false);
        }
        finally
        {
            _stateLock.Release();
            _startedOrEnded.Notify();
        }
    }

    private NodeConfiguration CreateConfiguration()
    {
        var clientAddress = GetOrReserveAddress(Port);
        var registryAddress = options.SchemaRegistry ? GetOrReserveAddress(RegistryPort) : ServiceAddress.None;
        var restAddress = options.Rest ? GetOrReserveAddress(RestPort) : ServiceAddress.None;
        List<string> arguments =
        [
            "start",
            "--node-id", Id.ToString(CultureInfo.InvariantCulture),
            "--data", folder,
            "--listen", clientAddress,
            "--cluster-listen", $"127.0.0.1:{clusterPort}",
            "--registry-listen", registryAddress,
            "--rest-listen", restAddress,
            "--connect-listen", ServiceAddress.None,
            "--sql-listen", ServiceAddress.None,
            "--console-listen", ServiceAddress.None,
        ];
        List<string> settings = [.. Defaults, .. options.Settings.Select(setting => $"{setting.Key}={setting.Value}")];
        if (initialVoters.Count > 1)
        {
            settings.AddRange(AkkaLink.SettingsFor(_linkName, Link));
            if (options.Settings.ContainsKey("authorizer.class.name"))
            {
                settings.Insert(0, NodeLogin);
            }

            arguments.AddRange(["--join", string.Join(',', initialVoters.Select(port => $"127.0.0.1:{port}"))]);
        }

        foreach (var setting in settings)
        {
            arguments.AddRange(["--set", setting]);
        }

        return NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, arguments), []);
    }

    /// <param name="port">0 for any that is free.</param>
    private string GetOrReserveAddress(int port) => $"127.0.0.1:{(port > 0 ? port : _ports.Reserve())}";
}
