using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Mirroring;

/// <summary>
/// Holds records back until the mirror has copied the source's newest <see cref="TopicFork"/>. A reader here would
/// otherwise take the records behind the fork for those that they replace.
/// </summary>
/// <remarks>
/// A fork starts a new leader epoch at the source, so one check suffices for each leader and epoch there.
/// </remarks>
internal sealed class ForkCheck(MetadataStore metadata)
{
    /// <summary>Call it after the source's leader has served these partitions, and so knows their forks.</summary>
    public async Task MarkCopiedForksAsync(
        SourceConnection connection, IEnumerable<MirroredPartition> served, CancellationToken cancellation)
    {
        var partitions = served.Where(partition => !partition.HasSourceForks).ToList();
        if (partitions.Count == 0)
        {
            return;
        }

        var topics = partitions.Select(partition => partition.Replica.TopicPartition.Topic).Distinct();
        var sourceForks = await connection.ReadForksAsync(topics, cancellation).ConfigureAwait(false);
        foreach (var partition in partitions)
        {
            var newest = sourceForks.GetValueOrDefault(partition.Replica.TopicPartition.Topic)?.All.LastOrDefault();
            partition.HasSourceForks = newest is null || IsForkInEffect(partition, newest);
        }
    }

    /// <summary>Readers notice a fork by the new leader epoch that it starts here, so that must have begun.</summary>
    private bool IsForkInEffect(MirroredPartition partition, TopicFork fork)
    {
        var (name, index) = partition.Replica.TopicPartition;
        return metadata.Current.FindTopic(name) is { } topic
            && topic.History.Forks.All.Any(local => local.Id == fork.Id)
            && topic.Find(index)?.LeaderEpoch == partition.LeaderEpoch;
    }
}
