using System.Text;
using Milena.Model;
using Headers = System.Collections.Generic.IReadOnlyList<System.Collections.Generic.KeyValuePair<string, byte[]?>>;

namespace Milena.Client;

/// <summary>A serde that may encrypt, and can also write a value so that equal values have equal bytes.</summary>
internal interface IComparableSerde<in T>
{
    /// <summary>Call it once the value is prepared for writing. The bytes must never leave the process.</summary>
    byte[] SerializeForComparison(T value, RecordPart part);

    /// <summary>Finds the differences that reading as <typeparamref name="T"/> would hide.</summary>
    /// <returns>Whether the stored value has another type, or data that the sent one lacks.</returns>
    Task<bool> HasOtherDataAsync(
        byte[] stored, RecordPart storedPart, byte[] sent, RecordPart sentPart, CancellationToken cancellation);
}

/// <summary>
/// Decides whether an append has other values than the stored one with its id, after the broker has found other bytes.
/// Fresh encryption or a newer schema changes the bytes of a true retry too.
/// </summary>
/// <remarks>A stored digest of the values would need no read, but would let readers guess encrypted values.</remarks>
internal sealed class StoredValueCheck<T>(KeyClient keys, string topic, ISerde<T> serde, CancellationToken cancellation)
{
    private static readonly ISerde<byte[]> Bytes = Serdes.For<byte[]>();

    /// <param name="version">The version of the stored append.</param>
    public async Task<bool> HasOtherValuesAsync(byte[] key, IReadOnlyList<KeyRecord<T>> records, long version)
    {
        // Reading back could hide the difference, because it drops the stored fields that the sent type lacks.
        if (serde is not IComparableSerde<T> && records.All(HasStableBytes))
        {
            return true;
        }

        try
        {
            return await CompareStoredRecordsAsync(key, records, version).ConfigureAwait(false);
        }
        catch (Exception e) when (IsUnreadable(e))
        {
            // The bytes are all that is known, and they prove a difference only if the serde always writes the same.
            return records.All(HasStableBytes);
        }
    }

    /// <summary>The client may lack the permission to read, and a serde may throw anything.</summary>
    private static bool IsUnreadable(Exception error) => error switch
    {
        ClientException failure => failure.Code == ErrorCode.TopicAuthorizationFailed,
        _ => error is not OperationCanceledException,
    };

    private static bool AreEqual(byte[] first, byte[] second) => first.AsSpan().SequenceEqual(second);

    private bool HasStableBytes(KeyRecord<T> record) =>
        AreEqual(SerializeValue(record).Value, SerializeValue(record).Value);

    private async Task<bool> CompareStoredRecordsAsync(byte[] key, IReadOnlyList<KeyRecord<T>> records, long version)
    {
        var firstVersion = version - records.Count + 1;
        var storedRecords = keys.ReadAsync(topic, key, Math.Max(0, firstVersion), Bytes, Bytes, cancellation);
        await foreach (var stored in storedRecords.TakeWhile(record => record.Offset <= version).ConfigureAwait(false))
        {
            var sent = records[(int)(stored.Offset - firstVersion)];
            if (await HasOtherValueAsync(sent, stored).ConfigureAwait(false))
            {
                return true;
            }
        }

        return false;
    }

    private async Task<bool> HasOtherValueAsync(KeyRecord<T> sent, ConsumedRecord<byte[], byte[]> stored)
    {
        var hasValue = sent.Value is not null;
        if (!hasValue || !stored.HasValue)
        {
            return hasValue != stored.HasValue;
        }

        var (sentBytes, sentHeaders) = SerializeValue(sent);
        if (serde is IComparableSerde<T> comparable)
        {
            var storedPart = new RecordPart(topic, isKey: false, stored.Headers);
            var sentPart = new RecordPart(topic, isKey: false, sentHeaders);
            var hasOtherData = await comparable
                .HasOtherDataAsync(stored.Value!, storedPart, sentBytes, sentPart, cancellation)
                .ConfigureAwait(false);
            if (hasOtherData)
            {
                return true;
            }
        }

        // The sent value is read back too, because writing may round or transform it.
        var sentValue = await DeserializeValueAsync(sentBytes, sentHeaders).ConfigureAwait(false);
        var storedValue = await DeserializeValueAsync(stored.Value!, stored.Headers).ConfigureAwait(false);
        var sentForm = await NormalizeValueAsync(sent with { Value = sentValue }).ConfigureAwait(false);
        var storedForm = await NormalizeValueAsync(sent with { Value = storedValue }).ConfigureAwait(false);

        // A serde that writes one value in two ways gives no evidence of a difference.
        var sentFormAgain = await NormalizeValueAsync(sent with { Value = sentValue }).ConfigureAwait(false);
        return AreEqual(sentForm, sentFormAgain) && !AreEqual(sentForm, storedForm);
    }

    private async Task<byte[]> NormalizeValueAsync(KeyRecord<T> record)
    {
        if (record.Value is byte[] bytes)
        {
            return bytes;
        }

        if (record.Value is string text)
        {
            return Encoding.UTF8.GetBytes(text);
        }

        var part = new RecordPart(topic, isKey: false, record.Headers);
        if (Preparation.StartForWrite(record.Value, serde, part, cancellation) is { } preparing)
        {
            await preparing.ConfigureAwait(false);
        }

        if (serde is IComparableSerde<T> comparable && record.Value is { } value)
        {
            return comparable.SerializeForComparison(value, part);
        }

        return SerializeValue(record).Value;
    }

    private (byte[] Value, Headers? Headers) SerializeValue(KeyRecord<T> record)
    {
        var headers = record.Headers;
        using var serialized = SerializedRecord.Serialize(topic, key: null, record.Value, Bytes, serde, ref headers);
        var outgoing = serialized.AsOutgoing(headers, partition: null, timestampMs: 0, isPosted: false);
        return (outgoing.Value.ToArray(), headers);
    }

    private async Task<T> DeserializeValueAsync(byte[] bytes, Headers? headers)
    {
        if (serde is not IRecordSerde<T> recordSerde)
        {
            return serde.Read(bytes);
        }

        var part = new RecordPart(topic, isKey: false, headers);
        await recordSerde.PrepareToReadAsync(bytes, part, cancellation).ConfigureAwait(false);
        return recordSerde.Read(bytes, part);
    }
}
