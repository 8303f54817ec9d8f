using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Recovery;

/// <summary>One of a query's topics as it is now, beside the mark that says what the query expects of it.</summary>
/// <param name="MarkedAt">Stands in for the version of a mark that has none, as in a query of ksqlDB.</param>
internal sealed record MarkedLog(TopicDescription Topic, LogHistory History, LogMark Mark, DateTimeOffset? MarkedAt)
{
    public string Name => Topic.Name;

    public IEnumerable<TopicPartition> Partitions =>
        Enumerable.Range(0, Topic.Partitions.Count).Select(index => new TopicPartition(Name, index));

    /// <summary>Whether the topic was created again, and does not continue the marked log.</summary>
    public bool IsAnotherLog =>
        !History.Continues(Mark.Version is null ? Mark.TopicId : LogVersion.Parse(Mark.Version).LogId);

    /// <summary>Whether it is not the marked topic itself. It may still be a copy of its log.</summary>
    public bool IsAnotherTopic => Mark.TopicId != Guid.Empty && Mark.TopicId != History.TopicId;

    public bool HasDiverged => Partitions.Any(partition => FindDivergence(partition.Partition) is not null);

    /// <returns>The topics that exist, by name.</returns>
    public static Task<Dictionary<string, MarkedLog>> ReadAsync(
        AdminClient admin, Plan query, IEnumerable<string> topics, CancellationToken cancellation) =>
        ReadAsync(admin, topics, topic => GetMark(query, topic), query.CreatedAt, cancellation);

    /// <returns>The topics that exist, by name.</returns>
    public static async Task<Dictionary<string, MarkedLog>> ReadAsync(
        AdminClient admin,
        IEnumerable<string> topics,
        Func<string, LogMark> getMark,
        DateTimeOffset? markedAt,
        CancellationToken cancellation)
    {
        var names = topics.Distinct().ToList();
        var descriptions = await admin.DescribeTopicsAsync(names, cancellation: cancellation);
        var histories = await admin.DescribeLogHistoriesAsync(names, cancellation);
        var errors = descriptions.Errors.Values.Concat(histories.Errors.Values);
        if (errors.FirstOrDefault(error => error.Code != ErrorCode.UnknownTopicOrPartition) is { } failure)
        {
            throw failure;
        }

        return descriptions.Values.Keys.Intersect(histories.Values.Keys).ToDictionary(
            name => name, name => new MarkedLog(descriptions[name], histories[name], getMark(name), markedAt));
    }

    public static LogMark GetMark(Plan query, string topic) => query.Logs?.GetValueOrDefault(topic) ?? LogMark.Unknown;

    /// <summary>Lists offsets, without the partitions that have no leader: the client would wait for one.</summary>
    public static async Task<Dictionary<TopicPartition, long>> ListOffsetsAsync(
        AdminClient admin, IEnumerable<MarkedLog> logs, OffsetSpec spec, CancellationToken cancellation)
    {
        var available =
            from log in logs
            from partition in log.Topic.Partitions
            where partition.Leader is not null
            select new TopicPartition(log.Name, partition.Partition);
        var found = await admin.ListOffsetsAsync(
            available.ToDictionary(partition => partition, _ => spec), cancellation: cancellation);
        found.ThrowIfFailed();
        return found.Values.ToDictionary(offset => offset.Key, offset => offset.Value.Offset ?? 0);
    }

    /// <summary>Where the query's part of a partition starts in the present log; null if that was not saved.</summary>
    public long? FindStart(TopicPartition partition)
    {
        if (IsAnotherLog || partition.Partition >= Mark.Starts.Count)
        {
            return null;
        }

        return Math.Min(Mark.Starts[partition.Partition], FindDivergence(partition.Partition) ?? long.MaxValue);
    }

    /// <summary>Whether records of the query's part have been deleted.</summary>
    public bool HasLostStart(IReadOnlyDictionary<TopicPartition, long> logStarts) =>
        Partitions.Any(partition => logStarts.GetValueOrDefault(partition) > (FindStart(partition) ?? 0));

    /// <summary>Marks the present log. The query's part of it starts no earlier than the given offsets.</summary>
    public LogMark CreateMark(IReadOnlyDictionary<TopicPartition, long> lowestStarts)
    {
        var starts = Partitions.Select(
            partition => Math.Max(FindStart(partition) ?? 0, lowestStarts.GetValueOrDefault(partition)));
        return new LogMark(History.TopicId, History.Version.ToString(), [.. starts]);
    }

    private long? FindDivergence(int partition)
    {
        if (Mark.Version is not null)
        {
            return History.FindDivergence(partition, LogVersion.Parse(Mark.Version));
        }

        return IsAnotherLog ? 0 : History.InferDivergence(partition, isBeyondEnd: false, MarkedAt);
    }
}
