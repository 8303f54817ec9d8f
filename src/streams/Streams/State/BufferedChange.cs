using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// A change of a table that waits in a buffer, with the record that it comes from, in the format that Kafka Streams has for it since 2.4.
/// </summary>
/// <remarks>
/// Numbers are big-endian, and each string or value has its length in front, -1 for none: the time and the offset of the record (64 bits), its topic,
/// its partition (32 bits), the number of its headers and their names and values; the value before the first change that waits, the one before the
/// last (length -2 where it is the same), the new one; the time by which the entry leaves.
/// </remarks>
/// <param name="Source">Null for what a scheduled action has written.</param>
/// <param name="Prior">What the table held when the first change came.</param>
internal sealed record BufferedChange(
    (TopicPartition Partition, long Offset)? Source, long TimestampMs, IReadOnlyList<KeyValuePair<string, byte[]?>> Headers, byte[]? Prior,
    byte[]? Old, byte[]? New)
{
    /// <summary>The header that names this format in the changelog.</summary>
    public static IReadOnlyList<KeyValuePair<string, byte[]?>> Version { get; } = [KeyValuePair.Create("v", (byte[]?)[3])];

    private const int None = -1;
    private const int SameAsPrior = -2;

    /// <summary>What an entry counts for in <see cref="BufferConfig.MaxBytes"/>, as Kafka Streams reckons it.</summary>
    public int SizeWith(int keyBytes)
    {
        var headers = Headers.Sum(header => header.Key.Length + (header.Value?.Length ?? 0));
        var record = (2 * sizeof(long)) + sizeof(int) + (Source?.Partition.Topic.Length ?? 0) + headers;
        return sizeof(long) + keyBytes + record + (Prior?.Length ?? 0) + (HasOldOfItsOwn ? Old!.Length : 0) + (New?.Length ?? 0);
    }

    private bool HasOldOfItsOwn => Old is not null && (Prior is null || !Prior.AsSpan().SequenceEqual(Old));

    public byte[] Write(long leavesAtMs)
    {
        var writer = new ArrayBufferWriter<byte>(128);
        WriteNumber(writer, TimestampMs);
        WriteNumber(writer, Source?.Offset ?? -1);
        WriteBytes(writer, Encoding.UTF8.GetBytes(Source?.Partition.Topic ?? ""));
        WriteNumber(writer, Source?.Partition.Partition ?? -1);
        WriteNumber(writer, Headers.Count);
        foreach (var (name, value) in Headers)
        {
            WriteBytes(writer, Encoding.UTF8.GetBytes(name));
            WriteBytes(writer, value);
        }

        WriteBytes(writer, Prior);
        if (Old is null || HasOldOfItsOwn)
        {
            WriteBytes(writer, Old);
        }
        else
        {
            WriteNumber(writer, SameAsPrior);
        }

        WriteBytes(writer, New);
        WriteNumber(writer, leavesAtMs);
        return writer.WrittenSpan.ToArray();
    }

    /// <exception cref="FormatException">The bytes have another format.</exception>
    public static BufferedChange Read(ReadOnlySpan<byte> bytes, out long leavesAtMs)
    {
        var timestamp = ReadLong(ref bytes);
        var offset = ReadLong(ref bytes);
        var topic = ReadText(ref bytes);
        var partition = ReadInt(ref bytes);
        var headers = new List<KeyValuePair<string, byte[]?>>();
        for (var left = ReadInt(ref bytes); left > 0; left--)
        {
            headers.Add(KeyValuePair.Create(ReadText(ref bytes), ReadBytes(ref bytes)));
        }

        var prior = ReadBytes(ref bytes);
        var oldLength = ReadInt(ref bytes);
        var old = oldLength == SameAsPrior ? prior : ReadBytes(ref bytes, oldLength);
        var @new = ReadBytes(ref bytes);
        leavesAtMs = ReadLong(ref bytes);
        return new BufferedChange(topic.Length == 0 ? null : (new TopicPartition(topic, partition), offset), timestamp, headers, prior, old, @new);
    }

    private static void WriteNumber(ArrayBufferWriter<byte> writer, long value)
    {
        BinaryPrimitives.WriteInt64BigEndian(writer.GetSpan(sizeof(long)), value);
        writer.Advance(sizeof(long));
    }

    private static void WriteNumber(ArrayBufferWriter<byte> writer, int value)
    {
        BinaryPrimitives.WriteInt32BigEndian(writer.GetSpan(sizeof(int)), value);
        writer.Advance(sizeof(int));
    }

    private static void WriteBytes(ArrayBufferWriter<byte> writer, byte[]? bytes)
    {
        WriteNumber(writer, bytes?.Length ?? None);
        writer.Write(bytes);
    }

    private static long ReadLong(ref ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadInt64BigEndian(Take(ref bytes, sizeof(long)));

    private static int ReadInt(ref ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadInt32BigEndian(Take(ref bytes, sizeof(int)));

    private static string ReadText(ref ReadOnlySpan<byte> bytes) => Encoding.UTF8.GetString(Take(ref bytes, ReadInt(ref bytes)));

    private static byte[]? ReadBytes(ref ReadOnlySpan<byte> bytes) => ReadBytes(ref bytes, ReadInt(ref bytes));

    private static byte[]? ReadBytes(ref ReadOnlySpan<byte> bytes, int length) => length == None ? null : Take(ref bytes, length).ToArray();

    private static ReadOnlySpan<byte> Take(ref ReadOnlySpan<byte> bytes, int length)
    {
        if (length < 0 || length > bytes.Length)
        {
            throw new FormatException(
                $"An entry of a suppressed table says that {length} bytes follow, and {bytes.Length} do. "
                    + "Kafka Streams has written this format since 2.4.");
        }

        var taken = bytes[..length];
        bytes = bytes[length..];
        return taken;
    }
}
