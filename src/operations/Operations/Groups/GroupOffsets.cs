using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Groups;

/// <summary>Reads and deletes the offsets of groups of any type.</summary>
public static class GroupOffsets
{
    internal const string ShareGroupType = "share";

    extension(AdminClient admin)
    {
        /// <summary>
        /// The offset of the next record that each group reads; for share groups, of the first record that is not yet
        /// processed.
        /// </summary>
        /// <returns>Omits groups whose offsets this client may not see, or that are not available.</returns>
        public async Task<IReadOnlyDictionary<string, IReadOnlyDictionary<TopicPartition, CommittedOffset>>> OffsetsOfGroupsAsync(
            IEnumerable<string> groups, CancellationToken cancellation = default)
        {
            var committed =
                (await admin.ListGroupOffsetsAsync(groups, cancellation: cancellation).ConfigureAwait(false)).Values;
            var groupsWithoutOffsets = committed.Where(pair => pair.Value.Count == 0).Select(pair => pair.Key).ToList();
            if (groupsWithoutOffsets.Count == 0)
            {
                return committed;
            }

            // Groups without committed offsets may be share groups. This request fails for all other groups, and on
            // older clusters.
            var shareOffsets =
                (await admin.ListShareOffsetsAsync(groupsWithoutOffsets, cancellation).ConfigureAwait(false)).Values;
            return committed.ToDictionary(
                pair => pair.Key, pair => shareOffsets.GetValueOrDefault(pair.Key, pair.Value));
        }

        /// <summary>Deletes a group's offsets for a topic.</summary>
        /// <exception cref="ClientException">The group is consuming the topic, or does not exist.</exception>
        public async Task ForgetTopicAsync(
            GroupDescription group, string topic, CancellationToken cancellation = default)
        {
            if (group.Type == ShareGroupType)
            {
                (await admin.DeleteShareOffsetsAsync(group.Id, [topic], cancellation).ConfigureAwait(false))
                    .ThrowIfFailed();
                return;
            }

            var offsets = await admin.ListGroupOffsetsAsync(group.Id, cancellation).ConfigureAwait(false);
            var partitions = offsets.Keys.Where(partition => partition.Topic == topic);
            (await admin.DeleteGroupOffsetsAsync(group.Id, partitions, cancellation).ConfigureAwait(false))
                .ThrowIfFailed();
        }
    }
}
