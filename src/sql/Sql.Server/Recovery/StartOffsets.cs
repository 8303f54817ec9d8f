using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Recovery;

/// <summary>Saves in which logs and where a query starts, and finds those places again.</summary>
internal sealed class StartOffsets(MilenaClient client)
{
    /// <summary>Marks the topics of a query that has saved only its start offsets, and no log versions.</summary>
    /// <param name="sinkId">The id of the sink's topic; null if it is unknown.</param>
    public static AddQuery MarkTopicIds(AddQuery query, IEnumerable<Source> inputs, Guid? sinkId)
    {
        var marks = inputs.Select(source => source.Topic).Distinct()
            .ToDictionary(topic => topic, topic => MarkSavedStart(query, topic));
        if (sinkId is { } id)
        {
            marks[query.Sink.Topic] = LogMark.Unknown with { TopicId = id };
        }

        return query with { Logs = marks };
    }

    /// <summary>Marks the topics of a new query. Records that its sink already has are not the query's.</summary>
    public async Task<AddQuery> MarkLogsAsync(AddQuery query, CancellationToken cancellation)
    {
        var sources = query.Planned?.From.Sources ?? query.PlannedView!.Value.View.Sources;
        var inputs = sources.Select(source => source.Topic).ToList();
        var marks = await CreateMarksAsync(inputs, OffsetSpec.Earliest);
        if (!inputs.Contains(query.Sink.Topic))
        {
            await new ViewTopics(client).FindTopicIdAsync(query.Sink.Topic, cancellation);
            marks = marks.Concat(await CreateMarksAsync([query.Sink.Topic], OffsetSpec.Latest)).ToDictionary();
        }

        return query with { Logs = marks };

        async Task<Dictionary<string, LogMark>> CreateMarksAsync(List<string> topics, OffsetSpec start)
        {
            var logs = await MarkedLog.ReadAsync(
                client.Admin, topics, topic => MarkSavedStart(query, topic), markedAt: null, cancellation);
            var offsets = await MarkedLog.ListOffsetsAsync(client.Admin, logs.Values, start, cancellation);
            return logs.ToDictionary(log => log.Key, log => log.Value.CreateMark(offsets));
        }
    }

    /// <summary>Where to read partitions without a committed offset. The others start at their first record.</summary>
    public async Task<IReadOnlyDictionary<TopicPartition, long>> FindAsync(Plan query, CancellationToken cancellation)
    {
        if (query is { IsTakenOver: true, Topology.Stores.Count: 0, Logs: null })
        {
            return await FindTakeoverStartsAsync(query, cancellation);
        }

        // An explicit start is committed at once, which shows that the query has run and what it has missed.
        var commitsAllStarts = query.IsCumulative || query.Rebuild is not null;
        var topics = query.Sources.Select(source => source.Topic)
            .Where(topic => commitsAllStarts || query.Begins?.ContainsKey(topic) == true);
        var logs = await MarkedLog.ReadAsync(client.Admin, query, topics, cancellation);
        var starts =
            from log in logs.Values
            from partition in log.Partitions
            let start = log.FindStart(partition)
            where start is not null
            select KeyValuePair.Create(partition, start.Value);
        return starts.ToDictionary();
    }

    private static LogMark MarkSavedStart(AddQuery query, string topic) =>
        query.Begins?.GetValueOrDefault(topic) is { } start
            ? new LogMark(start.Id ?? Guid.Empty, Version: null, start.Offsets)
            : LogMark.Unknown;

    /// <summary>ksqlDB saves no start offsets, so the time of its statement stands in for them.</summary>
    private async Task<Dictionary<TopicPartition, long>> FindTakeoverStartsAsync(
        Plan query, CancellationToken cancellation)
    {
        var starts = new Dictionary<TopicPartition, long>();
        var creation = query.CreatedAt is { } time ? OffsetSpec.At(time) : OffsetSpec.Latest;
        foreach (var source in query.Sources.Where(source => QueryOptions.BeginsAtEnd(source, query.Settings)))
        {
            var ends = await client.Admin.ListOffsetsAsync(
                source.Topic, OffsetSpec.Latest, readCommitted: true, cancellation);
            var firstNewer = await client.Admin.ListOffsetsAsync(source.Topic, creation, cancellation: cancellation);
            foreach (var (index, end) in ends)
            {
                starts[new TopicPartition(source.Topic, index)] = firstNewer[index].Offset ?? end.Offset ?? 0;
            }
        }

        return starts;
    }
}
