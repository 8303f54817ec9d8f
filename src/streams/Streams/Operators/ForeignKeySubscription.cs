using System.Buffers;
using System.Buffers.Binary;
using Milena.Client;

namespace Milena.Streams;

/// <summary>What the other table's task must do with a subscription.</summary>
internal enum SubscriptionKind : byte
{
    /// <summary>Delete the subscription, and do not respond.</summary>
    Forget,

    /// <summary>Delete the subscription, and respond without a value.</summary>
    ForgetAndRespond,

    /// <summary>Store the subscription, and respond even if there is no value.</summary>
    Respond,

    /// <summary>Store the subscription, and respond only if there is a value.</summary>
    RespondIfFound,
}

/// <summary>The message that an entry sends to the table that its foreign key refers to.</summary>
/// <param name="Hash">
/// The hash of the entry's value; null if it was deleted. The response repeats it, so that responses for outdated values are detected.
/// </param>
/// <param name="Key">The entry's own key.</param>
/// <param name="Partition">The entry's partition, to which the response goes; null in the old version of the format.</param>
internal readonly record struct ForeignKeySubscription<TKey>(UInt128? Hash, SubscriptionKind Kind, TKey Key, int? Partition);

/// <summary>What the other table has for an entry.</summary>
/// <param name="Hash">As in the <see cref="ForeignKeySubscription{TKey}"/>.</param>
/// <param name="Partition">As in the <see cref="ForeignKeySubscription{TKey}"/>. It routes the response, and is not serialized.</param>
internal readonly record struct SubscriptionResponse<TValue>(UInt128? Hash, Maybe<TValue> Value, int? Partition);

/// <summary>The formats of Kafka Streams. They begin with a byte: the highest bit says that there is no hash, the others are the version.</summary>
internal static class SubscriptionFormat
{
    private const byte NoHash = 0x80;

    public static void WriteStart(IBufferWriter<byte> destination, byte version, UInt128? hash) =>
        destination.Write([hash is null ? (byte)(version | NoHash) : version]);

    public static void WriteHash(IBufferWriter<byte> destination, UInt128? hash)
    {
        if (hash is { } value)
        {
            BinaryPrimitives.WriteUInt128BigEndian(destination.GetSpan(16), value);
            destination.Advance(16);
        }
    }

    public static byte VersionOf(ReadOnlySpan<byte> bytes, byte latest)
    {
        var version = (byte)(bytes[0] & ~NoHash);
        if (version > latest)
        {
            throw new FormatException($"A message of a foreign-key join has version {version}, and {latest} is the latest that is known here.");
        }

        return version;
    }

    public static UInt128? ReadHash(ReadOnlySpan<byte> bytes, ref int offset)
    {
        if ((bytes[0] & NoHash) != 0)
        {
            return null;
        }

        offset += 16;
        return BinaryPrimitives.ReadUInt128BigEndian(bytes[(offset - 16)..]);
    }
}

/// <summary>After the first byte: the kind, the hash, the key, the partition as a 32-bit number.</summary>
/// <param name="topic">The topic from which serdes that use schemas derive their subject names.</param>
internal sealed class SubscriptionSerde<TKey>(ISerde<TKey> keys, string topic) : ISerde<ForeignKeySubscription<TKey>>
{
    private readonly SerdeBytes<TKey> _keys = new(keys, topic, isKey: true);

    public void Write(ForeignKeySubscription<TKey> value, IBufferWriter<byte> destination)
    {
        SubscriptionFormat.WriteStart(destination, value.Partition is null ? (byte)0 : (byte)1, value.Hash);
        destination.Write([(byte)value.Kind]);
        SubscriptionFormat.WriteHash(destination, value.Hash);
        _keys.WriteTo(value.Key, destination);
        if (value.Partition is { } partition)
        {
            BinaryPrimitives.WriteInt32BigEndian(destination.GetSpan(sizeof(int)), partition);
            destination.Advance(sizeof(int));
        }
    }

    public ForeignKeySubscription<TKey> Read(ReadOnlySpan<byte> bytes)
    {
        var hasPartition = SubscriptionFormat.VersionOf(bytes, latest: 1) > 0;
        var offset = 2;
        var hash = SubscriptionFormat.ReadHash(bytes, ref offset);
        var key = bytes[offset..^(hasPartition ? sizeof(int) : 0)];
        return new ForeignKeySubscription<TKey>(
            hash, (SubscriptionKind)bytes[1], _keys.Read(key), hasPartition ? BinaryPrimitives.ReadInt32BigEndian(bytes[^sizeof(int)..]) : null);
    }
}

/// <summary>After the first byte come the hash and the value. An empty value cannot be distinguished from a missing one.</summary>
/// <param name="topic">The topic from which serdes that use schemas derive their subject names.</param>
internal sealed class SubscriptionResponseSerde<TValue>(ISerde<TValue> values, string topic) : ISerde<SubscriptionResponse<TValue>>
{
    private readonly SerdeBytes<TValue> _values = new(values, topic, isKey: false);

    public void Write(SubscriptionResponse<TValue> value, IBufferWriter<byte> destination)
    {
        SubscriptionFormat.WriteStart(destination, version: 0, value.Hash);
        SubscriptionFormat.WriteHash(destination, value.Hash);
        if (value.Value.Has)
        {
            _values.WriteTo(value.Value.Value, destination);
        }
    }

    public SubscriptionResponse<TValue> Read(ReadOnlySpan<byte> bytes)
    {
        _ = SubscriptionFormat.VersionOf(bytes, latest: 0);
        var offset = 1;
        var hash = SubscriptionFormat.ReadHash(bytes, ref offset);
        return new SubscriptionResponse<TValue>(hash, offset == bytes.Length ? default : new Maybe<TValue>(_values.Read(bytes[offset..])), null);
    }
}
