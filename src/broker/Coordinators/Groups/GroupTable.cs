using System.Diagnostics.CodeAnalysis;
using Milena.Coordinators.Groups.Classic;
using Milena.Coordinators.Groups.Offsets;

namespace Milena.Coordinators.Groups;

/// <summary>The groups of one partition of the offsets topic, of all kinds, by id.</summary>
internal sealed class GroupTable
{
    private readonly Dictionary<string, Group> _groups = new(StringComparer.Ordinal);

    /// <summary>The offsets that were committed in transactions that are still open.</summary>
    public TransactionalOffsets PendingOffsets { get; } = new();

    public IReadOnlyCollection<Group> All => _groups.Values;

    public bool TryGet(string groupId, [NotNullWhen(true)] out Group? group) => _groups.TryGetValue(groupId, out group);

    /// <returns>False if the group does not exist or is of another kind.</returns>
    public bool TryGet<TGroup>(string groupId, [NotNullWhen(true)] out TGroup? group)
        where TGroup : Group
    {
        group = _groups.GetValueOrDefault(groupId) as TGroup;
        return group is not null;
    }

    /// <summary>Returns the error message for a group that does not exist or is not of the expected kind.</summary>
    public string GetNotFoundMessage(string groupId, string kind) =>
        _groups.ContainsKey(groupId) ? $"Group {groupId} is not a {kind} group." : $"Group {groupId} not found.";

    /// <summary>
    /// Adds a group. If another group has the same id, the new group replaces it and takes over its offsets.
    /// </summary>
    public void Set(Group group)
    {
        if (_groups.TryGetValue(group.Id, out var former) && !ReferenceEquals(former, group))
        {
            group.TakeOffsets(former);
        }

        _groups[group.Id] = group;
    }

    /// <summary>Returns the group to store an offset in. An unknown group is created as a classic group.</summary>
    public Group GetOrCreateForOffsets(string groupId)
    {
        if (!_groups.TryGetValue(groupId, out var group))
        {
            group = new ClassicGroup(groupId);
            _groups.Add(groupId, group);
        }

        return group;
    }

    /// <summary>
    /// Removes a group of the given kind. Its remaining offsets are kept for the group of another kind that replaces
    /// it.
    /// </summary>
    public void RemoveKeepingOffsets<TGroup>(string groupId)
        where TGroup : Group
    {
        if (!TryGet(groupId, out TGroup? former))
        {
            return;
        }

        _groups.Remove(groupId);
        if (!former.Offsets.IsEmpty)
        {
            GetOrCreateForOffsets(groupId).TakeOffsets(former);
        }
    }

    public void Remove(string groupId) => _groups.Remove(groupId);
}
