using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using Milena.Client;

namespace Milena.Streams;

/// <summary>The state of one step of a relation: a map of bytes whose values may be larger than a record.</summary>
/// <remarks>
/// A large value is split into chunks, each stored as one entry. A chunk's key extends the value's key, so no key may
/// be a prefix of another.
/// <code>
/// chunk  key                         entry
/// 0      key                         timestamp, number of further chunks (zigzag varint), bytes
/// n      key, n (int32, big-endian)  timestamp, 0 (one byte), bytes
/// </code>
/// </remarks>
internal sealed class RelationStore : KeyValueStore<byte[], byte[]>
{
    private const int ChunkBytes = 256 << 10;

    /// <summary>Longer parts of a key are replaced by their SHA-256.</summary>
    public const int MaxKeyPartBytes = 128;

    private readonly ByteMap _entries;
    private readonly Changelog? _changelog;
    private readonly TaskContext _context;
    private readonly ArrayBufferWriter<byte> _chunkKeyBuffer = new();

    /// <summary>Precedes all keys of a part of a store; empty for a whole store.</summary>
    private byte[] _keyPrefix = [];

    private RelationStore(string name, ByteMap entries, TaskContext context, Changelog? changelog)
        : base(name, entries, Serdes.For<byte[]>(), Serdes.For<byte[]>(), context, changelog)
    {
        _entries = entries;
        _changelog = changelog;
        _context = context;
    }

    /// <summary>An estimate of the memory that the step's cached groups take. The step resets it.</summary>
    public long CachedBytes { get; set; }

    /// <summary>A scratch buffer, which callers fill immediately before they call the store.</summary>
    public ArrayBufferWriter<byte> KeyBuffer { get; } = new();

    /// <inheritdoc cref="KeyBuffer"/>
    public ArrayBufferWriter<byte> ValueBuffer { get; } = new();

    public static StoreDefinition Define(string name, bool hasWatermark)
    {
        return new StoreDefinition<RelationStore>(name, CreateStore) { HasWatermark = hasWatermark };

        static RelationStore CreateStore(string storeName, TaskContext context, Changelog? changelog) =>
            new(storeName, context.Memory.CreateMap($"{storeName}-{context.Id}"), context, changelog);
    }

    /// <inheritdoc cref="RequireExactlyOnce"/>
    public static RelationStore Open(TaskContext context, string name) =>
        RequireExactlyOnce(context).Store<RelationStore>(name);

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

    public static StreamsException CreatePartitionCountError(int partitions) => new(
        $"An input topic has more than the {partitions} partitions that this relation was built for. Its state has to be computed anew.");

    public static StreamsException CreateMissingRowError() => new(
        "A row is removed from a relation that does not have it. A function gives different results for equal rows, or state was lost.");

    /// <summary>Writes one part of a key after its length, so that no encoded part is a prefix of another.</summary>
    public static void WriteKeyPart(ArrayBufferWriter<byte> destination, ReadOnlySpan<byte> part)
    {
        StateBytes.WriteNumber(destination, part.Length);
        if (part.Length <= MaxKeyPartBytes)
        {
            destination.Write(part);
        }
        else
        {
            destination.Advance(SHA256.HashData(part, destination.GetSpan(SHA256.HashSizeInBytes)));
        }
    }

    /// <summary>Reads what <see cref="WriteKeyPart"/> has written: a part, or the hash of a long one.</summary>
    public static ReadOnlySpan<byte> ReadKeyPart(scoped ref ReadOnlySpan<byte> source)
    {
        var length = (int)StateBytes.ReadNumber(ref source);
        var part = source[..(length <= MaxKeyPartBytes ? length : SHA256.HashSizeInBytes)];
        source = source[part.Length..];
        return part;
    }

    /// <summary>The name under which <see cref="AddPart"/> registers a part.</summary>
    public static string GetPartName(string store, int number) =>
        string.Create(CultureInfo.InvariantCulture, $"{store}.{number}");

    /// <summary>Lets a step use a range of this store's keys as a store of its own, but not scan it.</summary>
    /// <returns>The name by which the step opens the part.</returns>
    public string AddPart(int number)
    {
        var prefix = new ArrayBufferWriter<byte>();
        StateBytes.WriteNumber(prefix, number);
        var name = GetPartName(Name, number);
        var part = new RelationStore(name, _entries, _context, _changelog) { _keyPrefix = [.. prefix.WrittenSpan] };
        _context.Add(name, part);
        return name;
    }

    public bool TryRead(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        if (_entries.Get(_keyPrefix.Length == 0 ? key : BuildChunkKey(key, chunk: 0).Span) is not { } entry)
        {
            value = default;
            return false;
        }

        value = entry.AsSpan(TimeBytes);
        var extraChunks = StateBytes.ReadNumber(ref value);
        if (extraChunks > 0)
        {
            var whole = new ArrayBufferWriter<byte>((int)(extraChunks + 1) * ChunkBytes);
            whole.Write(value);
            for (var chunk = 1; chunk <= extraChunks; chunk++)
            {
                var chunkEntry = _entries.Get(BuildChunkKey(key, chunk).Span) ?? throw CreateMissingRowError();
                whole.Write(chunkEntry.AsSpan(TimeBytes + 1));
            }

            value = whole.WrittenSpan;
        }

        return true;
    }

    /// <param name="replacedLength">
    /// The length of the key's previous value. Needed only to remove the extra chunks of a large value.
    /// </param>
    public void Write(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int replacedLength = 0)
    {
        var extraChunks = CountExtraChunks(value.Length);
        for (var chunk = 0; chunk <= extraChunks; chunk++)
        {
            var rest = value[(chunk * ChunkBytes)..];
            var announcedChunks = chunk == 0 ? extraChunks : 0;
            PutChunk(BuildChunkKey(key, chunk), announcedChunks, rest[..Math.Min(rest.Length, ChunkBytes)]);
        }

        RemoveChunks(key, extraChunks + 1, replacedLength);
    }

    /// <inheritdoc cref="Write" path="/param"/>
    public void Remove(ReadOnlySpan<byte> key, int replacedLength = 0) => RemoveChunks(key, 0, replacedLength);

    /// <summary>Adds to the counter that is stored under a key. A counter that reaches zero is removed.</summary>
    /// <param name="countsCopies">False to track only the key's presence, without updating its counter.</param>
    /// <returns>The previous count.</returns>
    /// <exception cref="StreamsException">The count would be negative.</exception>
    public long AddCount(ReadOnlySpan<byte> key, long count, bool countsCopies = true)
    {
        var oldCount = TryRead(key, out var stored) ? StateBytes.ReadNumber(ref stored) : 0;
        var newCount = oldCount + count;
        if (newCount < 0)
        {
            throw CreateMissingRowError();
        }

        if (newCount == 0)
        {
            Remove(key);
        }
        else if (countsCopies || oldCount == 0)
        {
            ValueBuffer.ResetWrittenCount();
            StateBytes.WriteNumber(ValueBuffer, newCount);
            Write(key, ValueBuffer.WrittenSpan);
        }

        return oldCount;
    }

    /// <summary>Removes all entries between two keys, both included.</summary>
    public void RemoveRange(byte[] first, byte[] last)
    {
        foreach (var key in _entries.ScanUnsortedKeys(first, last))
        {
            Remove(key);
        }
    }

    /// <summary>All keys up to the given one, in order.</summary>
    /// <param name="last">Null for all.</param>
    /// <param name="first">A lower bound for the keys, which saves passing over those that were removed.</param>
    public IEnumerable<byte[]> ScanKeysUpTo(byte[]? last, byte[]? first = null) =>
        _entries.Scan(first, last).Select(entry => entry.Key);

    private static int CountExtraChunks(int length) => Math.Max(0, length - 1) / ChunkBytes;

    private ReadOnlyMemory<byte> BuildChunkKey(ReadOnlySpan<byte> key, int chunk)
    {
        _chunkKeyBuffer.ResetWrittenCount();
        _chunkKeyBuffer.Write(_keyPrefix);
        _chunkKeyBuffer.Write(key);
        if (chunk > 0)
        {
            BinaryPrimitives.WriteInt32BigEndian(_chunkKeyBuffer.GetSpan(sizeof(int)), chunk);
            _chunkKeyBuffer.Advance(sizeof(int));
        }

        return _chunkKeyBuffer.WrittenMemory;
    }

    private void PutChunk(ReadOnlyMemory<byte> key, int extraChunks, ReadOnlySpan<byte> bytes)
    {
        // The size of the chunk count as a zigzag varint. Three bytes are enough: the largest array has 8,192 chunks.
        var varintBytes = extraChunks switch
        {
            < 64 => 1,
            < 8192 => 2,
            _ => 3,
        };
        var entry = GC.AllocateUninitializedArray<byte>(TimeBytes + varintBytes + bytes.Length);
        var timeMs = Math.Max(0, _context.RecordTimeMs);
        BinaryPrimitives.WriteInt64BigEndian(entry, timeMs);

        var zigzag = extraChunks << 1;
        for (var i = 0; i < varintBytes; i++)
        {
            var continuationBit = i < varintBytes - 1 ? 0x80 : 0;
            entry[TimeBytes + i] = (byte)((zigzag & 0x7F) | continuationBit);
            zigzag >>= 7;
        }

        bytes.CopyTo(entry.AsSpan(TimeBytes + varintBytes));
        _entries.Put(key.Span, entry);
        _changelog?.Write(key, entry.AsMemory(TimeBytes), timeMs, isKept: true);
    }

    private void RemoveChunks(ReadOnlySpan<byte> key, int firstChunk, int valueLength)
    {
        for (var chunk = firstChunk; chunk <= CountExtraChunks(valueLength); chunk++)
        {
            var chunkKey = BuildChunkKey(key, chunk);
            _entries.Remove(chunkKey.Span);
            _changelog?.Write(chunkKey, null, Math.Max(0, _context.RecordTimeMs));
        }
    }
}
