using Milena.Protocol;

namespace Milena.Coordinators.Groups.Assigned;

/// <summary>
/// Replays the records of one kind of group. After compaction they may come in any order, and the first one creates the
/// group.
/// </summary>
internal abstract class GroupReplay<TGroup>(GroupTable groups, Func<string, TGroup> create)
    where TGroup : Group
{
    private readonly Dictionary<short, Func<ReadOnlyMemory<byte>, byte[]?, bool>> _handlers = [];

    public IReadOnlyCollection<short> KeyTypes => _handlers.Keys;

    /// <returns>False if the record cannot be read.</returns>
    public bool Apply(short keyType, ReadOnlyMemory<byte> key, byte[]? value) => _handlers[keyType](key, value);

    /// <summary>Registers how the records of one type change a group.</summary>
    /// <param name="apply">
    /// Gets a null value for a tombstone. It is not called for a tombstone of a group that is gone.
    /// </param>
    protected void On<TKey, TValue>(Action<TGroup, TKey, TValue?> apply)
        where TKey : class, IMessage<TKey>, IGroupRecordKey, new()
        where TValue : class, IMessage<TValue> =>
        _handlers.Add(new TKey().KeyType, (keyBytes, valueBytes) =>
        {
            if (!TKey.TryRead(keyBytes, version: 0, out var key))
            {
                return false;
            }

            TValue? value = null;
            if (valueBytes is not null && !RecordPrefix.TryReadValue(valueBytes, out value))
            {
                return false;
            }

            if (!groups.TryGet(key.GroupId, out TGroup? group))
            {
                if (value is null)
                {
                    return true;
                }

                group = create(key.GroupId);
                groups.Set(group);
            }

            apply(group, key, value);
            return true;
        });

    /// <summary>Registers a type of record that changes nothing.</summary>
    protected void Ignore<TKey>()
        where TKey : class, IMessage<TKey>, IRecordKey, new() =>
        _handlers.Add(new TKey().KeyType, (keyBytes, _) => TKey.TryRead(keyBytes, version: 0, out var _));

    protected void Forget(TGroup group) => groups.RemoveKeepingOffsets<TGroup>(group.Id);
}
