using Milena.Client;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Operations.Mirrors.Positions;

/// <summary>
/// Stores and reads the end offsets that partitions had before a forced cutover aborted their open transactions. The
/// offsets are kept in the topic's progress.
/// </summary>
/// <remarks>
/// A local abort marker may occupy the offset of the source's commit marker. So equal end offsets in both clusters do
/// not prove that the transaction's output was mirrored.
/// </remarks>
internal static class ForcedEnds
{
    private const int MaxParallelFetches = 8;

    /// <summary>How far the clock of a leader may be behind the controller's.</summary>
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromSeconds(10);

    /// <returns>The end offsets by partition; null if the topic's last cutover did not store any.</returns>
    public static IReadOnlyList<LogEnds>? Find(MirrorTopic topic)
    {
        var progress = topic.Progress;
        return progress.ForcedCutoverId != Guid.Empty && progress.ForcedCutoverId == progress.CutoverId
            ? progress.ForcedEnds.ConvertAll(end => new LogEnds(end.EndOffset, end.StableOffset))
            : null;
    }

    /// <param name="topics">The sealed topics, with their final end offsets.</param>
    public static async Task StoreAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        var described =
            await context.Own.Admin.DescribeTopicsAsync(topics.Select(topic => topic.Name), cancellation: cancellation);
        var ends = topics.ToDictionary(topic => topic.Name, topic => new LogEnds[topic.PartitionCount]);
        await Parallel.ForEachAsync(
            topics.SelectMany(topic => topic.Partitions, (topic, partition) => (Topic: topic, Partition: partition)),
            new ParallelOptions { MaxDegreeOfParallelism = MaxParallelFetches, CancellationToken = cancellation },
            async (next, token) => ends[next.Topic.Name][next.Partition.Partition] =
                await ReadEndsBeforeAbortsAsync(
                    context.Own, described[next.Topic.Name], next.Partition, next.Topic.Since - MaxClockSkew, token));
        await context.UpdateProgressAsync(topics, StoreEnds, cancellation);

        void StoreEnds(MirrorTopic topic, MirrorTopicProgress progress)
        {
            progress.ForcedCutoverId = progress.CutoverId;
            progress.ForcedEnds =
            [
                .. ends[topic.Name].Select(
                    end => new MirrorTopicProgress.PartitionEnd { EndOffset = end.End, StableOffset = end.Stable }),
            ];
        }
    }

    /// <summary>
    /// Goes back over the abort markers at the end of a log that were written since the cutover began.
    /// </summary>
    private static async Task<LogEnds> ReadEndsBeforeAbortsAsync(
        MilenaClient localClient,
        TopicDescription topic,
        MirrorPartition partition,
        DateTimeOffset since,
        CancellationToken cancellation)
    {
        var ends = new LogEnds(partition.EndOffset, partition.EndOffset);
        while (ends.End > 0
            && await FindAbortAsync(localClient, topic, partition.Partition, ends.End - 1, since, cancellation)
                is { } firstOffset)
        {
            ends = new LogEnds(ends.End - 1, Math.Min(ends.Stable, firstOffset));
        }

        return ends;
    }

    /// <returns>
    /// The first offset of the transaction that a marker at this offset aborts; null if there is no such marker.
    /// </returns>
    private static async Task<long?> FindAbortAsync(
        MilenaClient localClient,
        TopicDescription topic,
        int partition,
        long offset,
        DateTimeOffset since,
        CancellationToken cancellation)
    {
        var name = new TopicPartition(topic.Name, partition);
        var leader = topic.Partitions[partition].Leader
            ?? throw new ClientException(ErrorCode.LeaderNotAvailable, $"{name} has no leader.");
        var wanted = new FetchRequest.FetchPartition
        {
            Partition = partition,
            FetchOffset = offset,
            PartitionMaxBytes = 1,
        };
        var request = new FetchRequest
        {
            IsolationLevel = 1, // Read committed, so that the response lists aborted transactions.
            MaxBytes = 1,
            Topics = [new() { Topic = topic.Name, TopicId = topic.Id, Partitions = [wanted] }],
        };
        using var response = await localClient.Cluster.RequestAsync<FetchResponse>(
            leader, ConnectionUse.Calls, ApiKey.Fetch, request, cancellation);
        var data = response.Message.Responses.SelectMany(fetched => fetched.Partitions).FirstOrDefault();
        var error = data?.ErrorCode ?? response.Message.ErrorCode;
        if (data is null || error is not (ErrorCode.None or ErrorCode.OffsetOutOfRange))
        {
            throw new ClientException(error, $"{name} cannot be read at offset {offset}: {error}.");
        }

        if (RecordBatchHeader.TryRead(data.Records.Memory.Span, out var header) != ErrorCode.None)
        {
            return null;
        }

        var isCutoverMarker = header.IsControl
            && header.BaseOffset == offset
            && header.MaxTimestamp >= since.ToUnixTimeMilliseconds();
        if (!isCutoverMarker)
        {
            return null;
        }

        return data.AbortedTransactions?.Find(
            aborted => aborted.ProducerId == header.ProducerId && aborted.FirstOffset < offset)?.FirstOffset;
    }
}
