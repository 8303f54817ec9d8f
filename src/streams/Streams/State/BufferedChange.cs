using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// A buffered change of a table, with the metadata of its source record. Uses the format of Kafka Streams 2.4 and
/// later.
/// </summary>
/// <remarks>
/// Numbers are big-endian. A string or byte array is preceded by its length as an int32, -1 for null.
/// <code>
/// int64   timestamp of the record
/// int64   its offset
/// string  its topic
/// int32   its partition
/// int32   number of headers, followed by each name (string) and value (bytes)
/// bytes   prior value: before the first buffered change
/// bytes   old value: before the last change; length -2 if it equals the prior value
/// bytes   new value
/// int64   time that decides when the entry leaves the buffer
/// </code>
/// </remarks>
/// <param name="Source">The source record's partition and offset; null for output of a scheduled action.</param>
/// <param name="Prior">The table's value before the first buffered change.</param>
internal sealed record BufferedChange(
    (TopicPartition Partition, long Offset)? Source,
    long TimestampMs,
    IReadOnlyList<KeyValuePair<string, byte[]?>> Headers,
    byte[]? Prior,
    byte[]? Old,
    byte[]? New)
{
    /// <summary>The changelog header that identifies this format: version 3.</summary>
    public static IReadOnlyList<KeyValuePair<string, byte[]?>> Version { get; } =
        [KeyValuePair.Create("v", (byte[]?)[3])];

    private const int NullLength = -1;
    private const int SameAsPrior = -2;

    /// <summary>The entry's size for <see cref="BufferConfig.MaxBytes"/>, computed as in Kafka Streams.</summary>
    public int EstimateSize(int keyBytes)
    {
        const int TimestampOffsetAndPartitionBytes = (2 * sizeof(long)) + sizeof(int);
        const int BufferTimeBytes = sizeof(long);
        var headerBytes = Headers.Sum(header => header.Key.Length + (header.Value?.Length ?? 0));
        var topicBytes = Source?.Partition.Topic.Length ?? 0;
        var oldBytes = HasDistinctOldValue ? Old!.Length : 0;
        var valueBytes = (Prior?.Length ?? 0) + oldBytes + (New?.Length ?? 0);
        return BufferTimeBytes + keyBytes + TimestampOffsetAndPartitionBytes + topicBytes + headerBytes + valueBytes;
    }

    private bool HasDistinctOldValue => Old is not null && !IsPriorValue(Old);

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
        if (Old is null || HasDistinctOldValue)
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
        for (var remaining = ReadInt(ref bytes); remaining > 0; remaining--)
        {
            headers.Add(KeyValuePair.Create(ReadText(ref bytes), ReadBytes(ref bytes)));
        }

        var prior = ReadBytes(ref bytes);
        var oldLength = ReadInt(ref bytes);
        var old = oldLength == SameAsPrior ? prior : ReadBytes(ref bytes, oldLength);
        var @new = ReadBytes(ref bytes);
        leavesAtMs = ReadLong(ref bytes);
        (TopicPartition, long)? source = topic.Length == 0 ? null : (new TopicPartition(topic, partition), offset);
        return new BufferedChange(source, timestamp, headers, prior, old, @new);
    }

    private bool IsPriorValue(byte[] value) => Prior is not null && Prior.AsSpan().SequenceEqual(value);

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
        WriteNumber(writer, bytes?.Length ?? NullLength);
        writer.Write(bytes);
    }

    private static long ReadLong(ref ReadOnlySpan<byte> bytes) =>
        BinaryPrimitives.ReadInt64BigEndian(ConsumeBytes(ref bytes, sizeof(long)));

    private static int ReadInt(ref ReadOnlySpan<byte> bytes) =>
        BinaryPrimitives.ReadInt32BigEndian(ConsumeBytes(ref bytes, sizeof(int)));

    private static string ReadText(ref ReadOnlySpan<byte> bytes) =>
        Encoding.UTF8.GetString(ConsumeBytes(ref bytes, ReadInt(ref bytes)));

    private static byte[]? ReadBytes(ref ReadOnlySpan<byte> bytes) => ReadBytes(ref bytes, ReadInt(ref bytes));

    private static byte[]? ReadBytes(ref ReadOnlySpan<byte> bytes, int length) =>
        length == NullLength ? null : ConsumeBytes(ref bytes, length).ToArray();

    private static ReadOnlySpan<byte> ConsumeBytes(ref ReadOnlySpan<byte> bytes, int length)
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
