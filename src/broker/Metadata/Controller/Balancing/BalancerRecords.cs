using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>The values of <see cref="BalancerMoveRecord.State"/>.</summary>
internal enum MoveState : sbyte
{
    Forgotten,
    Started,
    TakenOver,
}

/// <summary>
/// Reads and writes what the balancer keeps in the metadata: its moves, for the next controller, and the replicas for
/// which it finds no space, for all nodes.
/// </summary>
internal static class BalancerRecords
{
    /// <returns>Null if an operator has taken the partition over.</returns>
    public static StoredMove? ReadMove(BalancerMoveRecord record) => (MoveState)record.State == MoveState.Started
        ? new StoredMove([.. record.To], [.. record.Adding], [.. record.Left])
        : null;

    /// <param name="move">Null if an operator takes the partition over.</param>
    public static BalancerMoveRecord WriteMove((Guid TopicId, int Partition) key, StoredMove? move) => new()
    {
        TopicId = key.TopicId,
        PartitionIndex = key.Partition,
        State = (sbyte)(move is null ? MoveState.TakenOver : MoveState.Started),
        To = [.. move?.To ?? []],
        Adding = [.. move?.Adding ?? []],
        Left = [.. move?.Left ?? []],
    };

    public static BalancerMoveRecord ForgetMove((Guid TopicId, int Partition) key) =>
        new() { TopicId = key.TopicId, PartitionIndex = key.Partition, State = (sbyte)MoveState.Forgotten };

    /// <summary>
    /// The records by which an operator's request takes a partition over. They are written with the request's own, so
    /// that the balancer does not take the operator's move for its own, even if both have the same target.
    /// </summary>
    public static IEnumerable<IMessage> HandOverToOperator(MetadataImage image, TopicImage topic, int index)
    {
        var key = (topic.Id, index);
        if (image.Bookkeeping.Moves.GetValueOrDefault(key) is not { } move)
        {
            return [];
        }

        return [move.IsRunning(topic.Partitions[index]) ? WriteMove(key, move: null) : ForgetMove(key)];
    }

    /// <summary>How many replicas of a leaving broker fitted on no other broker in the last plan.</summary>
    public static int CountUnplaced(MetadataImage image, int brokerId) =>
        image.Bookkeeping.UnplacedReplicas.GetValueOrDefault(brokerId);

    /// <returns>No records if these counts are already stored.</returns>
    public static IEnumerable<IMessage> WriteUnplaced(MetadataImage image, IReadOnlyDictionary<int, int> countByBroker) =>
        from brokerId in image.Bookkeeping.UnplacedReplicas.Keys.Union(countByBroker.Keys).Order()
        let count = countByBroker.GetValueOrDefault(brokerId)
        where count != CountUnplaced(image, brokerId)
        select new UnplacedReplicasRecord { BrokerId = brokerId, ReplicaCount = count };
}
