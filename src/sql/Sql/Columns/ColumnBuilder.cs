using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text;

namespace Milena.Sql.Columns;

/// <summary>Collects the values of one column of a chunk. A row may be set again.</summary>
internal sealed class ColumnBuilder(Layout layout, int capacity)
{
    /// <summary>
    /// After so many probes, a text is added to the dictionary again. This bounds the cost of collisions.
    /// </summary>
    private const int MaxProbes = 4;

    private const ulong HashedTextTag = 0xFFUL << 56;
    private const ulong FibonacciMultiplier = 0x9E37_79B9_7F4A_7C15;

    private readonly List<object> _dictionary = [];

    /// <summary>Finds the texts of the dictionary by their UTF-8. The key of an empty slot is 0.</summary>
    private readonly (ulong Key, int Code)[] _textSlots =
        new (ulong, int)[layout.Kind == ValueKind.Object ? BitOperations.RoundUpToPowerOf2((uint)capacity) : 0];

    public long[] Codes { get; } = new long[capacity];

    /// <summary>What the values of the dictionary take on the heap.</summary>
    public long Bytes { get; private set; }

    /// <returns>False if the layout has no code for the value.</returns>
    public bool TrySet(int row, object? value)
    {
        if (value is null)
        {
            Codes[row] = Layout.Null;
            return true;
        }

        if (layout.Kind == ValueKind.Object)
        {
            Codes[row] = AddToDictionary(value);
            return true;
        }

        return layout.TryEncode(value, out Codes[row]);
    }

    /// <param name="bytes">Begins with the text in UTF-8. More bytes may follow.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void SetText(int row, ReadOnlySpan<byte> bytes, int length)
    {
        var key = ComputeTextKey(bytes, length);
        var firstSlot = (int)((key * FibonacciMultiplier) >> 40);
        for (var probe = 0; probe < MaxProbes; probe++)
        {
            ref var slot = ref _textSlots[(firstSlot + probe) & (_textSlots.Length - 1)];
            if (slot.Key == 0)
            {
                slot = (key, AddToDictionary(Encoding.UTF8.GetString(bytes[..length])));
            }
            else if (slot.Key != key)
            {
                continue;
            }
            else if (key >= HashedTextTag && !AreEqual(bytes[..length], (string)_dictionary[slot.Code]))
            {
                // Another text has the same hash.
                continue;
            }

            Codes[row] = slot.Code;
            return;
        }

        Codes[row] = AddToDictionary(Encoding.UTF8.GetString(bytes[..length]));
    }

    /// <summary>Packs the first rows, and resets the builder.</summary>
    public PackedColumn Take(int count)
    {
        var dictionary = layout.Kind == ValueKind.Object ? _dictionary.ToArray() : null;
        var column = new PackedColumn(new ColumnVector(layout, Codes, dictionary), count);
        _dictionary.Clear();
        Array.Clear(_textSlots);
        Bytes = 0;
        return column;
    }

    /// <remarks>
    /// <code>
    ///                      top byte     lower 7 bytes
    /// text up to 7 bytes   length + 1   the text itself (if 8 bytes can be read)
    /// any other text       0xFF         its hash
    /// </code>
    /// </remarks>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong ComputeTextKey(ReadOnlySpan<byte> bytes, int length)
    {
        if (length < sizeof(ulong) && bytes.Length >= sizeof(ulong))
        {
            var textMask = (1UL << (8 * length)) - 1;
            return (BinaryPrimitives.ReadUInt64LittleEndian(bytes) & textMask) | ((ulong)(length + 1) << 56);
        }

        return HashedTextTag | ComputeHash(bytes[..length]);
    }

    private static bool AreEqual(ReadOnlySpan<byte> utf8, string text) =>
        Ascii.Equals(utf8, text) || Encoding.UTF8.GetString(utf8) == text;

    private static uint ComputeHash(ReadOnlySpan<byte> bytes)
    {
        var hash = (uint)bytes.Length;
        if (bytes.Length < sizeof(ulong))
        {
            return hash;
        }

        for (var at = 0; at < bytes.Length - sizeof(ulong); at += sizeof(ulong))
        {
            hash = BitOperations.Crc32C(hash, BinaryPrimitives.ReadUInt64LittleEndian(bytes[at..]));
        }

        return BitOperations.Crc32C(hash, BinaryPrimitives.ReadUInt64LittleEndian(bytes[^sizeof(ulong)..]));
    }

    private int AddToDictionary(object value)
    {
        Bytes += Sizes.Of(value);
        _dictionary.Add(value);
        return _dictionary.Count - 1;
    }
}
