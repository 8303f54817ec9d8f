using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>Adds the forks that a mirror or a restore brings from another copy of a topic.</summary>
internal static class ForkDecisions
{
    /// <summary>Of all forks of a topic together. They are one record, which must fit into a fetch of the quorum.</summary>
    private const int MaxOffsets = 500_000;

    public static Decision Add(MetadataImage image, AddForksRequest request)
    {
        if (image.FindTopic(request.Topic) is not { } topic)
        {
            return Reject(ErrorCode.UnknownTopicOrPartition, $"The topic '{request.Topic}' does not exist.");
        }

        var given = request.Forks.ConvertAll(fork => new TopicFork(fork.Id, [.. fork.StartOffsets]));
        if (!TopicForks.AreValid(given))
        {
            return Reject(
                ErrorCode.InvalidRequest, "Forks need rising ids in seconds since 1970, and offsets from 0 on.");
        }

        var forks = topic.History.Forks.Union(TopicForks.Of(given));
        if (forks.All.Sum(fork => fork.StartOffsets.Length) > MaxOffsets)
        {
            return Reject(ErrorCode.InvalidRequest, $"A topic's forks may have {MaxOffsets} offsets in all.");
        }

        var record = HistoryRecords.Create(topic.Id, topic.ContinuedLogId, forks);
        var records = HasOtherForks(topic, record) ? BeginLeaderEpochs(topic).Prepend(record) : [];
        return new Decision([.. records], new AddForksResponse());
    }

    public static bool HasOtherForks(TopicImage topic, LogHistoryRecord record) =>
        HistoryRecords.Read(record).Forks.ToString() != topic.History.Forks.ToString();

    /// <summary>Readers reload the forks when they see a new leader epoch. Naming the same leader begins one.</summary>
    public static IEnumerable<IMessage> BeginLeaderEpochs(TopicImage topic) => topic.Partitions.Select(
        (partition, index) =>
            new PartitionChangeRecord { TopicId = topic.Id, PartitionId = index, Leader = partition.Leader });

    private static Decision Reject(ErrorCode error, string reason) =>
        Decision.Reject(new AddForksResponse { ErrorCode = error, ErrorMessage = ErrorText.Clip(reason) });
}
