using Akka.Actor;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Host.Child;
using Milena.Host.Configuration;
using Milena.Host.Health;
using Milena.Host.Metrics;
using Milena.Host.Modules;
using Milena.Host.Remote;
using Milena.Host.Services;
using Milena.Metadata.Image;
using Milena.Network;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Host;

/// <summary>
/// One running node: the services of its broker or of its connection to a cluster, followed by those of its modules.
/// </summary>
public sealed class MilenaNode : IAsyncDisposable
{
    private readonly NodeTerminator _terminator;
    private readonly ServiceList _services;
    private bool _hasStarted;

    /// <param name="createHostServices">
    /// Creates the host's own services, once the modules have added their parts.
    /// </param>
    private MilenaNode(
        NodeContext context, NodeTerminator terminator, Func<NodeContext, IEnumerable<INodeService>> createHostServices)
    {
        Context = context;
        _terminator = terminator;
        if (context.Configuration.ProcessBudgetBytes is { } maxBytes)
        {
            Platform.ServiceMemory.OfProcess.MaxBytes = maxBytes;
        }

        foreach (var module in context.Configuration.Modules)
        {
            AddModule(module);
        }

        List<INodeService> hostServices = [.. createHostServices(context)];
        if (context.Configuration.HasMetrics)
        {
            var supervisor = hostServices.OfType<ChildSupervisor>().SingleOrDefault();
            var metricsService = context.Add(new MetricsService(context, supervisor));
            Metrics = metricsService.Page;
        }

        _services = new ServiceList([.. hostServices, .. context.All<INodeService>()], context.Time, context.Log);
    }

    /// <summary>Gives access to the components that the modules have registered.</summary>
    public NodeContext Context { get; }

    /// <summary>Completes when this node has to end, with the reason.</summary>
    public Task<NodeExit> Ended => _terminator.Ended;

    /// <inheritdoc cref="IClusterAccess.NodeId"/>
    public int NodeId => Context.Cluster.NodeId;

    public string ClusterId => Context.Cluster.ClusterId;

    /// <summary>The Kafka listeners and the ports that they really have; empty without the broker role.</summary>
    public IReadOnlyList<(Listener Listener, int Port)> Bound => Context.Broker?.Bound ?? [];

    /// <summary>The state of this node as its health endpoints report it.</summary>
    public NodeHealth Health => new(() => _services.Problems, [.. Context.All<IHealthCheck>()], Context.Broker?.Health)
    {
        Guard = new MetricsGuard(Context.Configuration.MetricsNeedLogin, Context.Http.Security),
    };

    public ActorSystem System => Context.Cluster.System;

    /// <inheritdoc cref="LocalBroker.Metadata"/>
    public MetadataStore Metadata => Broker.Metadata;

    public ReplicaHost Replicas => Broker.Replicas;

    /// <summary>Null if neither the metrics endpoint nor the OpenTelemetry export is enabled.</summary>
    internal MetricsPage? Metrics { get; }

    /// <inheritdoc cref="LocalBroker.InProcess"/>
    internal InProcessListener InProcess => Broker.InProcess;

    private LocalBroker Broker => Context.Broker ?? throw new InvalidOperationException("This node has no broker.");

    /// <param name="stopping">Ends the wait for other nodes.</param>
    /// <returns>
    /// The node, ready for clients. If the node terminated itself during startup, <see cref="Ended"/> is complete.
    /// </returns>
    /// <exception cref="StartupException">
    /// A port is in use, or the data directory cannot be used. The message tells the operator what to do.
    /// </exception>
    /// <exception cref="OperationCanceledException">The node was stopped before it was ready.</exception>
    public static Task<MilenaNode> StartAsync(
        NodeConfiguration configuration, ILoggerFactory logs, TimeProvider time, CancellationToken stopping) =>
        StartAsync(configuration, logs, time, time, NodeLinks.Direct, stopping);

    /// <inheritdoc cref="StartAsync(NodeConfiguration, ILoggerFactory, TimeProvider, CancellationToken)"/>
    /// <param name="time">The clock for traffic between nodes, and for client sockets.</param>
    /// <param name="recordTime">
    /// The clock by which records and groups age: timestamps, retention, sessions, the expiry of offsets and producers,
    /// and request waits. It differs from <paramref name="time"/> only in tests.
    /// </param>
    internal static async Task<MilenaNode> StartAsync(
        NodeConfiguration configuration,
        ILoggerFactory logs,
        TimeProvider time,
        TimeProvider recordTime,
        NodeLinks links,
        CancellationToken stopping)
    {
        if (configuration.Remote is { } remote)
        {
            return await CreateWithoutBroker(configuration, remote, logs, time).StartServicesAsync(stopping);
        }

        var bootstrap = await NodeBootstrap.RunAsync(configuration, logs, time, recordTime, stopping);
        var node = await CreateWithBrokerAsync(bootstrap, logs, time, recordTime, links);
        await node.StartServicesAsync(stopping);
        if (node._hasStarted && bootstrap.WasEmpty)
        {
            NodeLog.BeganWithNothing(node.Context.Log, configuration.DataDirectory, node.ClusterId);
        }

        return node;
    }

    /// <summary>Starts the services of a node whose broker runs in the parent process.</summary>
    internal static Task<MilenaNode> StartInChildAsync(
        NodeConfiguration configuration, ParentBroker broker, ILoggerFactory logs, CancellationToken stopping)
    {
        var context = new NodeContext(configuration, broker, broker.Http, logs, TimeProvider.System);
        return new MilenaNode(context, new NodeTerminator(), broker.CreateServices).StartServicesAsync(stopping);
    }

    /// <summary>
    /// Completes when this node has applied metadata, or one of its coordinators has changed a group, offsets or a
    /// transaction.
    /// </summary>
    /// <exception cref="InvalidOperationException">The node has no broker.</exception>
    public Task NextChange() => Task.WhenAny(Metadata.NextChange(), Broker.Coordinators.NextChange());

    /// <summary>Returns the address of a module's port; null if the port is not served.</summary>
    public Uri? AddressOf(ServicePort port) => Context.EndpointOf(port.Key)?.Address;

    /// <summary>
    /// A client that talks to this node's broker without a socket, and to the others over TCP. Dispose it before the
    /// node.
    /// </summary>
    /// <exception cref="InvalidOperationException">
    /// The node has no broker, or has ended before it took clients.
    /// </exception>
    public MilenaClient CreateClient(ClientOptions? options = null)
    {
        var (transport, address) = Broker.ReachAsNode();
        return MilenaClient.Connect(transport, address, options);
    }

    /// <summary>
    /// Ends the node as a kill of its process would: nothing is handed over, sent to others, or marked as closed.
    /// </summary>
    public async Task KillAsync()
    {
        // Start closing the client connections first, but await that last: a pending request may not complete until
        // the other services have been killed.
        var closing = Context.Broker?.CloseAsync() ?? Task.CompletedTask;
        await _services.KillAsync();
        await closing;
    }

    public async ValueTask DisposeAsync()
    {
        // The log message mentions the handover of leaderships, which applies only to a broker that served clients.
        var wasServing = Context.Broker is { IsOpen: true };
        if (wasServing)
        {
            NodeLog.Stopping(Context.Log);
        }

        await _services.StopAsync();
        if (wasServing)
        {
            NodeLog.Stopped(Context.Log);
        }
    }

    private static MilenaNode CreateWithoutBroker(
        NodeConfiguration configuration, RemoteSettings remote, ILoggerFactory logs, TimeProvider time)
    {
        var log = logs.CreateLogger(NodeLog.Category);
        IdleSettings.Log(configuration, log);
        new OpenAddresses(configuration, log).CheckNonKafkaAddresses();
        var terminator = new NodeTerminator();
        var cluster = new RemoteCluster(configuration, remote, terminator, logs, time);
        return new MilenaNode(
            new NodeContext(configuration, cluster, cluster.Http, logs, time), terminator, cluster.CreateServices);
    }

    private static async Task<MilenaNode> CreateWithBrokerAsync(
        NodeBootstrap bootstrap, ILoggerFactory logs, TimeProvider time, TimeProvider recordTime, NodeLinks links)
    {
        try
        {
            var terminator = new NodeTerminator();
            var broker = new LocalBroker(bootstrap, terminator, logs, time, recordTime, links);
            return new MilenaNode(
                new NodeContext(bootstrap.Configuration, broker, broker.Http, logs, time),
                terminator,
                broker.CreateServices);
        }
        catch (Exception e)
        {
            await bootstrap.DisposeAsync();
            if (e.IsDiskError())
            {
                throw DataDirectories.Unusable(bootstrap.Configuration, e);
            }

            throw;
        }
    }

    /// <summary>Of a module that runs in the child process, only the endpoints are added.</summary>
    private void AddModule(NodeModule module)
    {
        if (Context.Child is not { } child || module.Ports.Count == 0)
        {
            module.AddTo(Context);
            return;
        }

        foreach (var port in module.Ports)
        {
            Context.Add(child.CreateEndpoint(port));
        }
    }

    private async Task<MilenaNode> StartServicesAsync(CancellationToken stopping)
    {
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(stopping, _terminator.Token);
        try
        {
            await _services.StartAsync(cancellation.Token);
            _hasStarted = true;
        }
        catch (Exception e) when (IsCausedByNodeExit(e) && !stopping.IsCancellationRequested)
        {
            // The caller learns the reason from Ended.
        }

        return this;
    }

    /// <summary>Whether a service failed to start because the node had to end, rather than causing that end.</summary>
    private bool IsCausedByNodeExit(Exception failure)
    {
        if (!Ended.IsCompletedSuccessfully)
        {
            return false;
        }

        return Ended.Result.StartAgain || failure is not StartupException;
    }
}
