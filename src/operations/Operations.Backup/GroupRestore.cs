using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>
/// Restores the offsets of groups. Offsets that a group already has in this cluster, and groups with members, stay
/// unchanged.
/// </summary>
/// <param name="notes">Receives a sentence for each group that is not restored.</param>
internal sealed class GroupRestore(AdminClient admin, List<string> notes)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(string Id, bool IsShare), Dictionary<TopicPartition, CommittedOffset>> _groups = [];
    private readonly HashSet<string> _restored = [];

    public int RestoredCount => _restored.Count;

    /// <param name="offset">The offset of the next record to read in the restored partition.</param>
    public void Add(GroupPlace group, TopicPartition partition, long offset)
    {
        lock (_gate)
        {
            if (!_groups.TryGetValue((group.Id, group.IsShare), out var offsets))
            {
                offsets = [];
                _groups[(group.Id, group.IsShare)] = offsets;
            }

            offsets[partition] = new CommittedOffset(offset, group.Note);
        }
    }

    /// <summary>
    /// Warns about groups with active members. The cluster rejects offset changes for such groups, which the user would
    /// otherwise discover only at the end of the restore.
    /// </summary>
    public async Task WarnOfMembersAsync(IEnumerable<BackupTopic> topics, CancellationToken cancellation)
    {
        var savedGroups = topics.SelectMany(topic => topic.Partitions)
            .SelectMany(partition => partition.Places)
            .Select(group => group.Id)
            .ToHashSet();
        var activeGroups = (await admin.ListGroupsAsync(cancellation: cancellation).ConfigureAwait(false))
            .Where(group => savedGroups.Contains(group.Id) && group.State is not ("Empty" or "Dead"));
        notes.AddRange(
            activeGroups.Select(
                group => $"The group '{group.Id}' has members in this cluster: stop them before restoring, or it does not go on where it was."));
    }

    /// <summary>Commits the offsets that were added since the last call.</summary>
    public async Task CommitAsync(CancellationToken cancellation)
    {
        var consumerGroups = _groups.Keys.Where(group => !group.IsShare).Select(group => group.Id).ToList();
        var shareGroups = _groups.Keys.Where(group => group.IsShare).Select(group => group.Id).ToList();
        await CommitConsumerGroupsAsync(consumerGroups, cancellation).ConfigureAwait(false);
        await CommitShareGroupsAsync(shareGroups, cancellation).ConfigureAwait(false);
        _groups.Clear();
    }

    private async Task CommitConsumerGroupsAsync(List<string> groups, CancellationToken cancellation)
    {
        var existing = await admin.ListGroupOffsetsAsync(groups, cancellation: cancellation).ConfigureAwait(false);
        foreach (var group in groups)
        {
            if (existing.Errors.TryGetValue(group, out var error) && error.Code != ErrorCode.GroupIdNotFound)
            {
                // Skip the group: it may have offsets in this cluster, which must not be replaced.
                ReportFailure(group, error);
                continue;
            }

            await CommitGroupAsync(
                (group, IsShare: false),
                existing.Values.GetValueOrDefault(group),
                offsets => admin.AlterGroupOffsetsAsync(group, offsets, cancellation)).ConfigureAwait(false);
        }
    }

    private async Task CommitShareGroupsAsync(List<string> groups, CancellationToken cancellation)
    {
        var existing = await admin.ListShareOffsetsAsync(groups, cancellation).ConfigureAwait(false);
        foreach (var group in groups)
        {
            if (existing.Errors.TryGetValue(group, out var error) && error.Code != ErrorCode.GroupIdNotFound)
            {
                ReportFailure(group, error);
                continue;
            }

            await CommitGroupAsync(
                (group, IsShare: true),
                existing.Values.GetValueOrDefault(group),
                offsets => admin.AlterShareOffsetsAsync(
                    group, offsets.ToDictionary(pair => pair.Key, pair => pair.Value.Offset), cancellation))
                .ConfigureAwait(false);
        }
    }

    private async Task CommitGroupAsync(
        (string Id, bool IsShare) group,
        IReadOnlyDictionary<TopicPartition, CommittedOffset>? existingOffsets,
        Func<Dictionary<TopicPartition, CommittedOffset>, Task<Results<TopicPartition>>> alter)
    {
        // Keep the offsets that the group already has in this cluster. Replacing them would make it skip unread
        // records.
        var newOffsets = _groups[group].Where(pair => existingOffsets?.ContainsKey(pair.Key) is not true)
            .ToDictionary();
        if (newOffsets.Count == 0)
        {
            notes.Add($"The group '{group.Id}' keeps the offsets that it has in this cluster.");
            return;
        }

        var results = await alter(newOffsets).ConfigureAwait(false);
        if (results.Errors.Count > 0)
        {
            ReportFailure(group.Id, results.Errors.Values.First());
            return;
        }

        _restored.Add(group.Id);
    }

    /// <summary>A temporary error stops the restore while it can still be continued. Others are only noted.</summary>
    private void ReportFailure(string group, ClientException error)
    {
        if (error.IsRetriable)
        {
            throw new BackupException($"{error.Message} The restore is unfinished.", error);
        }

        notes.Add($"The group '{group}' does not go on where it was: {error.Message}");
    }
}
