using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Milena.Streams;

/// <summary>A view of one entry in a <see cref="PackedEntries"/> table. Valid until the table changes.</summary>
/// <remarks>
/// <code>
/// position  type   field
/// 0         int32  length of the key; its bitwise complement once the entry is freed
/// 4         int32  length of the value; -1 for none
/// 8         int32  tag
/// 12        bytes  key, value, and padding up to the alignment
/// </code>
/// </remarks>
internal readonly struct PackedEntry(byte[] array, int start)
{
    /// <summary>The length of a missing value.</summary>
    public const int NoValue = -1;
    public const int Alignment = 8;

    private const int HeaderBytes = 3 * sizeof(int);

    public ReadOnlySpan<byte> Key => array.AsSpan(start + HeaderBytes, KeyLength);

    public ReadOnlyMemory<byte> KeyMemory => array.AsMemory(start + HeaderBytes, KeyLength);

    public bool HasValue => ValueLength != NoValue;

    public Span<byte> Value => array.AsSpan(start + HeaderBytes + KeyLength, Math.Max(0, ValueLength));

    public ReadOnlyMemory<byte> ValueMemory =>
        array.AsMemory(start + HeaderBytes + KeyLength, Math.Max(0, ValueLength));

    /// <summary>A number for the caller's own use. It starts at 0, and is kept when the value is replaced.</summary>
    public ref int Tag => ref Field(2);

    public bool IsFree => KeyLength < 0;

    /// <summary>The bytes that it takes in its array.</summary>
    public int Size => SizeOf(IsFree ? ~KeyLength : KeyLength, ValueLength);

    private ref int KeyLength => ref Field(0);

    private ref int ValueLength => ref Field(1);

    /// <summary>The size of an entry, rounded up to a multiple of the alignment.</summary>
    public static int SizeOf(int keyLength, int valueLength) =>
        checked(HeaderBytes + keyLength + Math.Max(0, valueLength) + Alignment - 1) & -Alignment;

    /// <summary>Writes the header and the key, but not the value.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Initialize(ReadOnlySpan<byte> key, int valueLength, int tag)
    {
        KeyLength = key.Length;
        ValueLength = valueLength;
        Tag = tag;
        key.CopyTo(array.AsSpan(start + HeaderBytes));
    }

    /// <returns>False if a value of this length needs an entry of another size.</returns>
    public bool TryResize(int valueLength)
    {
        if (SizeOf(KeyLength, valueLength) != Size)
        {
            return false;
        }

        ValueLength = valueLength;
        return true;
    }

    public void MarkFree() => KeyLength = ~KeyLength;

    public KeyValuePair<byte[], byte[]?> Copy() => new(Key.ToArray(), HasValue ? Value.ToArray() : null);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ref int Field(int index) =>
        ref MemoryMarshal.AsRef<int>(array.AsSpan(start + (index * sizeof(int)), sizeof(int)));
}
