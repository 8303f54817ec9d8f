using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Cluster;
using Akka.TestKit;
using Milena.Coordinators.Groups;
using Milena.Host;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Replication;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Specs.Kit;

/// <summary>The node of one role, with probes for its events. Specs access a node only through this class.</summary>
/// <remarks>As in production, a node that requests a restart is restarted. The probes survive restarts.</remarks>
public sealed class SpecNode(
    InProcessCluster cluster,
    SpecNetwork network,
    int id,
    string[] settings,
    Func<TestProbe> createProbe,
    CancellationToken aborted)
{
    private readonly TestProbe _clusterEvents = createProbe();
    private readonly TestProbe _metadataChanges = createProbe();
    private readonly TestProbe _groupEvents = createProbe();
    private volatile MilenaNode? _node;
    private TaskCompletionSource _stopping = new();
    private Task _supervising = Task.CompletedTask;

    public int Id => id;

    public Address Address { get; } = new("akka.tcp", "milena", "127.0.0.1", cluster.ClusterPortOf(id));

    public bool IsRunning => _node is not null;

    public bool IsCutOff { get; private set; }

    /// <summary>How often the node has started, also by itself.</summary>
    public int Starts { get; private set; }

    public MemberStatus MemberStatus => Cluster.Get(RunningNode.System).SelfMember.Status;

    public string ClusterId => RunningNode.ClusterId;

    public MetadataImage Metadata => RunningNode.Metadata.Current;

    private MilenaNode RunningNode => _node ?? throw new InvalidOperationException($"Node {id} does not run.");

    public async Task StartAsync()
    {
        await StartOnceAsync();
        _stopping = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _supervising = SuperviseAsync(_stopping.Task);
    }

    /// <summary>Leaves the cluster gracefully, if the node runs.</summary>
    public Task StopAsync() => EndAsync(_ => cluster.StopAsync(id));

    /// <summary>Ends the node as a kill of its process would.</summary>
    public Task KillAsync() => EndAsync(node => node.KillAsync());

    /// <inheritdoc cref="SpecNetwork.CutOff"/>
    public void CutOff()
    {
        IsCutOff = true;
        network.CutOff(id);
    }

    /// <inheritdoc cref="SpecNetwork.DelayQuorum"/>
    public void DelayQuorum(TimeSpan delay) => network.DelayQuorum(id, delay);

    public void Heal()
    {
        IsCutOff = false;
        network.Heal(id);
    }

    /// <summary>This node's replica of the first partition of a topic.</summary>
    public Replica ReplicaOf(string topic) => RunningNode.Replicas.Find(new TopicPartition(topic, 0))!;

    /// <summary>
    /// Waits for a matching Akka.Cluster event, skipping earlier events. The first events replay the state of the
    /// cluster at the time the node joined.
    /// </summary>
    public Task<T> ExpectClusterEventAsync<T>(
        Predicate<T> isExpected, [CallerArgumentExpression(nameof(isExpected))] string hint = "")
        where T : ClusterEvent.IClusterDomainEvent => FishAsync(_clusterEvents, isExpected, $"{typeof(T).Name} {hint}");

    /// <summary>
    /// Expects the group coordinator of this node to publish a state, and skips the states before it.
    /// </summary>
    public Task ExpectGroupStateAsync(string group, GroupState state) =>
        FishAsync<GroupStateChanged>(
            _groupEvents, changed => changed == new GroupStateChanged(group, state), $"{group} is {state}");

    /// <summary>
    /// Returns the current metadata if it matches the predicate; otherwise waits for a change that matches.
    /// </summary>
    public async Task<MetadataImage> ExpectMetadataAsync(
        Func<MetadataImage, bool> isExpected, [CallerArgumentExpression(nameof(isExpected))] string hint = "")
    {
        var current = Metadata;
        return isExpected(current)
            ? current
            : await FishAsync<MetadataImage>(
                _metadataChanges, image => image.Offset > current.Offset && isExpected(image), hint);
    }

    /// <summary>As <see cref="ExpectMetadataAsync"/>, for the first partition of a topic.</summary>
    public async Task<PartitionRegistration> ExpectPartitionAsync(
        string topic,
        Func<PartitionRegistration, bool> isExpected,
        [CallerArgumentExpression(nameof(isExpected))] string hint = "")
    {
        var found = await ExpectMetadataAsync(
            image => image.FindTopic(topic)?.Find(0) is { } partition && isExpected(partition), $"{topic}: {hint}");
        return found.FindTopic(topic)!.Partitions[0];
    }

    private async Task<T> FishAsync<T>(TestProbe probe, Predicate<T> isExpected, string hint) =>
        (T)await probe.FishForMessageAsync(
            message => message is T typed && isExpected(typed), Wait.Timeout, $"node {id}: {hint}", aborted);

    private async Task StartOnceAsync()
    {
        var arguments = settings.Concat(network.SettingsFor(id)).SelectMany(setting => (string[])["--set", setting]);
        var node = await cluster.StartAsync(id, more: [.. arguments]);
        Starts++;
        Cluster.Get(node.System).Subscribe(
            _clusterEvents,
            ClusterEvent.InitialStateAsEvents,
            typeof(ClusterEvent.IMemberEvent),
            typeof(ClusterEvent.IReachabilityEvent));
        node.System.EventStream.Subscribe(_groupEvents, typeof(GroupStateChanged));
        node.Metadata.ObserveAll(change => _metadataChanges.Ref.Tell(change.Image, ActorRefs.NoSender));
        _node = node;
    }

    private async Task SuperviseAsync(Task stopping)
    {
        while (await Task.WhenAny(stopping, RunningNode.Ended) != stopping)
        {
            var end = await RunningNode.Ended;
            Assert.True(end.StartAgain, $"Node {id} has ended: {end.Reason}");
            await cluster.StopAsync(id);
            await StartOnceAsync();
        }
    }

    private async Task EndAsync(Func<MilenaNode, Task> end)
    {
        _stopping.TrySetResult();
        await _supervising;
        if (_node is { } node)
        {
            _node = null;
            await end(node);
        }
    }
}
