namespace Milena.Storage;

/// <summary>
/// Where recent reads of a segment have ended. Most reads continue there, and then need no index lookup. Thread-safe.
/// </summary>
/// <remarks>
/// A truncation replaces the segment's instance. A read gets the instance before it starts, so that it never adds a
/// truncated position to the new instance.
/// </remarks>
internal sealed class ReadPositions(long baseOffset)
{
    private const int SlotBits = 5;
    private const int PositionBits = 32;
    private const ulong GoldenRatioMultiplier = 0x9E37_79B9_7F4A_7C15;

    /// <summary>
    /// Each slot has a relative offset in its high 32 bits, and a position in its low 32 bits. An empty slot maps the
    /// base offset to position 0, which is correct too.
    /// </summary>
    private long[]? _slots;

    /// <param name="offset">The offset after an intact batch.</param>
    /// <param name="position">The position after that batch.</param>
    public void Add(long offset, int position)
    {
        _slots ??= new long[1 << SlotBits];
        var slot = ((offset - baseOffset) << PositionBits) | (uint)position;
        Volatile.Write(ref _slots[GetSlotIndex(offset)], slot);
    }

    public int? Find(long offset)
    {
        if (_slots is not { } slots)
        {
            return null;
        }

        var slot = Volatile.Read(ref slots[GetSlotIndex(offset)]);
        var relativeOffset = slot >>> PositionBits;
        var position = (int)slot;
        return relativeOffset == offset - baseOffset ? position : null;
    }

    // A multiplicative hash, because batches of equal size end at multiples of that size.
    private static int GetSlotIndex(long offset) => (int)(((ulong)offset * GoldenRatioMultiplier) >> (64 - SlotBits));
}
