using Akka.Actor;
using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Host.Services;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;

namespace Milena.Host.Membership;

/// <summary>Sends <see cref="QuorumProbe"/>s to absent nodes, and reports why the quorum has no leader.</summary>
/// <remarks>
/// <list type="bullet">
/// <item>A node without a leader probes the voters and the seed nodes, which so learn its address.</item>
/// <item>The leader probes fenced brokers, so that one with a new disk finds its cluster.</item>
/// <item>The survivors of a forced recovery probe the former voters, which then stop.</item>
/// </list>
/// </remarks>
internal sealed class QuorumProber : ReceiveActor, IWithTimers
{
    /// <param name="Seeds">The quorum addresses of the other nodes in <c>--join</c>.</param>
    public sealed record Dependencies(
        ReplicatedMetadataLog Quorum,
        MetadataStore Metadata,
        IReadOnlyList<QuorumPeer> Seeds,
        IReadOnlyList<HostPort> FormerVoters,
        NodeConfiguration Configuration,
        TimeProvider Time,
        ILogger Logger);

    private sealed record Tick : INoSerializationVerificationNeeded;

    private sealed record Probed(Target Target, ProbeResult Result) : INoSerializationVerificationNeeded;

    private sealed record Target(QuorumPeer Peer, Guid DirectoryId = default);

    private const int AnyNode = -1;

    /// <summary>An ordinary election ends sooner, and needs no probes.</summary>
    private const int QuietTicks = 2;

    /// <summary>
    /// No caller may back off: it may be the only survivor, and a node with a new disk listens only briefly. See
    /// <see cref="AddressClaims"/>.
    /// </summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly Dependencies _node;
    private readonly HashSet<Target> _pending = [];
    private readonly Dictionary<Target, ProbeResult> _results = [];
    private long _ticksWithoutLeader;

    public QuorumProber(Dependencies node)
    {
        _node = node;
        Receive<Tick>(_ => OnTick());
        Receive<Probed>(OnProbed);
    }

    public ITimerScheduler? Timers { get; set; }

    public static Props Props(Dependencies node) => Akka.Actor.Props.Create(() => new QuorumProber(node));

    protected override void PreStart()
    {
        Timers!.StartPeriodicTimer("tick", new Tick(), TimeSpan.Zero, Interval);
        base.PreStart();
    }

    private void OnTick()
    {
        var status = _node.Quorum.Status;
        ProbeFormerVoters(status);
        if (status.HasLeaderContact)
        {
            _ticksWithoutLeader = 0;
            _results.Clear();
            _node.Configuration.Wait.End();
            ProbeFencedBrokers(status);
            return;
        }

        _ticksWithoutLeader++;
        if (_ticksWithoutLeader > QuietTicks)
        {
            ProbeForLeader(status);
        }
    }

    private void ProbeFormerVoters(QuorumStatus status)
    {
        var currentAddresses = status.Voters.All.Select(voter => new HostPort(voter.Peer.Host, voter.Peer.Port));
        foreach (var address in _node.FormerVoters.Except(currentAddresses))
        {
            StartProbe(new Target(new QuorumPeer(AnyNode, address.Host, (ushort)address.Port)));
        }
    }

    /// <summary>
    /// The leader also keeps telling voters its epoch, but on a slow cluster one such request can wait for long.
    /// </summary>
    private void ProbeFencedBrokers(QuorumStatus status)
    {
        if (status.Role != QuorumRole.Leader)
        {
            return;
        }

        var fenced = _node.Metadata.Current.Brokers.Values
            .Where(broker => broker.Fenced && broker.Id != _node.Configuration.NodeId);
        foreach (var broker in fenced)
        {
            if (status.Voters.Find(broker.Id) is { } voter)
            {
                StartProbe(new Target(_node.Quorum.AddressOf(voter), voter.Key.DirectoryId));
            }
            else if (broker.EndPoint(BrokerEndPoint.ClusterListener) is { } cluster)
            {
                // By convention the quorum listens one port above the cluster.
                StartProbe(new Target(new QuorumPeer(broker.Id, cluster.Host, (ushort)(cluster.Port + 1))));
            }
        }
    }

    private void ProbeForLeader(QuorumStatus status)
    {
        var voters = status.Voters.All
            .Where(voter => !status.IsVoter || voter.Key.Id != _node.Configuration.NodeId)
            .Select(voter => new Target(_node.Quorum.AddressOf(voter), voter.Key.DirectoryId))
            .ToList();
        var seeds = _node.Seeds.Select(seed => new Target(seed)).ToList();
        voters.ForEach(StartProbe);
        seeds.ForEach(StartProbe);

        var relevant = status.Voters.Count > 0 ? voters : seeds;
        var results = relevant.Where(_results.ContainsKey).Select(target => (target.Peer, _results[target]));
        var reason = $"{MetadataService.NoLeaderContactMessage}. {MissingLeader.Explain(status, [.. results])}";
        _node.Configuration.Wait.Report(reason, _node.Logger, _node.Time);
    }

    private void StartProbe(Target target)
    {
        if (_pending.Add(target))
        {
            _node.Quorum.ProbeAsync(target.Peer, target.DirectoryId).PipeTo(
                Self,
                success: result => new Probed(target, result),
                failure: _ => new Probed(target, ProbeResult.NoResponse));
        }
    }

    private void OnProbed(Probed probed)
    {
        _pending.Remove(probed.Target);
        _results[probed.Target] = probed.Result;
    }
}
