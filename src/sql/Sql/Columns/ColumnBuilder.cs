using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text;

namespace Milena.Sql.Columns;

/// <summary>Collects the values of one column of a chunk. A row's value may be overwritten.</summary>
internal sealed class ColumnBuilder(Layout layout, int capacity)
{
    /// <summary>
    /// The maximum number of hash slots to probe for a string. After that, the string is added to the dictionary even
    /// if it is a duplicate. This bounds the cost of collisions.
    /// </summary>
    private const int MaxProbes = 4;

    private const ulong HashedTextTag = 0xFFUL << 56;
    private const ulong FibonacciMultiplier = 0x9E37_79B9_7F4A_7C15;

    private readonly List<object> _dictionary = [];

    /// <summary>
    /// An open-addressing hash table that maps UTF-8 strings to their dictionary indexes. An empty slot has the key 0.
    /// </summary>
    private readonly (ulong Key, int Code)[] _textSlots =
        new (ulong, int)[layout.Kind == ValueKind.Object ? BitOperations.RoundUpToPowerOf2((uint)capacity) : 0];

    /// <summary>The encoded value of each row. <see cref="Layout"/> defines the encoding.</summary>
    public long[] Codes { get; } = new long[capacity];

    /// <summary>The estimated heap size of the values in the dictionary.</summary>
    public long Bytes { get; private set; }

    /// <returns>False if the column's layout cannot represent the value.</returns>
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

    /// <param name="bytes">A buffer that starts with the UTF-8 text. More bytes may follow.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void SetText(int row, ReadOnlySpan<byte> bytes, int length)
    {
        var key = ComputeTextKey(bytes, length);

        // Fibonacci hashing: the top 24 bits of the product select the slot.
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

    /// <summary>Packs the first <paramref name="count"/> rows into a column, and resets the builder.</summary>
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
