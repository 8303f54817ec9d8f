using System.Buffers;
using System.Buffers.Binary;
using System.Numerics;

namespace Milena.Connect.Runtime;

/// <summary>
/// A <c>HashMap&lt;byte[], byte[]&gt;</c> in Java's object serialization, in which Kafka's standalone worker keeps its
/// offsets.
/// </summary>
/// <remarks>
/// All numbers are big-endian:
/// <code>
/// MapClass    the stream header and the description of HashMap
/// f32         load factor
/// i32         threshold
/// SizeBlock   the header of a block with the next two numbers
/// i32         number of buckets
/// i32         number of entries
/// arrays      the key and the value of each entry
/// u8          End
/// </code>
/// An array is null, a reference to an earlier array, or a new array with its class, its length as i32 and its bytes.
/// Every class description and object gets the next handle, by which later parts refer to it. No other class is read.
/// </remarks>
internal static class JavaMap
{
    private const byte Null = 0x70;
    private const byte Reference = 0x71;
    private const byte NewArray = 0x75;
    private const byte End = 0x78;

    /// <summary>
    /// The handle of the class <c>byte[]</c>. Handles start at 0x7E0000: the map's class and the map take the first
    /// two, and the arrays follow this one.
    /// </summary>
    private const int ArrayClassHandle = 0x7E0002;

    private const int MinBuckets = 16;
    private const float LoadFactor = 0.75f;

    private static readonly byte[] MapClass =
    [
        0xAC, 0xED, 0, 5, // stream magic and version
        0x73, 0x72, 0, 17, .. "java.util.HashMap"u8, // a new object of a new class
        0x05, 0x07, 0xDA, 0xC1, 0xC3, 0x16, 0x60, 0xD1, // serialVersionUID
        3, 0, 2, // serializable with writeObject; two fields
        (byte)'F', 0, 10, .. "loadFactor"u8,
        (byte)'I', 0, 9, .. "threshold"u8,
        End, Null, // no annotations, no superclass
    ];

    private static readonly byte[] ArrayClass =
    [
        0x72, 0, 2, .. "[B"u8, // a new class, byte[]
        0xAC, 0xF3, 0x17, 0xF8, 0x06, 0x08, 0x54, 0xE0, // serialVersionUID
        2, 0, 0, // serializable; no fields
        End, Null, // no annotations, no superclass
    ];

    private static ReadOnlySpan<byte> SizeBlock => [0x77, 8];

    /// <exception cref="FormatException">The bytes are not such a map, or are cut off.</exception>
    public static List<(byte[]? Key, byte[]? Value)> Read(ReadOnlySpan<byte> bytes)
    {
        ExpectBytes(ref bytes, MapClass);
        ReadBytes(ref bytes, sizeof(float) + sizeof(int)); // load factor and threshold
        ExpectBytes(ref bytes, SizeBlock);
        ReadInt32(ref bytes); // number of buckets
        var entryCount = ReadInt32(ref bytes);
        var entries = new List<(byte[]?, byte[]?)>();
        var arrays = new List<byte[]>();
        for (var i = 0; i < entryCount; i++)
        {
            var key = ReadArray(ref bytes, arrays);
            var value = ReadArray(ref bytes, arrays);
            entries.Add((key, value));
        }

        ExpectBytes(ref bytes, [End]);
        return entries;
    }

    public static ReadOnlyMemory<byte> Write(IReadOnlyCollection<(byte[] Key, byte[] Value)> entries)
    {
        var output = new ArrayBufferWriter<byte>();
        var buckets = (int)BitOperations.RoundUpToPowerOf2((uint)Math.Max(MinBuckets, entries.Count / LoadFactor));
        output.Write(MapClass);
        WriteInt(BitConverter.SingleToInt32Bits(LoadFactor));
        WriteInt((int)(buckets * LoadFactor));
        output.Write(SizeBlock);
        WriteInt(buckets);
        WriteInt(entries.Count);
        var isFirst = true;
        foreach (var array in entries.SelectMany(entry => new[] { entry.Key, entry.Value }))
        {
            output.Write([NewArray]);
            if (isFirst)
            {
                output.Write(ArrayClass);
                isFirst = false;
            }
            else
            {
                output.Write([Reference]);
                WriteInt(ArrayClassHandle);
            }

            WriteInt(array.Length);
            output.Write(array);
        }

        output.Write([End]);
        return output.WrittenMemory;

        void WriteInt(int number)
        {
            BinaryPrimitives.WriteInt32BigEndian(output.GetSpan(sizeof(int)), number);
            output.Advance(sizeof(int));
        }
    }

    /// <param name="arrays">The arrays read so far, in the order of their handles.</param>
    private static byte[]? ReadArray(ref ReadOnlySpan<byte> bytes, List<byte[]> arrays)
    {
        switch (ReadBytes(ref bytes, 1)[0])
        {
            case Null:
                return null;
            case Reference:
                var index = ReadInt32(ref bytes) - ArrayClassHandle - 1;
                return arrays.ElementAtOrDefault(index) ?? throw CreateFormatError();
            case NewArray when arrays.Count == 0:
                ExpectBytes(ref bytes, ArrayClass);
                break;
            case NewArray:
                ExpectBytes(ref bytes, [Reference]);
                var classHandle = ReadInt32(ref bytes);
                if (classHandle != ArrayClassHandle)
                {
                    throw CreateFormatError();
                }

                break;
            default:
                throw CreateFormatError();
        }

        var length = ReadInt32(ref bytes);
        arrays.Add(ReadBytes(ref bytes, length).ToArray());
        return arrays[^1];
    }

    private static int ReadInt32(ref ReadOnlySpan<byte> bytes) =>
        BinaryPrimitives.ReadInt32BigEndian(ReadBytes(ref bytes, sizeof(int)));

    private static void ExpectBytes(ref ReadOnlySpan<byte> bytes, scoped ReadOnlySpan<byte> expected)
    {
        if (!bytes.StartsWith(expected))
        {
            throw CreateFormatError();
        }

        bytes = bytes[expected.Length..];
    }

    private static ReadOnlySpan<byte> ReadBytes(scoped ref ReadOnlySpan<byte> bytes, int count)
    {
        if ((uint)count > bytes.Length)
        {
            throw CreateFormatError();
        }

        var taken = bytes[..count];
        bytes = bytes[count..];
        return taken;
    }

    private static FormatException CreateFormatError() => new("It is damaged, or is not a file of offsets.");
}
