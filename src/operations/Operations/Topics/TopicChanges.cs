using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Topics;

/// <summary>Topic operations that require several admin client calls.</summary>
public static class TopicChanges
{
    extension(AdminClient admin)
    {
        /// <summary>
        /// Creates an empty topic with the same partition count, replication factor and topic-level settings as
        /// another.
        /// </summary>
        /// <exception cref="ClientException">There is no such topic, or the new one cannot be created.</exception>
        public async Task<CreatedTopic> CopyTopicAsync(
            string topic, string name, CancellationToken cancellation = default)
        {
            var described = await admin.DescribeTopicAsync(topic, cancellation: cancellation).ConfigureAwait(false);
            var settings = await admin.DescribeConfigsAsync(ConfigResource.Topic(topic), cancellation: cancellation)
                .ConfigureAwait(false);
            return await admin.CreateTopicAsync(
                name,
                described.Partitions.Count,
                described.Partitions.Max(partition => partition.Replicas.Count),
                TopicQuery.OwnOf(settings)
                    .Where(setting => setting.Value is not null)
                    .ToDictionary(setting => setting.Name, setting => setting.Value!),
                cancellation).ConfigureAwait(false);
        }

        /// <summary>Deletes all current records of a topic, and keeps the topic. Offsets are not reset.</summary>
        /// <exception cref="ClientException">
        /// There is no such topic, or its <c>cleanup.policy</c> is <c>compact</c> alone.
        /// </exception>
        public async Task EmptyTopicAsync(string topic, CancellationToken cancellation = default)
        {
            var described = await admin.DescribeTopicAsync(topic, cancellation: cancellation).ConfigureAwait(false);
            var all = described.Partitions.ToDictionary(
                partition => new TopicPartition(topic, partition.Partition), _ => (long?)null);
            (await admin.DeleteRecordsAsync(all, cancellation).ConfigureAwait(false)).ThrowIfFailed();
        }
    }
}
