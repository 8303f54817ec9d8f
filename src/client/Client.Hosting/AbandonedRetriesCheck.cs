using System.Runtime.CompilerServices;
using Milena.Model;

namespace Milena.Client.Hosting;

/// <summary>
/// Finds a consumer's failed records in retry topics that it no longer lists, by the group's committed offsets.
/// </summary>
/// <remarks>It is no error, because during a deployment other members may have a longer list.</remarks>
internal sealed class AbandonedRetriesCheck : IConsumerCheck
{
    /// <summary>Several groups can share a retry topic, so its first waiting record may be another group's.</summary>
    private const int MaxRecordsPerPartition = 1000;

    public async IAsyncEnumerable<string> FindWarningsAsync(
        ConsumerSetup consumer, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var offsets =
            await consumer.Client.Admin.ListGroupOffsetsAsync(consumer.Group, cancellation).ConfigureAwait(false);
        var unlisted = offsets.Keys.Select(partition => partition.Topic)
            .Except([.. consumer.Topics, .. consumer.Options.RetryTopics.Select(retry => retry.Name)]);
        foreach (var topic in unlisted)
        {
            if (await HasWaitingRetriesAsync(consumer, topic, offsets, cancellation).ConfigureAwait(false))
            {
                yield return $"Failed records wait in the topic '{topic}', which is not among the RetryTopics. "
                    + "Add it again until the group has no lag in it, or these records are lost. "
                    + "To give them up, delete the group's offsets in that topic.";
            }
        }
    }

    private static async Task<bool> HasWaitingRetriesAsync(
        ConsumerSetup consumer,
        string topic,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets,
        CancellationToken cancellation)
    {
        var ends = await consumer.Client.Admin
            .ListOffsetsAsync(topic, OffsetSpec.Latest, readCommitted: true, cancellation)
            .ConfigureAwait(false);
        foreach (var (index, end) in ends)
        {
            var partition = new TopicPartition(topic, index);
            var start = offsets.GetValueOrDefault(partition).Offset;
            if (start >= end.Offset)
            {
                continue;
            }

            var retries = consumer.Client.ReadCommittedAsync(partition, start, end.Offset ?? 0, cancellation)
                .Take(MaxRecordsPerPartition)
                .Select(FailedRecords.FindRetryOwner)
                .TakeWhile(owner => owner.Group is not null);
            if (await retries.AnyAsync(IsOwnRetry, cancellation).ConfigureAwait(false))
            {
                return true;
            }
        }

        return false;

        bool IsOwnRetry((string? Group, string? Topic) owner) =>
            owner.Group == consumer.Group && consumer.Topics.Contains(owner.Topic ?? "");
    }
}
