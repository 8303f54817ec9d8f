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
/// The hash of the entry's value; null if it was deleted. The response repeats it, so that responses for outdated
/// values are detected.
/// </param>
/// <param name="Key">The entry's own key.</param>
/// <param name="Partition">
/// The entry's partition, to which the response goes; null in the old version of the format.
/// </param>
internal readonly record struct ForeignKeySubscription<TKey>(
    UInt128? Hash, SubscriptionKind Kind, TKey Key, int? Partition);

/// <summary>The response to a subscription: the other table's value for the foreign key, if it has one.</summary>
/// <param name="Hash">As in the <see cref="ForeignKeySubscription{TKey}"/>.</param>
/// <param name="Partition">
/// As in the <see cref="ForeignKeySubscription{TKey}"/>. It routes the response, and is not serialized.
/// </param>
internal readonly record struct SubscriptionResponse<TValue>(UInt128? Hash, Maybe<TValue> Value, int? Partition);

/// <summary>The parts that subscriptions and their responses share, in the formats of Kafka Streams.</summary>
/// <remarks>In the first byte, the highest bit says that there is no hash, and the others are the version.</remarks>
internal static class SubscriptionFormat
{
    private const byte NoHashFlag = 0x80;
    private const int HashBytes = 16;

    public static void WriteVersion(IBufferWriter<byte> destination, byte version, UInt128? hash)
    {
        var firstByte = hash is null ? (byte)(version | NoHashFlag) : version;
        destination.Write([firstByte]);
    }

    public static void WriteHash(IBufferWriter<byte> destination, UInt128? hash)
    {
        if (hash is { } value)
        {
            BinaryPrimitives.WriteUInt128BigEndian(destination.GetSpan(HashBytes), value);
            destination.Advance(HashBytes);
        }
    }

    public static byte ReadVersion(ReadOnlySpan<byte> bytes, byte latest)
    {
        var version = (byte)(bytes[0] & ~NoHashFlag);
        if (version > latest)
        {
            throw new FormatException(
                $"A message of a foreign-key join has version {version}, and {latest} is the latest that is known here.");
        }

        return version;
    }

    public static UInt128? ReadHash(ReadOnlySpan<byte> bytes, ref int offset)
    {
        if ((bytes[0] & NoHashFlag) != 0)
        {
            return null;
        }

        var hash = BinaryPrimitives.ReadUInt128BigEndian(bytes[offset..]);
        offset += HashBytes;
        return hash;
    }
}

/// <summary>The format of a subscription.</summary>
/// <remarks>
/// <code>
/// byte     version, and the flag for no hash
/// byte     kind
/// uint128  hash, big-endian; absent if the flag is set
/// bytes    key
/// int32    partition, big-endian; absent in version 0
/// </code>
/// </remarks>
/// <param name="topic">The topic from which serdes that use schemas derive their subject names.</param>
internal sealed class SubscriptionSerde<TKey>(ISerde<TKey> keys, string topic) : ISerde<ForeignKeySubscription<TKey>>
{
    private readonly SerdeBytes<TKey> _keys = new(keys, topic, isKey: true);

    public void Write(ForeignKeySubscription<TKey> value, IBufferWriter<byte> destination)
    {
        var version = value.Partition is null ? (byte)0 : (byte)1;
        SubscriptionFormat.WriteVersion(destination, version, value.Hash);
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
        var hasPartition = SubscriptionFormat.ReadVersion(bytes, latest: 1) > 0;
        var offset = 2; // After the version and the kind.
        var hash = SubscriptionFormat.ReadHash(bytes, ref offset);
        var keyEnd = hasPartition ? bytes.Length - sizeof(int) : bytes.Length;
        var key = _keys.Read(bytes[offset..keyEnd]);
        int? partition = hasPartition ? BinaryPrimitives.ReadInt32BigEndian(bytes[keyEnd..]) : null;
        return new ForeignKeySubscription<TKey>(hash, (SubscriptionKind)bytes[1], key, partition);
    }
}

/// <summary>The format of a response to a subscription.</summary>
/// <remarks>
/// <code>
/// byte     version, and the flag for no hash
/// uint128  hash, big-endian; absent if the flag is set
/// bytes    value; an empty value cannot be distinguished from a missing one
/// </code>
/// </remarks>
/// <param name="topic">The topic from which serdes that use schemas derive their subject names.</param>
internal sealed class SubscriptionResponseSerde<TValue>(ISerde<TValue> values, string topic)
    : ISerde<SubscriptionResponse<TValue>>
{
    private readonly SerdeBytes<TValue> _values = new(values, topic, isKey: false);

    public void Write(SubscriptionResponse<TValue> value, IBufferWriter<byte> destination)
    {
        SubscriptionFormat.WriteVersion(destination, version: 0, value.Hash);
        SubscriptionFormat.WriteHash(destination, value.Hash);
        if (value.Value.Has)
        {
            _values.WriteTo(value.Value.Value, destination);
        }
    }

    public SubscriptionResponse<TValue> Read(ReadOnlySpan<byte> bytes)
    {
        _ = SubscriptionFormat.ReadVersion(bytes, latest: 0);
        var offset = 1; // After the version.
        var hash = SubscriptionFormat.ReadHash(bytes, ref offset);
        var value = offset == bytes.Length ? default : new Maybe<TValue>(_values.Read(bytes[offset..]));
        return new SubscriptionResponse<TValue>(hash, value, Partition: null);
    }
}
