using Milena.Metadata.Quorum;

namespace Milena.Broker.Tests.Simulation;

/// <summary>Injects faults into a cluster at random intervals. Stopping it heals the cluster.</summary>
internal sealed class Faults
{
    private const int MaxPauseMs = 500;
    private const int MinVoters = 2;
    private const int MaxVoters = 5;

    private readonly SimulatedCluster _cluster;
    private readonly bool _changesVoters;
    private readonly Random _random;
    private readonly IReadOnlyList<SimulatedNode> _badDisks;
    private bool _stopped;

    /// <param name="badDisks">The number of nodes that repeatedly lose synced records.</param>
    public Faults(SimulatedCluster cluster, bool changesVoters, int badDisks)
    {
        _badDisks = [.. cluster.Nodes.Take(badDisks)];
        _cluster = cluster;
        _changesVoters = changesVoters;
        _random = cluster.Random;
        ScheduleNextFault();
    }

    public void Stop()
    {
        _stopped = true;
        _cluster.Trace("all faults end");
        _cluster.Network.Heal();
        foreach (var node in _cluster.Nodes)
        {
            node.DiskMs = 3;
            if (node.Machine is null)
            {
                node.Start();
            }
        }
    }

    private void ScheduleNextFault() => _cluster.Clock.After(1 + _random.Next(MaxPauseMs), () =>
    {
        if (!_stopped)
        {
            InjectFault();
            ScheduleNextFault();
        }
    });

    private void InjectFault()
    {
        if (_badDisks.Count > 0 && _random.Next(4) == 0)
        {
            Damage(_badDisks[_random.Next(_badDisks.Count)]);
            return;
        }

        var node = _cluster.Nodes[_random.Next(_cluster.Nodes.Count)];
        switch (_random.Next(_changesVoters ? 17 : 14))
        {
            case 0 or 1:
                CrashOrStart(node);
                break;
            case 2:
                CrashOrStart(_cluster.Nodes.FirstOrDefault(simulatedNode => simulatedNode.IsLeader) ?? node);
                break;
            case 3:
                CutLink(node, _cluster.Nodes[_random.Next(_cluster.Nodes.Count)]);
                break;
            case 4:
                Isolate(node);
                break;
            case 5 or 6:
                _cluster.Trace("the network heals");
                _cluster.Network.Heal();
                break;
            case 7:
                node.DiskMs = _random.Next(2) == 0 ? 3 : _random.Next(1500);
                _cluster.Trace($"{node} has a disk of {node.DiskMs} ms");
                break;
            case 8:
                _cluster.Network.DropProbability = _random.NextDouble() * 0.3;
                _cluster.Network.DuplicateProbability = _random.NextDouble() * 0.3;
                _cluster.Network.MaxDelayMs = 1 + _random.Next(300);
                _cluster.Trace("the network is lossy and slow");
                break;
            case 9:
                CrashAll();
                break;
            case 10:
                _cluster.Nodes.FirstOrDefault(simulatedNode => simulatedNode.IsLeader)?.Apply(
                    machine => machine.ResignLeadership(_cluster.Clock.NowMs));
                break;
            case 11 or 12:
                PickRunningNodes().ForEach(simulatedNode => simulatedNode.WriteSnapshot());
                break;
            case 13:
                PickRunningNodes().ForEach(simulatedNode => simulatedNode.ApplyRetention());
                break;
            default:
                ChangeVoters(node.Id);
                break;
        }
    }

    /// <summary>Most running nodes, so that a leader's log often starts above the offset that followers need.</summary>
    private List<SimulatedNode> PickRunningNodes() =>
        [.. _cluster.Nodes.Where(node => node.Machine is not null && _random.Next(4) > 0)];

    private static void CrashOrStart(SimulatedNode node)
    {
        if (node.Machine is null)
        {
            node.Start();
        }
        else
        {
            node.Crash();
        }
    }

    /// <summary>
    /// Damages and restarts the node, and may crash the leader so that the node's vote could elect a lagging voter.
    /// </summary>
    private void Damage(SimulatedNode node)
    {
        node.Damage();
        node.Start();
        if (_random.Next(2) == 0 && _cluster.Nodes.FirstOrDefault(other => other.IsLeader) is { } leader)
        {
            leader.Crash();
        }
    }

    private void CrashAll()
    {
        foreach (var node in _cluster.Nodes.Where(node => node.Machine is not null).ToList())
        {
            node.Crash();
            _cluster.Clock.After(_random.Next(300), () =>
            {
                if (node.Machine is null)
                {
                    node.Start();
                }
            });
        }
    }

    private void CutLink(SimulatedNode node, SimulatedNode other)
    {
        _cluster.Trace($"{node} is cut from {other}");
        _cluster.Network.Cut(node.Id, other.Id);
        if (_random.Next(2) == 0)
        {
            _cluster.Network.Cut(other.Id, node.Id);
        }
    }

    private void Isolate(SimulatedNode node)
    {
        _cluster.Trace($"{node} is isolated");
        var bothWays = _random.Next(2) == 0;
        foreach (var other in _cluster.Nodes)
        {
            _cluster.Network.Cut(node.Id, other.Id);
            if (bothWays)
            {
                _cluster.Network.Cut(other.Id, node.Id);
            }
        }
    }

    private void ChangeVoters(int id)
    {
        if (_cluster.Nodes.FirstOrDefault(node => node.IsLeader) is not { } leader)
        {
            return;
        }

        var voters = leader.Machine!.Log.Voters;
        if (voters.Find(id) is null && voters.Count < MaxVoters)
        {
            _cluster.AddVoter(id, leader);
        }
        else if (voters.Find(id) is not null && voters.Count > MinVoters)
        {
            _cluster.RemoveVoter(id, leader);
        }
    }
}
