namespace Milena.Connect.Runtime;

/// <summary>The key of a record, with the partition that holds it.</summary>
internal readonly record struct PlacedKey(byte[] Key, int Partition);

/// <summary>The keys whose last record in some partition has a value. No I/O.</summary>
/// <remarks>After partitions were added, a key may be in several, and then needs a tombstone in each.</remarks>
internal sealed class LiveKeys
{
    /// <summary>An estimate of the memory that a key takes beside its bytes.</summary>
    private const int EntryBytes = 112;

    private readonly Dictionary<byte[], int[]> _partitionsByKey = new(new KeyComparer());

    /// <summary>An estimate of the memory that the keys take.</summary>
    public long Bytes { get; private set; }

    public static int HashKey(byte[] key)
    {
        var hash = default(HashCode);
        hash.AddBytes(key);
        return hash.ToHashCode();
    }

    public void Add(byte[] key, int partition)
    {
        if (!_partitionsByKey.TryGetValue(key, out var partitions))
        {
            _partitionsByKey[key] = [partition];
            Bytes += EntryBytes + key.Length;
        }
        else if (!partitions.Contains(partition))
        {
            _partitionsByKey[key] = [.. partitions, partition];
        }
    }

    public void Remove(byte[] key, int partition)
    {
        if (!_partitionsByKey.TryGetValue(key, out var partitions))
        {
            return;
        }

        var others = Array.FindAll(partitions, other => other != partition);
        if (others.Length == 0)
        {
            RemoveFromAllPartitions(key);
        }
        else
        {
            _partitionsByKey[key] = others;
        }
    }

    public void RemoveFromAllPartitions(byte[] key)
    {
        if (_partitionsByKey.Remove(key))
        {
            Bytes -= EntryBytes + key.Length;
        }
    }

    public List<PlacedKey> ToList() =>
    [
        .. _partitionsByKey.SelectMany(entry => entry.Value, (entry, partition) => new PlacedKey(entry.Key, partition)),
    ];

    private sealed class KeyComparer : IEqualityComparer<byte[]>
    {
        public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

        public int GetHashCode(byte[] obj) => HashKey(obj);
    }
}
