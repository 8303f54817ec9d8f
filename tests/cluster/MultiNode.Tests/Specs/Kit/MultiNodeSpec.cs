using Akka.Actor;
using Akka.Cluster;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using Milena.Client;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Specs.Kit;

/// <summary>
/// A spec whose body runs concurrently, once for each role. Each role with a node id runs a complete node.
/// </summary>
/// <remarks>
/// Nodes 1 to 3 bootstrap the cluster. When one role fails, the other roles stop waiting, and the spec reports the
/// first failure.
/// </remarks>
public abstract class MultiNodeSpec : TestKit, INoImplicitSender
{
    protected static readonly RoleName First = new("first", 1), Second = new("second", 2), Third =
        new("third", 3), Fourth = new("fourth", 4);
    protected static readonly RoleName[] InitialVoters = [First, Second, Third];

    private readonly RoleName[] _roles;
    private readonly BarrierCoordinator _barriers;
    private readonly AsyncLocal<RoleName> _myself = new();
    private readonly Dictionary<RoleName, SpecNode> _nodes = [];
    private RoleName? _leader;

    protected MultiNodeSpec(params RoleName[] roles)
        : base(QuietSystem.LongTimeouts)
    {
        _roles = roles;
        _barriers = new BarrierCoordinator(roles);
    }

    /// <summary>The role that runs the calling code.</summary>
    protected RoleName Myself =>
        _myself.Value ?? throw new InvalidOperationException($"Only the body of {nameof(RunSpecAsync)} has a role.");

    /// <summary>The node of <see cref="Myself"/>.</summary>
    protected SpecNode Node => _nodes[Myself];

    /// <summary>Cancelled when a role has failed.</summary>
    protected CancellationToken Aborted { get; private set; }

    /// <summary>Additional settings for all nodes.</summary>
    protected virtual string[] Settings => [];

    protected async Task RunSpecAsync(Func<Task> spec)
    {
        using var abort = new CancellationTokenSource();
        Aborted = abort.Token;
        using var network = new SpecNetwork();
        await using var cluster = new InProcessCluster([.. InitialVoters.Select(role => role.NodeId!.Value)])
        {
            StartNode = network.StartNodeAsync,
        };
        string[] settings =
        [
            "min.insync.replicas=2",
            "offsets.topic.num.partitions=1",
            "group.initial.rebalance.delay.ms=0",
            "auto.leader.rebalance.enable=false",
            .. Settings,
        ];
        foreach (var role in _roles.Where(role => role.NodeId is not null))
        {
            _nodes[role] = new SpecNode(cluster, network, role.NodeId!.Value, settings, () => CreateTestProbe(), Aborted);
        }

        Exception? failure = null;
        await Task.WhenAll(_roles.Select(role => Task.Run(() => RunRoleAsync(role))));
        await Task.WhenAll(_nodes.Values.Select(node => node.StopAsync()));
        if (failure is not null)
        {
            throw failure;
        }

        async Task RunRoleAsync(RoleName role)
        {
            _myself.Value = role;
            try
            {
                await spec();
                await EnterBarrierAsync("finished");
            }
            catch (Exception e)
            {
                var reported = new InvalidOperationException($"The role {role} has failed. {_barriers.Describe()}", e);
                Interlocked.CompareExchange(ref failure, reported, null);
                await abort.CancelAsync();
            }
        }
    }

    /// <summary>Runs a part of the spec if <see cref="Myself"/> is one of the roles.</summary>
    protected void RunOn(Action part, params RoleName[] roles)
    {
        if (roles.Contains(Myself))
        {
            part();
        }
    }

    /// <inheritdoc cref="RunOn"/>
    protected Task RunOnAsync(Func<Task> part, params RoleName[] roles) =>
        roles.Contains(Myself) ? part() : Task.CompletedTask;

    /// <summary>
    /// Waits until all roles have entered this barrier. Then waits until this role's node has caught up with the
    /// highest metadata offset that any node had on entering, unless it is cut off.
    /// </summary>
    protected async Task EnterBarrierAsync(string name)
    {
        var node = _nodes.GetValueOrDefault(Myself) is { IsRunning: true } running ? running : null;
        var offset = await _barriers.EnterAsync(Myself, name, node?.Metadata.Offset ?? -1)
            .WaitAsync(Aborted)
            .InTime($"the barrier '{name}'");
        if (node is { IsCutOff: false })
        {
            await node.ExpectMetadataAsync(image => image.Offset >= offset);
        }
    }

    /// <summary>Starts the initial voters, and waits until each sees all of them as members and as brokers.</summary>
    protected async Task AwaitClusterUpAsync()
    {
        await RunOnAsync(async () =>
        {
            await Node.StartAsync();
            await ExpectMembersUpAsync(InitialVoters);
            await Node.ExpectMetadataAsync(
                image => image.Brokers.Values.Count(broker => !broker.Fenced) == InitialVoters.Length);
        }, InitialVoters);
        await EnterBarrierAsync("cluster-up");
    }

    /// <summary>
    /// Waits until exactly the running replicas of a topic's first partition are in sync, and returns its leader to all
    /// roles. No node may start or stop between the last barrier and this call.
    /// </summary>
    protected async Task<RoleName> AwaitLeaderAsync(string topic)
    {
        int[] running = [.. _nodes.Values.Where(node => node.IsRunning).Select(node => node.Id)];
        await RunOnAsync(async () =>
        {
            var inSync = await Node.ExpectPartitionAsync(
                topic,
                partition => partition.Leader > 0
                    && partition.Isr.Order().SequenceEqual(partition.Replicas.Intersect(running).Order()));
            _leader = RoleOf(inSync.Leader);
        }, RoleOf(running[0]));
        await EnterBarrierAsync($"{topic}-in-sync");
        var leader = _leader!;
        await EnterBarrierAsync($"{topic}-leader-known");
        return leader;
    }

    /// <summary>Expects <see cref="ClusterEvent.MemberUp"/> for each of the roles, in any order.</summary>
    protected Task ExpectMembersUpAsync(params RoleName[] roles)
    {
        var missing = roles.Select(AddressOf).ToHashSet();
        return Node.ExpectClusterEventAsync<ClusterEvent.MemberUp>(
            up => missing.Remove(up.Member.Address) && missing.Count == 0);
    }

    protected Address AddressOf(RoleName role) => _nodes[role].Address;

    protected static RoleName[] InitialVotersExcept(RoleName role) =>
        [.. InitialVoters.Where(initialVoter => initialVoter != role)];

    /// <summary>A client that reaches the nodes over Akka remoting only.</summary>
    protected SpecClient ConnectClient() =>
        new(MilenaClient.Connect(string.Join(',', InitialVoters.Select(AddressOf))), () => CreateTestProbe(), Aborted);

    private RoleName RoleOf(int nodeId) => _roles.Single(role => role.NodeId == nodeId);
}
