using System.Text;
using Milena.Model;
using Milena.Security;

namespace Milena.Broker.Producing;

/// <summary>Stores with each schedule who has written it, so that the scheduler can check the ACLs again.</summary>
/// <remarks>A header travels with the record through compaction, replication, mirrors and backups.</remarks>
internal static class ScheduleOwners
{
    /// <summary>Bounds a batch of many small schedules whose owner has many groups.</summary>
    private const int MaxAddedBytes = 8 << 20;

    /// <summary>Decides the owner of a batch's schedules.</summary>
    /// <param name="owner">The header's value; null if the batch stays as it is.</param>
    public static (ErrorCode Error, string? Message) FindOwner(
        in ProducedBatch batch, in RecordBatchHeader header, string topic, out byte[]? owner)
    {
        owner = null;
        var context = batch.Context;
        if (context.Authorizer is AllowAllAuthorizer)
        {
            return (ErrorCode.None, null);
        }

        if (batch.IsCopy(header))
        {
            // Any client can mark its batch as a copy, so keeping the owners needs the permission of a restore.
            return context.Allows(Operation.AlterConfigs, Resource.Topic(topic))
                ? (ErrorCode.None, null)
                : (ErrorCode.TopicAuthorizationFailed, "Copying schedules with their owners needs AlterConfigs.");
        }

        owner = Encoding.UTF8.GetBytes(new Requester(context.Connection.Principal, context.Connection.Host).ToString());
        return (long)header.RecordCount * (Schedules.OwnerHeader.Length + owner.Length) > MaxAddedBytes
            ? (ErrorCode.MessageTooLarge, "The batch is too large with the owner of each schedule. Send fewer at once.")
            : (ErrorCode.None, null);
    }

    /// <summary>Writes a batch again with the owner in each schedule, in place of any from the client.</summary>
    /// <param name="batch">It has passed <see cref="BatchValidator"/>.</param>
    /// <returns>The new batch, which the caller disposes. It may exceed <c>max.message.bytes</c>.</returns>
    public static PooledBytes WriteOwner(ReadOnlySpan<byte> batch, byte[] owner, in BatchRules rules)
    {
        RecordBatchHeader.TryRead(batch, out var header);
        using var builder = new RecordBatchBuilder(batch.Length)
        {
            Codec = header.Codec,
            CompressionLevel = rules.TargetCodec is null ? null : rules.CompressionLevel,
            TimestampType = header.TimestampType,
            LogAppendTimeMs = header.MaxTimestamp,
            ProducerId = header.ProducerId,
            ProducerEpoch = header.ProducerEpoch,
            BaseSequence = header.BaseSequence,
            IsTransactional = header.IsTransactional,
        };
        var records = batch[RecordBatchHeader.Size..];
        using var decompressed = Decompress(header.Codec, records);
        var reader = new RecordReader(decompressed is null ? records : decompressed.Span);
        while (reader.TryRead(out var record))
        {
            var timestampMs = header.BaseTimestamp + record.TimestampDelta;
            var headers = ReplaceOwner(record, owner);
            builder.Add(timestampMs, record.Key, !record.HasKey, record.Value, !record.HasValue, headers);
        }

        var sealedBatch = builder.Seal();
        var result = new PooledBytes(sealedBatch.Length);
        result.Append(sealedBatch.Span);
        return result;
    }

    /// <returns>Null if the records are not compressed.</returns>
    private static PooledBytes? Decompress(CompressionCodec codec, ReadOnlySpan<byte> records)
    {
        if (codec == CompressionCodec.None)
        {
            return null;
        }

        var error = Compression.Decompress(
            codec, records, Compression.MaxDecompressedBound, out var decompressed, out var reason);
        return error == ErrorCode.None ? decompressed : throw new InvalidDataException(reason);
    }

    private static List<KeyValuePair<string, byte[]?>> ReplaceOwner(in RecordView record, byte[] owner)
    {
        List<KeyValuePair<string, byte[]?>> headers = [];
        var reader = record.Headers;
        while (reader.TryRead(out var name, out var hasValue, out var value))
        {
            headers.Add(new(Encoding.UTF8.GetString(name), hasValue ? value.ToArray() : null));
        }

        headers.RemoveAll(header => header.Key == Schedules.OwnerHeader);
        if (record.HasValue)
        {
            headers.Add(new(Schedules.OwnerHeader, owner));
        }

        return headers;
    }
}
