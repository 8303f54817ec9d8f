using Milena.Metadata.Controller;
using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;

namespace Milena.Host.Membership;

/// <summary>Chooses the next change of the voters, as the quorum's leader sees them at one moment. No I/O.</summary>
/// <remarks>
/// A voter that is down keeps its vote until it is forgotten, decommissioned or back with a new directory. It is then
/// removed before its successor is added. A voter that runs is removed after its successor is added, and only while all
/// other voters run. So no change lowers the number of failures that the quorum survives, unless the operator shrinks
/// the cluster. <see cref="VoterLedger"/> is stored before the first change, so that any leader can continue.
/// </remarks>
/// <param name="leadingSinceMs">When this node began to lead, on the clock of <paramref name="status"/>.</param>
internal sealed class VoterPlanner(QuorumStatus status, MetadataImage image, long leadingSinceMs)
{
    private const int DefaultVoterCount = 3;

    /// <summary>A replica that has not caught up with the leader within this time is away, or far behind.</summary>
    private const long MaxLagMs = 1000;

    /// <summary>
    /// How long an unregistered voter must be silent to count as forgotten. An initial voter is unregistered too while
    /// it starts.
    /// </summary>
    private const long ForgottenAfterMs = 20_000;

    private readonly VoterLedger _ledger = VoterLedger.Of(image);
    private readonly List<ReplicaStatus> _voters = [.. status.Replicas.Where(replica => replica.IsVoter)];

    private readonly int _wantedCount =
        VoterLedger.FindWantedCount(image) ?? Math.Max(DefaultVoterCount, status.Voters.Count);

    private bool CanChangeVoters =>
        status is { Role: QuorumRole.Leader, HasLeaderContact: true }
        && _voters.Count(IsCaughtUp) >= status.Voters.Majority;

    /// <summary>The observers whose handshakes <see cref="ChooseChange"/> needs. None while the quorum rests.</summary>
    public IReadOnlyList<BrokerRegistration> FindNodesToAsk()
    {
        if (!CanChangeVoters)
        {
            return [];
        }

        var observers = status.Replicas.Where(IsUsableObserver)
            .Select(observer => image.Brokers[observer.Key.Id])
            .Distinct()
            .ToList();
        var mayReplace = status.Replaced.Count > 0 || FindDepartures([]).Count > 0;
        return mayReplace || CanGrow(observers.Count) ? observers : [];
    }

    /// <param name="responses">The handshakes of <see cref="FindNodesToAsk"/> that were answered.</param>
    /// <returns>Null if nothing is to change, or if no change is safe now.</returns>
    public VoterChange? ChooseChange(IEnumerable<HandshakeResponse> responses)
    {
        if (!CanChangeVoters)
        {
            return null;
        }

        var usableKeys = status.Replicas.Where(IsUsableObserver).Select(observer => observer.Key).ToHashSet();
        var observers = responses.Where(node => usableKeys.Contains(new(node.NodeId, node.DirectoryId))).ToList();
        var departures = FindDepartures(observers);
        var ledger = UpdateLedger(departures);
        if (ledger.CreateRecords(image).Count > 0)
        {
            return new VoterChange.Store(ledger);
        }

        var candidates = observers.FindAll(node => node.WouldVote && !BalancerSettings.IsLeaving(image, node.NodeId));
        if (departures.Find(departure => MayRemove(departure, departures, candidates)) is { } removal)
        {
            return removal;
        }

        return ChooseAddition(departures, candidates.FindAll(node => !IsVoter(node.NodeId)));
    }

    /// <returns>The voters that are to lose their vote. The leader is last, to spare an election.</returns>
    private List<VoterChange.Remove> FindDepartures(List<HandshakeResponse> observers)
    {
        var departures = new List<VoterChange.Remove>();
        foreach (var voter in _voters.OrderBy(voter => voter.Key.Id == status.LeaderId))
        {
            if (FindDepartureReason(voter, observers) is { } reason)
            {
                departures.Add(new VoterChange.Remove(voter.Key, reason));
            }
        }

        if (departures.Count == 0 && _voters.Count > _wantedCount)
        {
            departures.Add(new VoterChange.Remove(ChooseSurplusVoter(), DepartureReason.Surplus));
        }

        return departures;
    }

    private DepartureReason? FindDepartureReason(ReplicaStatus voter, List<HandshakeResponse> observers)
    {
        var id = voter.Key.Id;
        if (!image.Brokers.ContainsKey(id))
        {
            var silenceMs = status.AtMs - Math.Max(voter.LastFetchTimestampMs, leadingSinceMs);
            return silenceMs >= ForgottenAfterMs ? DepartureReason.Forgotten : null;
        }

        if (status.Replaced.Contains(voter.Key) && observers.Exists(node => node.NodeId == id))
        {
            return DepartureReason.NewDirectory;
        }

        return BalancerSettings.IsLeaving(image, id) ? DepartureReason.Decommissioned : null;
    }

    private ReplicaKey ChooseSurplusVoter()
    {
        var keys = _voters.ConvertAll(voter => voter.Key);
        return keys.OrderByDescending(key => IsFenced(key.Id) || status.Replaced.Contains(key))
            .ThenByDescending(key => CountInRackOf(key.Id, keys))
            .ThenBy(key => IsCordoned(key.Id))
            .ThenBy(key => key.Id == status.LeaderId)
            .ThenByDescending(key => key.Id)
            .First();
    }

    private VoterLedger UpdateLedger(List<VoterChange.Remove> departures)
    {
        if (departures.Count > 0)
        {
            return _ledger.Release(departures.Select(departure => departure.Voter)) with { Count = _wantedCount };
        }

        // A missed handshake or a new leader hides a departure for a while. That must not erase its entry.
        if (status.Replaced.Count > 0 || _voters.Exists(voter => !image.Brokers.ContainsKey(voter.Key.Id)))
        {
            return _ledger;
        }

        var count = _voters.Count == _wantedCount ? null : _ledger.Count;
        return new VoterLedger(count, _ledger.Released.RemoveAll(key => IsVoter(key.Id)));
    }

    private bool MayRemove(
        VoterChange.Remove departure, List<VoterChange.Remove> departures, List<HandshakeResponse> candidates)
    {
        var id = departure.Voter.Id;
        var hasSuccessor = candidates.Exists(node => node.NodeId == id || !IsVoter(node.NodeId));
        var isSpare = _voters.Count > _wantedCount;
        if (IsDown(departure))
        {
            return departure.Reason == DepartureReason.Forgotten || hasSuccessor || isSpare || IsEmptied(id);
        }

        if (!AreOtherVotersSteady(id))
        {
            return false;
        }

        // Without a successor, the vote is useful until the node is about to be stopped.
        var isAnyVoterStaying = departures.Count < _voters.Count;
        return isSpare || (isAnyVoterStaying && !hasSuccessor && IsEmptied(id));
    }

    private VoterChange.Add? ChooseAddition(List<VoterChange.Remove> departures, List<HandshakeResponse> candidates)
    {
        var precedesRemoval = _voters.Count <= _wantedCount
            && departures.Exists(departure => !IsDown(departure) && AreOtherVotersSteady(departure.Voter.Id));
        if (candidates.Count == 0 || !(precedesRemoval || CanGrow(candidates.Count)))
        {
            return null;
        }

        var staying = _voters.Select(voter => voter.Key)
            .Except(departures.Select(departure => departure.Voter))
            .ToList();

        // A cordoned node is meant to vote without the load of partitions.
        var successor = candidates.OrderBy(node => CountInRackOf(node.NodeId, staying))
            .ThenByDescending(node => _ledger.Released.Any(key => key.Id == node.NodeId))
            .ThenByDescending(node => IsCordoned(node.NodeId))
            .ThenBy(node => node.NodeId)
            .First();
        return new VoterChange.Add(successor);
    }

    /// <summary>
    /// An even number of voters survives no more failures than one voter less, and has one more node that can fail. So
    /// an odd quorum grows only if it can grow twice, or wants just one more voter.
    /// </summary>
    private bool CanGrow(int candidateCount)
    {
        var vacancies = _wantedCount - _voters.Count;
        var neededCandidates = _voters.Count % 2 == 0 ? 1 : Math.Min(vacancies, 2);
        return vacancies > 0 && candidateCount >= neededCandidates;
    }

    private bool IsDown(VoterChange.Remove departure)
    {
        var voter = _voters.First(voter => voter.Key == departure.Voter);
        return !IsCaughtUp(voter) && (IsFenced(voter.Key.Id) || status.Replaced.Contains(voter.Key));
    }

    /// <summary>Whether all other voters have caught up, and none is about to stop.</summary>
    private bool AreOtherVotersSteady(int id) =>
        _voters.Where(voter => voter.Key.Id != id).All(voter => IsCaughtUp(voter) && IsActive(voter.Key.Id));

    private bool IsEmptied(int id) =>
        BalancerSettings.IsLeaving(image, id)
        && !image.TopicsById.Values.Any(topic => topic.Partitions.Any(partition => partition.Replicas.Contains(id)));

    /// <returns>How many of the voters share the node's rack; 0 if it has none.</returns>
    private int CountInRackOf(int id, List<ReplicaKey> voters)
    {
        var rack = image.Brokers.GetValueOrDefault(id)?.Rack;
        return rack is null ? 0 : voters.Count(voter => image.Brokers.GetValueOrDefault(voter.Id)?.Rack == rack);
    }

    private bool IsUsableObserver(ReplicaStatus replica) =>
        !replica.IsVoter && IsCaughtUp(replica) && IsActive(replica.Key.Id);

    private bool IsCaughtUp(ReplicaStatus replica) => replica.LastCaughtUpTimestampMs >= status.AtMs - MaxLagMs;

    private bool IsVoter(int id) => status.Voters.Find(id) is not null;

    private bool IsActive(int id) =>
        image.Brokers.GetValueOrDefault(id) is { Fenced: false, InControlledShutdown: false };

    private bool IsFenced(int id) => image.Brokers.GetValueOrDefault(id) is not { Fenced: false };

    private bool IsCordoned(int id) => image.Brokers.GetValueOrDefault(id) is { IsCordoned: true };
}
