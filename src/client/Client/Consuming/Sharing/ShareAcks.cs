using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>The acknowledgements of one request.</summary>
/// <param name="isRenewal">
/// Renewals travel alone: a group that forbids them would refuse the other acknowledgements with them.
/// </param>
internal sealed class ShareAcks(bool isRenewal)
{
    public bool IsRenewal => isRenewal;

    public List<RecordLock> Locks { get; } = [];

    /// <summary>Completes when the request has ended, with the errors of the partitions that failed.</summary>
    public TaskCompletionSource<IReadOnlyDictionary<SharePartitionKey, ErrorCode>> Completion { get; } =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The ranges to send, in order of offset. Filled by <see cref="BuildRanges"/>.</summary>
    public Dictionary<SharePartitionKey, List<(long First, long Last, ShareAckType Type)>> Ranges { get; } = [];

    public void BuildRanges()
    {
        foreach (var partition in Locks.GroupBy(held => held.Partition))
        {
            var ranges = new List<(long First, long Last, ShareAckType Type)>();
            foreach (var held in partition.OrderBy(held => held.Offset))
            {
                var type = isRenewal ? ShareAckType.Renew : held.Outcome!.Value;
                var extendsPrevious = ranges.Count > 0 && ranges[^1].Type == type && held.Offset <= ranges[^1].Last + 1;
                if (extendsPrevious)
                {
                    ranges[^1] = ranges[^1] with { Last = held.Offset };
                }
                else
                {
                    ranges.Add((held.Offset, held.Offset, type));
                }
            }

            Ranges.Add(partition.Key, ranges);
        }
    }

    /// <summary>Selects the errors of the acknowledged partitions from a response's results.</summary>
    public Dictionary<SharePartitionKey, ErrorCode> FindErrors(
        IEnumerable<(Guid TopicId, int Partition, ErrorCode Error)> results)
    {
        var errors =
            from result in results
            where result.Error != ErrorCode.None
            from key in Ranges.Keys
            where key.TopicId == result.TopicId && key.Partition.Partition == result.Partition
            select (key, result.Error);
        return errors.ToDictionary();
    }

    public ShareFetchRequest.FetchPartition ToFetchPartition(SharePartitionKey partition)
    {
        var ranges = Ranges.GetValueOrDefault(partition) ?? [];
        var batches = ranges.ConvertAll(range => new ShareFetchRequest.AcknowledgementBatch
        {
            FirstOffset = range.First,
            LastOffset = range.Last,
            AcknowledgeTypes = [EncodeType(range.Type)],
            IsUnread = range.Type == ShareAckType.Unread,
        });
        return new() { PartitionIndex = partition.Partition.Partition, AcknowledgementBatches = batches };
    }

    public List<ShareAcknowledgeRequest.AcknowledgeTopic> ToAcknowledgeTopics() =>
    [
        .. Ranges.Keys.GroupBy(partition => partition.TopicId).Select(
            topic => new ShareAcknowledgeRequest.AcknowledgeTopic
            {
                TopicId = topic.Key,
                Partitions = [.. topic.Select(ToAcknowledgePartition)],
            }),
    ];

    private static sbyte EncodeType(ShareAckType type) =>
        (sbyte)(type == ShareAckType.Unread ? ShareAckType.Release : type);

    private ShareAcknowledgeRequest.AcknowledgePartition ToAcknowledgePartition(SharePartitionKey partition)
    {
        var batches = Ranges[partition].ConvertAll(range => new ShareAcknowledgeRequest.AcknowledgementBatch
        {
            FirstOffset = range.First,
            LastOffset = range.Last,
            AcknowledgeTypes = [EncodeType(range.Type)],
            IsUnread = range.Type == ShareAckType.Unread,
        });
        return new() { PartitionIndex = partition.Partition.Partition, AcknowledgementBatches = batches };
    }
}
