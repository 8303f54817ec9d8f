using System.Buffers;
using System.Buffers.Binary;

namespace Milena.Streams;

/// <summary>Defines the grouping key of a row, and when its group closes.</summary>
/// <param name="Write">Writes the key of a row.</param>
/// <param name="ClosesAtMs">
/// The watermark above which a row's group gets no more changes; null if groups never close.
/// </param>
internal sealed record GroupKey<T>(Action<T, ArrayBufferWriter<byte>> Write, Func<T, long>? ClosesAtMs);

/// <summary>
/// A step with state for each group of rows. Groups are cached from their first change until the next flush.
/// </summary>
/// <remarks>
/// All store keys of a group share a prefix: the group's closing time in seconds (if groups close), followed by the
/// grouping key. The state of all closed groups is therefore one key range. Closing a group deletes its state, but
/// changes none of its results.
/// </remarks>
internal abstract class GroupedStep<T, TGroup, TResult>(RowOutput<TResult> output, string store, GroupKey<T> key)
    : RelationStep<T, TResult>(output)
    where TGroup : class
{
    private const int GroupOverheadBytes = 256;
    private const int MsPerSecond = 1000;

    /// <summary>Bounds the search for closing times. Reading a whole store could outlast a transaction.</summary>
    private const int MaxScannedKeys = 100_000;

    /// <summary>By grouping key, so that a group's prefix is built only when the group is loaded.</summary>
    private readonly Dictionary<byte[], TGroup>.AlternateLookup<ReadOnlySpan<byte>> _groups =
        new Dictionary<byte[], TGroup>(ByteKeys.Instance).GetAlternateLookup<ReadOnlySpan<byte>>();

    private readonly ArrayBufferWriter<byte> _keyBuffer = new();
    private readonly ArrayBufferWriter<byte> _prefixBuffer = new();

    /// <summary>The distinct closing times of the stored groups, in seconds.</summary>
    private readonly SortedSet<long> _closingSeconds = [];

    /// <summary>Later times may be missing from <see cref="_closingSeconds"/>; null if none is.</summary>
    private long? _lastScannedSecond;
    private bool _isBeyondPartitionCount;

    public sealed override bool HoldsChanges => true;

    protected RelationStore Store { get; private set; } = null!;

    /// <summary>The limit of <see cref="RelationStore.CachedBytes"/>.</summary>
    protected virtual int MaxCachedBytes => 4 << 20;

    protected long WatermarkMs { get; private set; } = long.MinValue;

    public sealed override void Open(TaskContext context)
    {
        Store = RelationStore.Open(context, store);
        _isBeyondPartitionCount = context.Id.Partition >= Output.Partitions;
        if (key.ClosesAtMs is not null)
        {
            ScanClosingSeconds(firstKey: null);
        }
    }

    public sealed override void Change(T row, long count)
    {
        _keyBuffer.ResetWrittenCount();
        key.Write(row, _keyBuffer);
        if (!_groups.TryGetValue(_keyBuffer.WrittenSpan, out var group))
        {
            group = LoadIntoCache(_keyBuffer.WrittenSpan, row);
        }

        Apply(group, row, count);
        if (Store.CachedBytes > MaxCachedBytes)
        {
            Flush();
        }
    }

    public sealed override void Advance(long watermarkMs)
    {
        WatermarkMs = watermarkMs;
        Flush();
        RemoveClosedGroups(watermarkMs);
        Output.Advance(watermarkMs);
    }

    public sealed override bool Flush()
    {
        if (_groups.Dictionary.Count == 0)
        {
            return false;
        }

        foreach (var group in _groups.Dictionary.Values)
        {
            Save(group);
        }

        _groups.Dictionary.Clear();
        Store.CachedBytes = 0;
        return true;
    }

    /// <param name="first">The row whose change causes the group to be loaded.</param>
    protected abstract TGroup Load(byte[] prefix, T first);

    protected abstract void Apply(TGroup group, T row, long count);

    /// <summary>Emits what has changed in the group's results, and stores it.</summary>
    protected abstract void Save(TGroup group);

    /// <summary>Makes the big-endian bytes of signed numbers sort like the numbers. It is its own inverse.</summary>
    private static long FlipSignBit(long number) => number ^ long.MinValue;

    private static byte[] CreateKeyPrefix(long closingSecond)
    {
        var prefix = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(prefix, FlipSignBit(closingSecond));
        return prefix;
    }

    private void RemoveClosedGroups(long watermarkMs)
    {
        var firstOpenSecond = watermarkMs / MsPerSecond;
        if (watermarkMs < 0)
        {
            // Division rounds negative times up.
            firstOpenSecond--;
        }

        if (_closingSeconds.Count == 0 || _closingSeconds.Min >= firstOpenSecond)
        {
            return;
        }

        Store.RemoveRange(CreateKeyPrefix(_closingSeconds.Min), CreateKeyPrefix(firstOpenSecond));
        _closingSeconds.RemoveWhere(second => second < firstOpenSecond);
        if (_lastScannedSecond < firstOpenSecond)
        {
            ScanClosingSeconds(CreateKeyPrefix(firstOpenSecond));
        }
    }

    private void ScanClosingSeconds(byte[]? firstKey)
    {
        _lastScannedSecond = null;
        foreach (var (index, storedKey) in Store.ScanKeysUpTo(last: null, firstKey).Index())
        {
            var second = FlipSignBit(BinaryPrimitives.ReadInt64BigEndian(storedKey));
            _closingSeconds.Add(second);
            if (index == MaxScannedKeys)
            {
                _lastScannedSecond = second;
                return;
            }
        }
    }

    private TGroup LoadIntoCache(ReadOnlySpan<byte> groupKey, T first)
    {
        if (_isBeyondPartitionCount)
        {
            throw RelationStore.CreatePartitionCountError(Output.Partitions);
        }

        long? closingSecond = key.ClosesAtMs is null ? null : key.ClosesAtMs(first) / MsPerSecond;
        if (closingSecond is { } second)
        {
            _closingSeconds.Add(second);
        }

        Store.CachedBytes += GroupOverheadBytes + groupKey.Length;
        var group = Load(BuildGroupPrefix(groupKey, closingSecond), first);
        _groups.Dictionary.Add(groupKey.ToArray(), group);
        return group;
    }

    private byte[] BuildGroupPrefix(ReadOnlySpan<byte> groupKey, long? closingSecond)
    {
        _prefixBuffer.ResetWrittenCount();
        if (closingSecond is { } second)
        {
            BinaryPrimitives.WriteInt64BigEndian(_prefixBuffer.GetSpan(sizeof(long)), FlipSignBit(second));
            _prefixBuffer.Advance(sizeof(long));
        }

        RelationStore.WriteKeyPart(_prefixBuffer, groupKey);
        return _prefixBuffer.WrittenSpan.ToArray();
    }
}
