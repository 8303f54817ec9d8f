using System.Collections.Immutable;
using Milena.Metadata.Controller;
using Milena.Metadata.Controller.Balancing;
using Milena.Protocol;

namespace Milena.Metadata.Image;

/// <summary>What a controller leaves to its successors about nodes, voters and the balancer's work.</summary>
internal sealed record BookkeepingImage
{
    public static BookkeepingImage Empty { get; } = new();

    /// <summary>The ids that new nodes were given, by the directory of their metadata log.</summary>
    public ImmutableDictionary<Guid, int> NodeIds { get; private init; } = [];

    public VoterLedger Voters { get; private init; } = new(Count: null, Released: []);

    public ImmutableSortedSet<int> AwaitedSurvivors { get; private init; } = [];

    /// <summary>Each partition's last move; null if an operator has taken the partition over.</summary>
    public ImmutableDictionary<(Guid TopicId, int Partition), StoredMove?> Moves { get; private init; } = [];

    /// <summary>For each leaving broker, how many of its replicas fitted on no other broker in the last plan.</summary>
    public ImmutableDictionary<int, int> UnplacedReplicas { get; private init; } = [];

    /// <returns>Null for a record of another kind.</returns>
    public BookkeepingImage? TryApply(IMessage record) => record switch
    {
        NodeIdRecord node => this with { NodeIds = NodeIds.SetItem(node.DirectoryId, node.NodeId) },
        VoterLedgerRecord ledger => this with { Voters = VoterLedger.Of(ledger) },
        AwaitedSurvivorRecord { IsAwaited: true } survivor =>
            this with { AwaitedSurvivors = AwaitedSurvivors.Add(survivor.BrokerId) },
        AwaitedSurvivorRecord survivor => this with { AwaitedSurvivors = AwaitedSurvivors.Remove(survivor.BrokerId) },
        BalancerMoveRecord { State: (sbyte)MoveState.Forgotten } move =>
            this with { Moves = Moves.Remove((move.TopicId, move.PartitionIndex)) },
        BalancerMoveRecord move =>
            this with { Moves = Moves.SetItem((move.TopicId, move.PartitionIndex), BalancerRecords.ReadMove(move)) },
        UnplacedReplicasRecord { ReplicaCount: 0 } unplaced =>
            this with { UnplacedReplicas = UnplacedReplicas.Remove(unplaced.BrokerId) },
        UnplacedReplicasRecord unplaced =>
            this with { UnplacedReplicas = UnplacedReplicas.SetItem(unplaced.BrokerId, unplaced.ReplicaCount) },
        _ => null,
    };

    /// <summary>The records that rebuild this image, in the same order on every node.</summary>
    public IEnumerable<IMessage> ToRecords() =>
    [
        .. NodeIds.OrderBy(node => node.Key)
            .Select(node => new NodeIdRecord { DirectoryId = node.Key, NodeId = node.Value }),
        .. Voters.CreateRecords(MetadataImage.Empty),
        .. AwaitedSurvivors.Select(id => new AwaitedSurvivorRecord { BrokerId = id, IsAwaited = true }),
        .. Moves.OrderBy(move => move.Key).Select(move => BalancerRecords.WriteMove(move.Key, move.Value)),
        .. UnplacedReplicas.OrderBy(broker => broker.Key)
            .Select(broker => new UnplacedReplicasRecord { BrokerId = broker.Key, ReplicaCount = broker.Value }),
    ];
}
