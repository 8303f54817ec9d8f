using System.Collections.Immutable;
using System.Globalization;
using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>
/// Reads and writes what the balancer keeps in the metadata: its moves, for the next controller, and the replicas for
/// which it finds no room, for all nodes.
/// </summary>
/// <remarks>
/// Both are config records, which nodes of all versions can read. Their resources are of the loggers' type, which no
/// request reads from the image or writes to it. A change of a broker's resource would reconfigure every replica.
/// </remarks>
internal static class BalancerRecords
{
    /// <summary>Replaces the stored move of a partition that an operator has taken over.</summary>
    public const string Held = "held";

    private static readonly ConfigResource Moves = new(ConfigResourceType.BrokerLogger, "balancer-moves");
    private static readonly ConfigResource Unplaced = new(ConfigResourceType.BrokerLogger, "balancer-unplaced");

    /// <summary>The text of each partition's last move: a <see cref="StoredMove"/>, or <see cref="Held"/>.</summary>
    public static IEnumerable<((Guid TopicId, int Partition) Key, string Text)> ReadMoves(MetadataImage image) =>
        image.ConfigOf(Moves).Select(entry => (ParseKey(entry.Key), entry.Value));

    /// <param name="text">Null removes the entry.</param>
    public static ConfigRecord WriteMove((Guid TopicId, int Partition) key, string? text) =>
        CreateRecord(Moves, FormatKey(key), text);

    /// <summary>
    /// The records by which an operator's request takes a partition over. They are written with the request's own, so
    /// that the balancer does not take the operator's move for its own, even if both have the same target.
    /// </summary>
    public static IEnumerable<IMessage> HandOverToOperator(MetadataImage image, TopicImage topic, int index)
    {
        var text = image.ConfigOf(Moves).GetValueOrDefault(FormatKey((topic.Id, index)));
        if (StoredMove.TryParse(text) is not { } move)
        {
            return [];
        }

        return [WriteMove((topic.Id, index), move.IsRunning(topic.Partitions[index]) ? Held : null)];
    }

    /// <summary>How many replicas of a leaving broker fitted on no other broker in the last plan.</summary>
    public static int CountUnplaced(MetadataImage image, int brokerId) => int.Parse(
        image.ConfigOf(Unplaced).GetValueOrDefault(FormatNumber(brokerId), "0"), CultureInfo.InvariantCulture);

    /// <returns>No records if these counts are already stored.</returns>
    public static IEnumerable<IMessage> WriteUnplaced(MetadataImage image, IReadOnlyDictionary<int, int> countByBroker)
    {
        var stored = image.ConfigOf(Unplaced);
        var wanted = countByBroker.ToDictionary(entry => FormatNumber(entry.Key), entry => FormatNumber(entry.Value));
        return stored.Keys.Union(wanted.Keys)
            .Where(broker => stored.GetValueOrDefault(broker) != wanted.GetValueOrDefault(broker))
            .Select(broker => CreateRecord(Unplaced, broker, wanted.GetValueOrDefault(broker)));
    }

    private static string FormatNumber(int number) => number.ToString(CultureInfo.InvariantCulture);

    private static string FormatKey((Guid TopicId, int Partition) key) =>
        $"{key.TopicId:N}-{FormatNumber(key.Partition)}";

    private static (Guid, int) ParseKey(string key)
    {
        var parts = key.Split('-');
        return (Guid.Parse(parts[0]), int.Parse(parts[1], CultureInfo.InvariantCulture));
    }

    private static ConfigRecord CreateRecord(ConfigResource resource, string name, string? value) =>
        new() { ResourceType = (sbyte)resource.Type, ResourceName = resource.Name, Name = name, Value = value };
}

/// <summary>A move that the balancer has started, as text such as <c>1,2,4;4;3</c>.</summary>
/// <param name="To">The replicas after the move.</param>
/// <param name="Adding">The brokers that receive a new replica.</param>
/// <param name="Left">The brokers that this move and earlier ones have taken the partition from, for balance.</param>
internal sealed record StoredMove(ImmutableArray<int> To, ImmutableArray<int> Adding, ImmutableArray<int> Left)
{
    /// <returns>Null for any other text. Fields that a later version appends are ignored.</returns>
    public static StoredMove? TryParse(string? text) => text?.Split(';') is [var to, var adding, var left, ..]
        ? new StoredMove(ParseBrokers(to), ParseBrokers(adding), ParseBrokers(left))
        : null;

    public bool IsRunning(PartitionRegistration partition) =>
        AreSameBrokers(partition.AddingReplicas, Adding) && AreSameBrokers(Reassignment.GetTarget(partition), To);

    public bool HasEnded(PartitionRegistration partition) =>
        !Reassignment.IsInProgress(partition) && AreSameBrokers(partition.Replicas, To);

    public override string ToString() => $"{string.Join(',', To)};{string.Join(',', Adding)};{string.Join(',', Left)}";

    private static ImmutableArray<int> ParseBrokers(string text) =>
    [
        .. text.Split(',', StringSplitOptions.RemoveEmptyEntries)
            .Select(id => int.Parse(id, CultureInfo.InvariantCulture)),
    ];

    private static bool AreSameBrokers(ImmutableArray<int> first, ImmutableArray<int> second) =>
        first.Length == second.Length && first.All(second.Contains);
}
