using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Image;

/// <summary>Converts between a topic's <see cref="LogHistory"/> and its record.</summary>
internal static class HistoryRecords
{
    public static LogHistoryRecord Create(Guid topicId, Guid continuedLogId, TopicForks forks) => new()
    {
        TopicId = topicId,
        ContinuedLogId = continuedLogId,
        Forks =
        [
            .. forks.All.Select(
                fork => new LogHistoryRecord.Fork { Id = fork.Id, StartOffsets = [.. fork.StartOffsets] }),
        ],
    };

    /// <summary>The record that notes from where new records of the topic reuse offsets.</summary>
    public static LogHistoryRecord AddFork(TopicImage topic, DateTimeOffset time, IEnumerable<long> startOffsets) =>
        Create(topic.Id, topic.ContinuedLogId, topic.History.Forks.Add(time, startOffsets));

    public static LogHistory Read(LogHistoryRecord record) => new(
        record.TopicId,
        record.ContinuedLogId == Guid.Empty ? record.TopicId : record.ContinuedLogId,
        TopicForks.Of(record.Forks.Select(fork => new TopicFork(fork.Id, [.. fork.StartOffsets]))));
}
