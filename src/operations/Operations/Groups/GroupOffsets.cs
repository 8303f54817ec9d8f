using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Groups;

/// <summary>How far groups have come, whatever their type.</summary>
public static class GroupOffsets
{
    internal const string Share = "share";

    extension(AdminClient admin)
    {
        /// <summary>The next record that each group reads; for share groups the first that is not done with.</summary>
        /// <returns>Without the groups whose offsets this client may not see, or cannot be had.</returns>
        public async Task<IReadOnlyDictionary<string, IReadOnlyDictionary<TopicPartition, CommittedOffset>>> OffsetsOfGroupsAsync(IEnumerable<string> groups, CancellationToken cancellation = default)
        {
            var committed = (await admin.ListGroupOffsetsAsync(groups, cancellation: cancellation).ConfigureAwait(false)).Values;
            var without = committed.Where(one => one.Value.Count == 0).Select(one => one.Key).ToList();
            if (without.Count == 0)
            {
                return committed;
            }

            // Share groups commit nothing, and only they are known to this question. Older clusters do not know it at all.
            var shared = (await admin.ListShareOffsetsAsync(without, cancellation).ConfigureAwait(false)).Values;
            return committed.ToDictionary(one => one.Key, one => shared.GetValueOrDefault(one.Key, one.Value));
        }

        /// <summary>Has a group forget how far it has read a topic.</summary>
        /// <exception cref="ClientException">Its members read the topic, or the group does not exist.</exception>
        public async Task ForgetTopicAsync(GroupDescription group, string topic, CancellationToken cancellation = default)
        {
            if (group.Type == Share)
            {
                (await admin.DeleteShareOffsetsAsync(group.Id, [topic], cancellation).ConfigureAwait(false)).ThrowIfFailed();
                return;
            }

            var partitions = (await admin.ListGroupOffsetsAsync(group.Id, cancellation).ConfigureAwait(false)).Keys.Where(partition => partition.Topic == topic);
            (await admin.DeleteGroupOffsetsAsync(group.Id, partitions, cancellation).ConfigureAwait(false)).ThrowIfFailed();
        }
    }
}
