using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;
using Milena.Storage;

namespace Milena.Broker.Keys;

/// <summary>A Milena-specific API that returns the version and the committed records of one key.</summary>
public sealed class ReadKeyHandler(BrokerContext broker)
    : ApiHandler<ReadKeyRequest>(ApiKey.ReadKey, new(0, 0), [new(Operation.Read, ResourceType.Topic)])
{
    private const int MaxBytes = 4 << 20;

    /// <summary>Small records share arrays of up to this size, to avoid an allocation per record.</summary>
    private const int MaxSharedBytes = 16 << 10;

    protected override async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, ReadKeyRequest request)
    {
        var leader = KeyTopics.FindLeader(
            broker, context, Operation.Read, request.TopicId, request.PartitionIndex, out var failure);
        if (leader is null)
        {
            return new ReadKeyResponse { ErrorCode = failure.Error, ErrorMessage = failure.Message };
        }

        var problem = ValidateRequest(request, leader);
        if (problem is not null)
        {
            return new ReadKeyResponse { ErrorCode = ErrorCode.InvalidRequest, ErrorMessage = problem };
        }

        var maxBytes = Math.Min(MaxBytes, broker.FindFetchAllowance(context) ?? MaxBytes);
        var log = KeyTopics.FindHistory(broker.Image, request.TopicId)?.Version ?? default;
        var response = new ReadKeyResponse { LogId = log.LogId, ForkId = log.ForkId };
        var copiedBytes = 0L;
        var freeBuffer = Memory<byte>.Empty;
        var result = await broker.Replicas.Keys.ReadAsync(
            leader, KeyHash.Of(request.Key.Span), request.FromVersion, request.MaxRecords == 0 ? null : AddRecord);
        broker.Replicas.Traffic.Fetched(leader.TopicPartition.Topic, result.Error == ErrorCode.None, copiedBytes);
        if (result.Error != ErrorCode.None)
        {
            return new ReadKeyResponse { ErrorCode = result.Error, ErrorMessage = result.Message };
        }

        response.Version = result.Version;
        response.NextVersion = result.NextVersion;
        return response;

        // Returns whether the response has room for more records.
        bool AddRecord(in RecordBatchHeader header, in RecordView record)
        {
            var length = record.Value.Length + record.RawHeaders.Length;
            if (freeBuffer.Length < length)
            {
                freeBuffer = GC.AllocateUninitializedArray<byte>(
                    Math.Max(length, (int)Math.Min(copiedBytes, MaxSharedBytes)));
            }

            var copy = freeBuffer[..length];
            freeBuffer = freeBuffer[length..];
            record.Value.CopyTo(copy.Span);
            record.RawHeaders.CopyTo(copy.Span[record.Value.Length..]);
            response.Records.Add(new()
            {
                Offset = header.BaseOffset + record.OffsetDelta,
                TimestampMs = GetTimestampMs(header, record),
                LeaderEpoch = header.LeaderEpoch,
                HasValue = record.HasValue,
                Value = copy[..record.Value.Length],
                HeaderCount = record.HeaderCount,
                Headers = copy[record.Value.Length..],
            });
            copiedBytes += copy.Length;
            return response.Records.Count < request.MaxRecords && copiedBytes < Math.Min(request.MaxBytes, maxBytes);
        }
    }

    private string? ValidateRequest(ReadKeyRequest request, Replica leader)
    {
        if (request.FromVersion < KeyRequests.Latest || request.MaxRecords < 0)
        {
            return "The version must be -1 or more, and the number of records 0 or more.";
        }

        return new KeyPlacement(broker.Image, leader.TopicPartition).FindProblem(request.Key.Span);
    }

    private static long GetTimestampMs(in RecordBatchHeader header, in RecordView record)
    {
        if (header.TimestampType == TimestampType.LogAppendTime)
        {
            return header.MaxTimestamp;
        }

        return header.BaseTimestamp + record.TimestampDelta;
    }
}
