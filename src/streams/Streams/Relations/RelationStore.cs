using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using Milena.Client;

namespace Milena.Streams;

/// <summary>The state of one step of a relation: a map of bytes whose values may be larger than a record.</summary>
/// <remarks>
/// A value begins with the number of further chunks. Each of those has the value's key, followed by its number as four bytes. So no key may be
/// the beginning of another.
/// </remarks>
internal sealed class RelationStore : KeyValueStore<byte[], byte[]>
{
    private const int ChunkBytes = 256 << 10;

    /// <summary>Longer parts of a key are replaced by their SHA-256.</summary>
    private const int MaxKeyPartBytes = 128;

    private readonly ByteMap _entries;
    private readonly Changelog? _changelog;
    private readonly TaskContext _context;
    private readonly ArrayBufferWriter<byte> _key = new();

    private RelationStore(string name, ByteMap entries, TaskContext context, Changelog? changelog)
        : base(name, entries, Serdes.For<byte[]>(), Serdes.For<byte[]>(), context, changelog)
    {
        _entries = entries;
        _changelog = changelog;
        _context = context;
    }

    /// <summary>An estimate of the memory that the step's cached groups take. The step resets it.</summary>
    public long CachedBytes { get; set; }

    /// <summary>Space for one key and one value, which callers fill right before a call.</summary>
    public ArrayBufferWriter<byte> KeyBuffer { get; } = new();

    /// <inheritdoc cref="KeyBuffer"/>
    public ArrayBufferWriter<byte> ValueBuffer { get; } = new();

    public static StoreDefinition Define(string name, bool hasWatermark) => new StoreDefinition<RelationStore>(
        name, (store, context, changelog) => new RelationStore(store, context.Memory.CreateMap($"{store}-{context.Id}"), context, changelog))
    {
        HasWatermark = hasWatermark,
    };

    /// <inheritdoc cref="RequireExactlyOnce"/>
    public static RelationStore Open(TaskContext context, string name) => RequireExactlyOnce(context).Store<RelationStore>(name);

    /// <exception cref="StreamsException">Records may be processed twice.</exception>
    public static TaskContext RequireExactlyOnce(TaskContext context)
    {
        if (context.IsAtLeastOnce)
        {
            throw new StreamsException(
                $"A relation with state needs {nameof(StreamsOptions)}.{nameof(StreamsOptions.ExactlyOnce)}: a change that is applied twice stays wrong.");
        }

        return context;
    }

    public static StreamsException MorePartitions(int partitions) => new(
        $"An input topic has more than the {partitions} partitions that this relation was built for. Its state has to be computed anew.");

    public static StreamsException MissingRow() => new(
        "A row is removed from a relation that does not have it. A function gives different results for equal rows, or state was lost.");

    /// <summary>Writes a part of a key, so that no part is the beginning of another.</summary>
    public static void WriteKeyPart(ArrayBufferWriter<byte> to, ReadOnlySpan<byte> part)
    {
        StateBytes.WriteNumber(to, part.Length);
        if (part.Length <= MaxKeyPartBytes)
        {
            to.Write(part);
        }
        else
        {
            to.Advance(SHA256.HashData(part, to.GetSpan(SHA256.HashSizeInBytes)));
        }
    }

    public bool TryRead(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        if (_entries.Get(key) is not { } entry)
        {
            value = default;
            return false;
        }

        value = entry.AsSpan(TimeBytes);
        if (StateBytes.ReadNumber(ref value) is > 0 and var more)
        {
            var whole = new ArrayBufferWriter<byte>((int)(more + 1) * ChunkBytes);
            whole.Write(value);
            for (var chunk = 1; chunk <= more; chunk++)
            {
                whole.Write((_entries.Get(KeyOf(key, chunk).Span) ?? throw MissingRow()).AsSpan(TimeBytes + 1));
            }

            value = whole.WrittenSpan;
        }

        return true;
    }

    /// <param name="replacedLength">The length of the value that the key had; it matters only for values with several chunks.</param>
    public void Write(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int replacedLength = 0)
    {
        var more = MoreChunks(value.Length);
        for (var chunk = 0; chunk <= more; chunk++)
        {
            var rest = value[(chunk * ChunkBytes)..];
            Put(KeyOf(key, chunk), chunk == 0 ? more : 0, rest[..Math.Min(rest.Length, ChunkBytes)]);
        }

        RemoveChunks(key, more + 1, replacedLength);
    }

    /// <inheritdoc cref="Write" path="/param"/>
    public void Remove(ReadOnlySpan<byte> key, int replacedLength = 0) => RemoveChunks(key, 0, replacedLength);

    /// <summary>Changes the count that a key has. A count of zero is not stored.</summary>
    /// <param name="countsCopies">False if it only matters whether the key is there.</param>
    /// <returns>The count before.</returns>
    /// <exception cref="StreamsException">The count would be negative.</exception>
    public long AddCount(ReadOnlySpan<byte> key, long count, bool countsCopies = true)
    {
        var before = TryRead(key, out var stored) ? StateBytes.ReadNumber(ref stored) : 0;
        if (before + count <= 0)
        {
            Remove(before + count == 0 ? key : throw MissingRow());
        }
        else if (countsCopies || before == 0)
        {
            ValueBuffer.ResetWrittenCount();
            StateBytes.WriteNumber(ValueBuffer, before + count);
            Write(key, ValueBuffer.WrittenSpan);
        }

        return before;
    }

    /// <summary>All keys up to one, in order.</summary>
    /// <param name="last">Null for all.</param>
    public IEnumerable<byte[]> KeysUpTo(byte[]? last) => _entries.Scan(null, last).Select(entry => entry.Key);

    private static int MoreChunks(int length) => Math.Max(0, length - 1) / ChunkBytes;

    private ReadOnlyMemory<byte> KeyOf(ReadOnlySpan<byte> key, int chunk)
    {
        _key.ResetWrittenCount();
        _key.Write(key);
        if (chunk > 0)
        {
            BinaryPrimitives.WriteInt32BigEndian(_key.GetSpan(sizeof(int)), chunk);
            _key.Advance(sizeof(int));
        }

        return _key.WrittenMemory;
    }

    private void Put(ReadOnlyMemory<byte> key, int more, ReadOnlySpan<byte> bytes)
    {
        // Up to 63 further chunks take one byte, and the 8,192 of the largest array take three.
        var timeMs = Math.Max(0, _context.RecordTimeMs);
        var header = more < 64 ? 1 : more < 8192 ? 2 : 3;
        var entry = GC.AllocateUninitializedArray<byte>(TimeBytes + header + bytes.Length);
        BinaryPrimitives.WriteInt64BigEndian(entry, timeMs);
        for (var i = 0; i < header; i++)
        {
            entry[TimeBytes + i] = (byte)((((more << 1) >> (7 * i)) & 0x7F) | (i < header - 1 ? 0x80 : 0));
        }

        bytes.CopyTo(entry.AsSpan(TimeBytes + header));
        _entries.Put(key.Span, entry);
        _changelog?.Write(key, entry.AsMemory(TimeBytes), timeMs, isKept: true);
    }

    private void RemoveChunks(ReadOnlySpan<byte> key, int first, int length)
    {
        for (var chunk = first; chunk <= MoreChunks(length); chunk++)
        {
            var chunkKey = KeyOf(key, chunk);
            _entries.Remove(chunkKey.Span);
            _changelog?.Write(chunkKey, null, Math.Max(0, _context.RecordTimeMs));
        }
    }
}
