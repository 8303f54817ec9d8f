using Milena.Client;

namespace Milena.Streams;

/// <summary>A store whose content can be replaced while tasks and queries read it.</summary>
internal interface IReplaceableStore
{
    void BeginReplacement();

    /// <summary>Removes the entries that were not written since <see cref="BeginReplacement"/>.</summary>
    void EndReplacement();
}

/// <summary>The store of a global table.</summary>
internal sealed class GlobalStore<TKey, TValue>(
    string name, ByteMap entries, ISerde<TKey> keys, ISerde<TValue> values, TaskContext context)
    : KeyValueStore<TKey, TValue>(name, entries, keys, values, context, changelog: null), IReplaceableStore
{
    private HashSet<byte[]>? _staleKeys;

    public void BeginReplacement() => _staleKeys = new HashSet<byte[]>(RawKeys, ByteKeys.Instance);

    public void EndReplacement()
    {
        foreach (var key in _staleKeys ?? [])
        {
            base.PutEntry(key, entry: null, timestampMs: 0);
        }

        _staleKeys = null;
    }

    private protected override PutResult PutEntry(ReadOnlySpan<byte> key, byte[]? entry, long timestampMs)
    {
        _staleKeys?.GetAlternateLookup<ReadOnlySpan<byte>>().Remove(key);
        return base.PutEntry(key, entry, timestampMs);
    }
}
