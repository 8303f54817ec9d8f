using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Model;

namespace Milena.Host.Health;

/// <summary>Whether a node can be stopped with no effect on clients beyond a change of leaders.</summary>
/// <param name="Reasons">The reasons why a restart is unsafe; empty if it is safe.</param>
/// <param name="Interrupted">
/// The number of partitions that any restart of this node interrupts, because <c>min.insync.replicas</c> requires all
/// their replicas. They do not make the restart unsafe, since waiting would not help.
/// </param>
public sealed record RestartSafety(ImmutableArray<string> Reasons, int Interrupted)
{
    private const int MaxPartitionsInMessage = 5;

    public bool IsSafe => Reasons.IsEmpty;

    /// <summary>Whether the other voters are no majority. False for a sole voter: waiting would not help.</summary>
    public bool LosesQuorum { get; init; }

    /// <summary>The number of partitions that need this node because other replicas are out of sync.</summary>
    public int PartitionsAtRisk { get; init; }

    /// <param name="minInSync">Returns the minimum ISR size of a partition.</param>
    /// <param name="voters">The ids of the metadata quorum's voters.</param>
    /// <param name="replaced">
    /// The voters whose node now runs with another directory, and therefore does not vote.
    /// </param>
    public static RestartSafety Of(
        MetadataImage image,
        int brokerId,
        Func<TopicPartition, int> minInSync,
        IReadOnlyCollection<int> voters,
        IReadOnlyCollection<ReplicaKey> replaced)
    {
        var reasons = ImmutableArray.CreateBuilder<string>();
        var (atRisk, interrupted) = CheckPartitions(image, brokerId, minInSync);
        if (atRisk.Count > 0)
        {
            var names = string.Join(", ", atRisk.Take(MaxPartitionsInMessage));
            var ellipsis = atRisk.Count > MaxPartitionsInMessage ? ", ..." : "";
            reasons.Add($"{atRisk.Count} partitions would have too few replicas in sync: {names}{ellipsis}");
        }

        var votersLeft = voters.Count(
            id => id != brokerId && IsActiveBroker(image, id) && replaced.All(voter => voter.Id != id));
        var lacksMajority = votersLeft <= voters.Count / 2;
        var losesQuorum = voters.Count > 1 && voters.Contains(brokerId) && lacksMajority;
        if (losesQuorum)
        {
            reasons.Add($"Only {votersLeft} of {voters.Count} voters of the metadata quorum would be left");
            reasons.AddRange(replaced.Select(ExplainReplacedVoter));
        }

        return new RestartSafety(reasons.ToImmutable(), interrupted)
        {
            LosesQuorum = losesQuorum,
            PartitionsAtRisk = atRisk.Count,
        };
    }

    /// <returns>
    /// The partitions that would fall below their minimum ISR, and the value of <see cref="Interrupted"/>.
    /// </returns>
    private static (List<string> AtRisk, int Interrupted) CheckPartitions(
        MetadataImage image, int brokerId, Func<TopicPartition, int> minInSync)
    {
        var atRisk = new List<string>();
        var interrupted = 0;
        foreach (var topic in image.TopicsById.Values)
        {
            for (var index = 0; index < topic.Partitions.Length; index++)
            {
                var partition = topic.Partitions[index];
                if (!partition.Replicas.Contains(brokerId))
                {
                    continue;
                }

                var minIsr = minInSync(new TopicPartition(topic.Name, index));
                var othersInSync = partition.Isr.Count(id => id != brokerId && IsActiveBroker(image, id));
                var isLastOfSeveral = othersInSync == 0 && partition.Replicas.Length > 1;
                if (partition.Replicas.Length <= minIsr && !isLastOfSeveral)
                {
                    interrupted++;
                }
                else if (othersInSync < Math.Max(1, minIsr))
                {
                    atRisk.Add($"{topic.Name}-{index}");
                }
            }
        }

        return (atRisk, interrupted);
    }

    private static string ExplainReplacedVoter(ReplicaKey voter) =>
        $"Node {voter.Id} has a new directory, and its vote still belongs to the old one, "
        + $"{Uuid.ToText(voter.DirectoryId)}. To follow its move: milena cluster replace {voter.Id}";

    private static bool IsActiveBroker(MetadataImage image, int brokerId) =>
        image.Brokers.TryGetValue(brokerId, out var broker) && !broker.Fenced && !broker.InControlledShutdown;
}
