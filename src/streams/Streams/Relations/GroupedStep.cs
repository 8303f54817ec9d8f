using System.Buffers;
using System.Buffers.Binary;

namespace Milena.Streams;

/// <summary>How one task tells the groups of rows apart.</summary>
/// <param name="Write">Writes the key of a row.</param>
/// <param name="ClosesAtMs">The watermark above which a row's group gets no more changes; null if groups never close.</param>
internal sealed record GroupKey<T>(Action<T, ArrayBufferWriter<byte>> Write, Func<T, long>? ClosesAtMs);

/// <summary>A step with state for each group of rows. Groups are cached from their first change until the next flush.</summary>
/// <remarks>
/// All keys of a group's state begin with its prefix: the second in which it closes, if it does, and its key. So the state of closed groups is
/// one range of the store. Closing a group changes none of its results.
/// </remarks>
internal abstract class GroupedStep<T, TGroup, TResult>(RowOutput<TResult> output, string store, GroupKey<T> key)
    : RelationStep<T, TResult>(output)
    where TGroup : class
{
    private const int MaxCachedBytes = 4 << 20;
    private const int GroupBytes = 256;
    private const int MsPerSecond = 1000;

    private readonly Dictionary<byte[], TGroup>.AlternateLookup<ReadOnlySpan<byte>> _groups =
        new Dictionary<byte[], TGroup>(ByteKeys.Instance).GetAlternateLookup<ReadOnlySpan<byte>>();

    private readonly ArrayBufferWriter<byte> _key = new();
    private readonly ArrayBufferWriter<byte> _prefix = new();

    /// <summary>The seconds in which the groups of the store close.</summary>
    private readonly SortedSet<long> _closings = [];
    private bool _isSurplus;

    public sealed override bool HoldsChanges => true;

    protected RelationStore Store { get; private set; } = null!;

    protected long WatermarkMs { get; private set; } = long.MinValue;

    public sealed override void Open(TaskContext context)
    {
        (Store, _isSurplus) = (RelationStore.Open(context, store), context.Id.Partition >= Output.Partitions);
        if (key.ClosesAtMs is not null)
        {
            _closings.UnionWith(Store.KeysUpTo(null).Select(stored => BinaryPrimitives.ReadInt64BigEndian(stored) ^ long.MinValue));
        }
    }

    public sealed override void Change(T row, long count)
    {
        var closing = key.ClosesAtMs?.Invoke(row) / MsPerSecond;
        var prefix = PrefixOf(row, closing);
        if (!_groups.TryGetValue(prefix, out var group))
        {
            group = Begin(prefix.ToArray(), row, closing);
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
        // One second less, because division rounds negative times up.
        var open = (watermarkMs / MsPerSecond) - (watermarkMs < 0 ? 1 : 0);
        if (_closings.Count > 0 && _closings.Min < open)
        {
            var firstOpen = new byte[sizeof(long)];
            BinaryPrimitives.WriteInt64BigEndian(firstOpen, open ^ long.MinValue);
            foreach (var closed in Store.KeysUpTo(firstOpen))
            {
                Store.Remove(closed);
            }

            _closings.RemoveWhere(closing => closing < open);
        }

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

    /// <param name="first">The row whose change needs the group.</param>
    protected abstract TGroup Load(byte[] prefix, T first);

    protected abstract void Apply(TGroup group, T row, long count);

    /// <summary>Emits what has changed in the group's results, and stores it.</summary>
    protected abstract void Save(TGroup group);

    private TGroup Begin(byte[] prefix, T first, long? closing)
    {
        if (_isSurplus)
        {
            throw RelationStore.MorePartitions(Output.Partitions);
        }

        if (closing is { } second)
        {
            _closings.Add(second);
        }

        Store.CachedBytes += GroupBytes;
        return _groups.Dictionary[prefix] = Load(prefix, first);
    }

    private ReadOnlySpan<byte> PrefixOf(T row, long? closing)
    {
        _key.ResetWrittenCount();
        key.Write(row, _key);
        _prefix.ResetWrittenCount();
        if (closing is { } second)
        {
            BinaryPrimitives.WriteInt64BigEndian(_prefix.GetSpan(sizeof(long)), second ^ long.MinValue);
            _prefix.Advance(sizeof(long));
        }

        RelationStore.WriteKeyPart(_prefix, _key.WrittenSpan);
        return _prefix.WrittenSpan;
    }
}
