using System.Collections.Immutable;
using Milena.Protocol;

namespace Milena.Metadata.Quorum;

/// <summary>
/// Identifies a replica of the metadata log by node id and log directory id. A node whose disk was wiped therefore
/// counts as a different replica (KIP-853).
/// </summary>
public readonly record struct ReplicaKey(int Id, Guid DirectoryId)
{
    public override string ToString() => $"{Id}:{Model.Uuid.ToText(DirectoryId)}";
}

/// <summary>An address under which a voter is reached by the others.</summary>
public sealed record QuorumEndpoint(string Name, string Host, ushort Port);

/// <summary>Where to send a request. The id is -1 for a configured address whose node is not known yet.</summary>
public readonly record struct QuorumPeer(int Id, string Host, ushort Port);

public sealed record Voter(ReplicaKey Key, ImmutableArray<QuorumEndpoint> Endpoints)
{
    public QuorumPeer Peer => new(Key.Id, Endpoints[0].Host, Endpoints[0].Port);

    public bool HasEndpoints(ImmutableArray<QuorumEndpoint> endpoints) =>
        Endpoints.AsSpan().SequenceEqual(endpoints.AsSpan());
}

/// <summary>
/// The replicas that vote and whose copies count for a commit, as a VotersRecord in the log declares them.
/// </summary>
public sealed class VoterSet
{
    /// <summary>The kraft.version level that every Milena quorum uses from its first record.</summary>
    public const short KRaftVersion = 1;

    private readonly ImmutableSortedDictionary<int, Voter> _voters;

    private VoterSet(ImmutableSortedDictionary<int, Voter> voters, int recoveryEpoch = 0)
    {
        _voters = voters;
        RecoveryEpoch = recoveryEpoch;
    }

    public static VoterSet Empty { get; } = new(ImmutableSortedDictionary<int, Voter>.Empty);

    /// <summary>
    /// The epoch that the last forced recovery began; 0 if there was none. Every later voter set inherits it.
    /// </summary>
    public int RecoveryEpoch { get; }

    public IEnumerable<Voter> All => _voters.Values;

    public int Count => _voters.Count;

    public int Majority => (_voters.Count / 2) + 1;

    public static VoterSet Of(params IEnumerable<Voter> voters) =>
        new(voters.ToImmutableSortedDictionary(voter => voter.Key.Id, voter => voter));

    /// <summary>Null for a record that names a voter twice, or one without an address.</summary>
    public static VoterSet? FromRecord(VotersRecord record)
    {
        var voters = ImmutableSortedDictionary.CreateBuilder<int, Voter>();
        foreach (var voter in record.Voters)
        {
            if (voter.Endpoints.Count == 0 || voters.ContainsKey(voter.VoterId))
            {
                return null;
            }

            var endpoints = voter.Endpoints.Select(
                endpoint => new QuorumEndpoint(endpoint.Name, endpoint.Host, endpoint.Port));
            voters.Add(voter.VoterId, new Voter(new ReplicaKey(voter.VoterId, voter.VoterDirectoryId), [.. endpoints]));
        }

        return new VoterSet(voters.ToImmutable(), record.RecoveryEpoch);
    }

    public bool Contains(ReplicaKey key) => Find(key.Id) is { } voter && voter.Key == key;

    public Voter? Find(int id) => _voters.GetValueOrDefault(id);

    public VoterSet With(Voter voter) => new(_voters.SetItem(voter.Key.Id, voter), RecoveryEpoch);

    public VoterSet Without(int id) => new(_voters.Remove(id), RecoveryEpoch);

    public VoterSet WithRecoveryEpoch(int epoch) => new(_voters, epoch);

    public VotersRecord ToRecord() => new()
    {
        RecoveryEpoch = RecoveryEpoch,
        Voters = [.. All.Select(voter => new VotersRecord.Voter
        {
            VoterId = voter.Key.Id,
            VoterDirectoryId = voter.Key.DirectoryId,
            Endpoints = [.. voter.Endpoints.Select(endpoint =>
                new VotersRecord.Endpoint { Name = endpoint.Name, Host = endpoint.Host, Port = endpoint.Port })],
            KRaftVersionFeature = new() { MinSupportedVersion = 0, MaxSupportedVersion = KRaftVersion },
        })],
    };

    public override string ToString() => $"[{string.Join(", ", _voters.Keys)}]";
}
