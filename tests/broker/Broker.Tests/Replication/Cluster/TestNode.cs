using Akka.Actor;
using Akka.Configuration;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Milena.Broker.Fetching;
using Milena.Broker.Handlers;
using Milena.Broker.Producing;
using Milena.Metadata.Configs;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;
using Milena.Settings;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// A broker with an in-memory disk. It runs the production code from metadata handling down to the logs.
/// </summary>
internal sealed class TestNode : IAsyncDisposable
{
    private static readonly Config Akka = ConfigurationFactory.ParseString("""
        akka.loglevel = WARNING
        akka.loggers = []
        akka.stdout-loglevel = OFF
        akka.log-dead-letters = off
        akka.persistence.journal.plugin = "akka.persistence.journal.milena-replica"
        akka.persistence.snapshot-store.plugin = "akka.persistence.no-snapshot-store"
        akka.persistence.journal.milena-replica.class = "Milena.Replication.ReplicaFactJournal, Milena.Replication"
        akka.persistence.journal.milena-replica.plugin-dispatcher = "milena.journal-dispatcher"
        akka.persistence.journal.milena-replica.circuit-breaker.call-timeout = 10m
        akka.persistence.journal.milena-replica.recovery-event-timeout = 10m
        milena.replica-dispatcher.type = Dispatcher
        milena.replica-dispatcher.executor = thread-pool-executor
        milena.replica-dispatcher.throughput = 50
        milena.journal-dispatcher.type = PinnedDispatcher
        """);

    /// <summary>Longer than any test, so that a periodic scan cannot hide a missed follower notification.</summary>
    private static readonly TimeSpan FullScanInterval = TimeSpan.FromHours(1);

    /// <summary>
    /// The production linger time of follower fetches. It is not used with a fake clock, where it would never elapse.
    /// </summary>
    private static readonly TimeSpan FollowerFetchLinger = TimeSpan.FromMilliseconds(8);

    private readonly LogDirectories _directories = new();
    private readonly ActorSystem _system;
    private readonly TestController _controller;

    private TestNode(
        int id,
        FaultyDisk disk,
        int seed,
        TestController controller,
        TestNetwork network,
        StaticSettings settings,
        int directories,
        TimeProvider time,
        RepairSettings? repair)
    {
        Id = id;
        _controller = controller;
        var environment = new LogEnvironment(disk, TimeProvider.System, new Random(seed), _directories)
        {
            Logger = NodeOutput,
            RunInBackground = action => _ = _directories.RunInBackgroundAsync(action),
            CachedBytes = 0,
        };
        foreach (var path in Enumerable.Range(1, directories).Select(PathOf))
        {
            if (LogDirectory.TryOpen(
                path, "AAAAAAAAAAAAAAAAAAAAAQ", id, environment, out var directory, out var problem))
            {
                _directories.Add(directory!);
            }
            else if (!_directories.IsOffline(path))
            {
                throw new InvalidOperationException(problem);
            }
        }

        var configs = new ConfigResolver(settings, id);
        Host = new ReplicaHost(
            id, _directories, Metadata, configs, new Link(id, controller, network), network.ConnectorOf(id), time,
            NodeOutput, repair: repair)
        {
            IsNodeReachable = broker => network.SendsHeartbeats(broker.Id),
        };
        // After the host's handler, as in a node: replicas must hear of the failure before the controller can replace
        // their leader.
        _directories.Failed += (_, _) =>
            _ = Task.Run(
                () => controller.DirectoriesFailed(
                    id, [.. _directories.Offline.Select(directory => directory.Identity.DirectoryId)]));
        _system = ActorSystem.Create($"node-{id}", Akka);
        NodeOutput.SubscribeTo(_system);
        ReplicaHostExtension.Install(_system, Host);
        ShardRegion = _system.ActorOf(Props.Create(() => new Region(Host)), "region");
        Context = new BrokerContext(
            id, "cluster", settings, configs, Metadata, new ControllerClient(), Host, time, NullLoggerFactory.Instance);
        Dispatcher = new RequestDispatcher(
            [
                new FetchHandler(
                    Context,
                    new FetchSessions(
                        100,
                        FullScanInterval,
                        time == TimeProvider.System ? FollowerFetchLinger : TimeSpan.Zero,
                        time,
                        new Random(seed))),
                new ListOffsetsHandler(Context),
                new OffsetForLeaderEpochHandler(Context),
                new ReadReplicaHandler(Context),
                new ProduceHandler(Context),
                new DeleteRecordsHandler(Context)
            ],
            AllowAllAuthorizer.Instance);
    }

    public int Id { get; }

    public NodeOutput NodeOutput { get; } = new();

    public MetadataStore Metadata { get; } = new();

    public ReplicaHost Host { get; }

    public BrokerContext Context { get; }

    public RequestDispatcher Dispatcher { get; }

    /// <summary>Takes the <see cref="ReplicaSharding.Envelope"/>s for this node's replicas.</summary>
    public IActorRef ShardRegion { get; }

    /// <summary>The settings of a broker's actor system, with another journal.</summary>
    public static Config AkkaWith(Type journal) =>
        ConfigurationFactory.ParseString(
            $"akka.persistence.journal.milena-replica.class = \"{journal.AssemblyQualifiedName}\"").WithFallback(Akka);

    /// <summary>Returns the path of a log directory. Directories are numbered from 1.</summary>
    public static string PathOf(int directory) => Path.GetFullPath(directory == 1 ? "/data" : $"/data{directory}");

    /// <param name="time">
    /// The broker's clock, or null for the system clock. The logs always use the system clock.
    /// </param>
    /// <param name="loaded">Runs after the logs are loaded and before the metadata is applied.</param>
    public static TestNode Start(
        int id,
        FaultyDisk disk,
        int seed,
        TestController controller,
        TestNetwork network,
        StaticSettings settings,
        Action<TestNode>? prepare = null,
        int directories = 1,
        TimeProvider? time = null,
        Action? loaded = null,
        RepairSettings? repair = null)
    {
        var node = new TestNode(
            id, disk, seed, controller, network, settings, directories, time ?? TimeProvider.System, repair);
        prepare?.Invoke(node);
        controller.Register(
            id,
            node.Metadata,
            node._directories.OnlineIds,
            node._directories.All.Min(dir => dir.PreviousBrokerEpoch ?? -1));
        node.Host.LoadLogs(1);
        loaded?.Invoke();
        var manager = node._system.ActorOf(ReplicaManager.Props(node.Host, node.ShardRegion, settings), "manager");
        node.Metadata.ObserveAll(change => manager.Tell(new ReplicaManager.Changed(change), ActorRefs.NoSender));
        network.Join(id, node.Dispatcher);
        return node;
    }

    /// <summary>Returns the controller's leader epoch for the partition, which this node may not know yet.</summary>
    public int LastElected(TopicPartition partition) => _controller.Find(partition).LeaderEpoch;

    public Replica? Find(TopicPartition partition) => Host.Find(partition);

    /// <summary>Appends a batch like a client's produce request, by default with acks=all.</summary>
    public async Task<AppendOutcome> AppendAsync(
        TopicPartition partition, byte[] batch, short acks = -1, int? timeoutMs = null)
    {
        if (Find(partition) is not { } replica)
        {
            return AppendOutcome.Failed(ErrorCode.NotLeaderOrFollower);
        }

        var completion = new AppendCompletion();
        var outcome = completion.Task.AsTask();
        replica.Actor.Tell(
            new ReplicaActor.Append(batch, acks, completion, timeoutMs ?? int.MaxValue), ActorRefs.NoSender);
        // A stopped actor never responds, so treat its end like a lost connection.
        await Task.WhenAny(outcome, replica.Ended).InTime();
        return outcome.IsCompleted ? await outcome : AppendOutcome.Failed(ErrorCode.UnknownServerError);
    }

    /// <summary>Completes with the log's end when the replica has handled all earlier messages.</summary>
    public async Task<long> BarrierAsync(TopicPartition partition)
    {
        var reply = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        Find(partition)!.Actor.Tell(new ReplicaActor.Barrier(reply), ActorRefs.NoSender);
        return await reply.Task.InTime();
    }

    public Task<IResponseMessage> RequestAsync(ApiKey key, IRequestMessage request, short? version = null) =>
        RequestAsync(CreateRequestContext(key, version), request);

    public async Task<IResponseMessage> RequestAsync(RequestContext context, IRequestMessage request) =>
        (await Dispatcher.DispatchAsync(context, request).AsTask().InTime())!;

    public static RequestContext CreateRequestContext(ApiKey key, short? version = null) =>
        new(
            new ClientConnection("test", "PLAINTEXT", "memory", default) { SoftwareName = "milena" },
            (short)key,
            version ?? ApiCatalog.Find((short)key)!.MaxVersion,
            1,
            null)
        { Authorizer = AllowAllAuthorizer.Instance };

    /// <summary>Makes the broker's contact with the quorum leader time out.</summary>
    /// <param name="clock">The fake clock that the broker was started with.</param>
    public void LoseQuorumContact(FakeTimeProvider clock)
    {
        Host.Contact.Observe(hasLeaderContact: false);
        clock.Advance(Host.Settings.Timeouts.ControllerContact + TimeSpan.FromMilliseconds(1));
    }

    /// <summary>Ends the actors, and leaves the logs open.</summary>
    public Task StopActorsAsync() => _system.Terminate().InTime();

    /// <summary>The process closes its logs and ends.</summary>
    public async Task StopAsync()
    {
        Host.StopCommunication();
        await _system.Terminate().InTime();
        Host.Close(Host.BrokerOf(Id)!.Epoch);
    }

    /// <summary>Simulates a process crash: the logs are not closed cleanly, and the disk keeps its content.</summary>
    public async ValueTask DisposeAsync()
    {
        Host.StopCommunication();
        await _system.Terminate().InTime();
        Host.Dispose();
        _directories.Dispose();
    }

    /// <summary>Sends requests to the controller, subject to the test network's delays and cuts.</summary>
    private sealed class Link(int id, TestController controller, TestNetwork network) : IPartitionController
    {
        private const double LostResponseShare = 0.2;

        public Task<AlterPartitionResponse> AlterAsync(AlterPartitionRequest request, TimeSpan timeout) =>
            RequestAsync(() => controller.Alter(request));

        public Task<AssignReplicasToDirsResponse> AssignAsync(AssignReplicasToDirsRequest request, TimeSpan timeout) =>
            RequestAsync(() => controller.Assign(request));

        public Task<ReportLossesResponse> ReportAsync(ReportLossesRequest request, TimeSpan timeout) =>
            RequestAsync(() => controller.Report(request));

        private async Task<TResponse> RequestAsync<TResponse>(Func<TResponse> ask)
        {
            await network.SimulateLatencyAsync();
            if (network.IsCut(id, TestNetwork.Controller))
            {
                throw new TimeoutException("The controller is not reached.");
            }

            var response = ask();
            await network.SimulateLatencyAsync();
            if (network.IsCut(id, TestNetwork.Controller) || (network.IsSlow && network.Chance(LostResponseShare)))
            {
                throw new TimeoutException("The controller's response is lost.");
            }

            return response;
        }
    }

    /// <summary>In place of the shard region: one actor for each replica.</summary>
    /// <remarks>
    /// A real region needs a socket, an Akka cluster and an elected shard coordinator for each of the many starts in
    /// these tests, and only roles pass through it. The multi-node specs run the real one.
    /// </remarks>
    private sealed class Region : ReceiveActor
    {
        public Region(ReplicaHost host) => Receive<ReplicaSharding.Envelope>(envelope =>
        {
            var name = envelope.Id.ToString().Replace('/', '.');
            var child = Context.Child(name);
            if (child.IsNobody())
            {
                child = Context.ActorOf(ReplicaActor.Props(host, envelope.Id), name);
            }

            child.Tell(envelope.Message, ActorRefs.NoSender);
        });
    }
}
