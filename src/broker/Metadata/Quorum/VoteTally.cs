namespace Milena.Metadata.Quorum;

/// <summary>The votes of one election, or of the pre-vote that asks whether one would be won (KIP-996).</summary>
internal sealed class VoteTally
{
    private readonly Dictionary<ReplicaKey, bool> _votes = [];
    private readonly HashSet<ReplicaKey> _unreachable = [];
    private readonly Dictionary<ReplicaKey, RequestSlot> _slots = [];

    public IEnumerable<ReplicaKey> Granting => _votes.Where(vote => vote.Value).Select(vote => vote.Key);

    public RequestSlot GetOrAddSlot(ReplicaKey voter)
    {
        if (!_slots.TryGetValue(voter, out var slot))
        {
            slot = new RequestSlot();
            _slots.Add(voter, slot);
        }

        return slot;
    }

    public bool HasVoted(ReplicaKey voter) => _votes.ContainsKey(voter);

    public void Record(ReplicaKey voter, bool granted) => _votes[voter] = granted;

    /// <summary>The last request did not reach the voter.</summary>
    public void RecordUnreachable(ReplicaKey voter) => _unreachable.Add(voter);

    /// <summary>Counts only the votes of current voters, even if other replicas were asked.</summary>
    public bool IsWon(VoterSet voters) => CountVotes(voters, granted: true) >= voters.Majority;

    public bool IsLost(VoterSet voters) => CountVotes(voters, granted: false) > voters.Count - voters.Majority;

    /// <summary>
    /// A voter refused, and all others have voted or are unreachable: two candidates split the vote while the remaining
    /// voters are down.
    /// </summary>
    public bool IsStuck(VoterSet voters) =>
        CountVotes(voters, granted: false) > 0
        && voters.All.All(voter => HasVoted(voter.Key) || _unreachable.Contains(voter.Key));

    private int CountVotes(VoterSet voters, bool granted) =>
        _votes.Count(vote => vote.Value == granted && voters.Contains(vote.Key));
}
