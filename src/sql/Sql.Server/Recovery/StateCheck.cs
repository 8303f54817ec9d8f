using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Server.Mirroring;
using Milena.Sql.Server.Running;
using Milena.Sql.Server.Status;
using Milena.Streams;

namespace Milena.Sql.Server.Recovery;

/// <summary>Why a query's state, offsets and results do not belong together.</summary>
/// <param name="Reason">A clause about the query, for the user.</param>
/// <param name="CanKeepState">Whether the query can run on, though its results may be off.</param>
internal sealed record Mismatch(string Reason, bool CanKeepState = false);

/// <summary>Compares the topics and offsets of a query with what its state expects, at one moment.</summary>
/// <param name="logs">The query's sources, sink and internal topics that exist.</param>
internal sealed class StateCheck(
    MilenaClient client,
    Plan query,
    string group,
    IReadOnlyDictionary<string, MarkedLog> logs,
    IReadOnlyDictionary<TopicPartition, long> logStarts,
    IReadOnlyDictionary<TopicPartition, CommittedOffset> committed)
{
    public Plan Query => query;

    public IReadOnlyDictionary<string, MarkedLog> Logs => logs;

    /// <summary>Lacks the partitions without a leader.</summary>
    public IReadOnlyDictionary<TopicPartition, long> LogStarts => logStarts;

    public bool HasOffsets => committed.Count > 0;

    public IEnumerable<CommittedOffset> Offsets => committed.Values;

    public DropTotals Drops => DropTotals.Read(committed, query);

    public MarkedLog? Sink => logs.GetValueOrDefault(query.Sink.Topic);

    /// <summary>Whether new rows of a table go to other partitions than the rows that they replace.</summary>
    public bool HasSinkGrown => query.Sink.IsTable
        && Sink is { IsAnotherLog: false, Mark.Starts.Count: > 0 } sink
        && sink.Topic.Partitions.Count > sink.Mark.Starts.Count;

    public IEnumerable<MarkedLog> Inputs => logs.Values.Where(log => query.Reads(log.Name));

    /// <summary>The inputs whose partitions no longer match those of the state that is kept for them.</summary>
    public IEnumerable<MarkedLog> ResizedInputs => Inputs.Where(IsResized);

    public IEnumerable<MarkedLog> RepartitionTopics => FindLogs(query.ListRepartitionTopics(group));

    /// <summary>Whether the results were copied without offsets and state, as by a forced cutover.</summary>
    public bool HasOnlyCopiedResults =>
        Sink is { HasDiverged: true } && !HasOffsets && !FindLogs(query.ListInternalTopics(group)).Any();

    private bool AreOnlyInputsNew => Inputs.All(log => log.IsAnotherLog) && Sink is not { IsAnotherLog: true };

    public static async Task<StateCheck> ReadAsync(
        MilenaClient client, Plan query, string group, CancellationToken cancellation)
    {
        var topics = query.Sources.Append(query.Sink).Select(source => source.Topic)
            .Concat(query.ListInternalTopics(group));
        var logs = await MarkedLog.ReadAsync(client.Admin, query, topics, cancellation);

        // Read the log starts before the offsets, so that a running query does not seem overtaken.
        var logStarts = await MarkedLog.ListOffsetsAsync(client.Admin, logs.Values, OffsetSpec.Earliest, cancellation);
        var committed = await client.Admin.ListGroupOffsetsAsync(group, cancellation);
        return new StateCheck(client, query, group, logs, logStarts, committed);
    }

    /// <returns>Null if the gap may be only a transaction's marker, or a user has accepted it.</returns>
    public static Mismatch? FindGap(Plan query, TopicPartition partition, long offset, long logStart)
    {
        var mark = MarkedLog.GetMark(query, partition.Topic);
        var firstUnread = Math.Max(offset, mark.Starts.ElementAtOrDefault(partition.Partition));
        if (DropCause.ForSkippedOffsets(partition.Topic, partition.Partition, firstUnread, logStart) is null)
        {
            return null;
        }

        return new Mismatch(
            $"the offsets {firstUnread} to {logStart - 1} of {partition} were deleted before it read them",
            CanKeepState: true);
    }

    /// <summary>Whether every record of a topic counts. A table's records may go, as its rows do.</summary>
    public static bool NeedsAllRecords(Plan query, string topic) =>
        query.IsCumulative && query.Sources.Any(source => source.Topic == topic && !source.IsTable);

    /// <remarks>What rules out keeping the state is looked for first.</remarks>
    public async Task<Mismatch?> FindMismatchAsync(CancellationToken cancellation)
    {
        if (query.Outdated is { } outdated)
        {
            return new Mismatch(outdated.Reason, outdated.CanKeepState);
        }

        if (query.Sources.Any(source => !logs.ContainsKey(source.Topic)))
        {
            // The query waits for the topic, and its status says so.
            return null;
        }

        return FindRewrittenInput()
            ?? FindLostTopic()
            ?? FindChangedPartitions()
            ?? await FindLostOffsetsAsync(cancellation)
            ?? FindDivergedLog();
    }

    /// <summary>Finds input that is gone. Only a stopped query's offsets tell: a running one is further.</summary>
    public Mismatch? FindUnreadLoss()
    {
        // A copy of a repartition topic may have been purged further than the offsets that were copied with it.
        var needed = Inputs.Where(log => NeedsAllRecords(query, log.Name))
            .Concat(RepartitionTopics.Where(log => log.HasDiverged));
        var gaps =
            from log in needed
            from partition in log.Partitions
            let offset = committed.ContainsKey(partition) ? committed[partition].Offset : log.FindStart(partition)
            where offset is not null
            select FindGap(query, partition, offset.Value, logStarts.GetValueOrDefault(partition));
        return gaps.FirstOrDefault(gap => gap is not null);
    }

    /// <summary>
    /// Whether the results stand for what a topic holds. In contrast, ksqlDB's aggregates count all records that a
    /// stream has ever had, so they continue when its topic is created again.
    /// </summary>
    public bool ReflectsContentsOf(MarkedLog input) => query.View is not null || !NeedsAllRecords(query, input.Name);

    /// <summary>Whether the query has offsets in an input, or its sink has records.</summary>
    public async Task<bool> HasUsedAsync(MarkedLog log, CancellationToken cancellation) =>
        query.Reads(log.Name) ? HasOffsetsIn(log) : await HasRecordsAsync([log], cancellation);

    public bool HasOffsetsIn(MarkedLog input) => input.Partitions.Any(committed.ContainsKey);

    private IEnumerable<MarkedLog> FindLogs(IEnumerable<string> topics) =>
        topics.Where(logs.ContainsKey).Select(topic => logs[topic]);

    private bool IsResized(MarkedLog input)
    {
        var count = input.Topic.Partitions.Count;
        if (query.View is not { } view)
        {
            return !query.Topology.HasOneTask && ListChangelogsOf(input)
                .Select(topic => logs.GetValueOrDefault(topic)?.Topic.Partitions.Count ?? input.Mark.Starts.Count)
                .Any(expectedCount => expectedCount > 0 && expectedCount != count);
        }

        if (!query.HasState || count == view.Partitions.GetValueOrDefault(input.Name, 1))
        {
            return false;
        }

        // A single task, and state behind a repartition topic, take rows from any partitions. But a watermark that has
        // not waited for a partition would drop its first rows.
        return view.Grace is not null || (query.Topology.SingleTask is null && ListChangelogsOf(input).Any());
    }

    /// <summary>Lists the changelogs of the tasks that read an input.</summary>
    private IEnumerable<string> ListChangelogsOf(MarkedLog input)
    {
        var names = query.Topology.CreateTopicNames(group);
        return Subtopology.SplitTopology(query.Topology)
            .Where(subtopology => subtopology.Sources.Any(source => source.Reads(input.Name, names)))
            .SelectMany(subtopology => subtopology.Stores)
            .Where(store => query.Topology.Stores[store].IsLogged)
            .Select(store => names.GetChangelogTopic(store));
    }

    private Mismatch? FindRewrittenInput()
    {
        var rewritten = Inputs.FirstOrDefault(log => query.IsCumulative && log.Mark.IsRewritten);
        return rewritten is null ? null : new Mismatch($"the topic {rewritten.Name}, which it reads, was rebuilt");
    }

    private Mismatch? FindLostTopic()
    {
        if (query.View is not null && Sink is null)
        {
            return new Mismatch($"its topic {query.Sink.Topic} was deleted");
        }

        // Internal topics are created before the first commit.
        var lost = query.ListInternalTopics(group).FirstOrDefault(topic => HasOffsets && !logs.ContainsKey(topic));
        return lost is null ? null : new Mismatch($"the topic {lost} with its state is missing");
    }

    private Mismatch? FindChangedPartitions()
    {
        if (ResizedInputs.FirstOrDefault() is not { } input)
        {
            return null;
        }

        return new Mismatch(
            $"the topic {input.Name} now has {input.Topic.Partitions.Count} partitions, which its state does not fit");
    }

    private async Task<Mismatch?> FindLostOffsetsAsync(CancellationToken cancellation)
    {
        // Deleting a topic deletes its offsets too.
        if (HasOffsets || AreOnlyInputsNew || !await HasRunAsync(cancellation))
        {
            return null;
        }

        // Another node may be committing for the first time right now.
        var stableOffsets = await client.Admin.ListGroupOffsetsAsync([group], requireStable: true, cancellation);
        if (stableOffsets[group].Count > 0)
        {
            return null;
        }

        return new Mismatch($"its topic has rows, but the group {group} has no offsets");
    }

    private async Task<bool> HasRunAsync(CancellationToken cancellation)
    {
        if (query.View is not null)
        {
            return await HasRecordsAsync([Sink!], cancellation);
        }

        // Others may write to the sink too, so it counts only if it was copied here without the state. Without
        // transactions, a running query writes its state before its first offsets.
        var witnesses = FindLogs(query.ListChangelogs(group));
        if (Sink is { IsAnotherTopic: true })
        {
            witnesses = witnesses.Append(Sink);
        }

        return await HasRecordsAsync([.. witnesses], cancellation)
            && !await QueryPosition.HasMembersAsync(client.Admin, group, cancellation);
    }

    private async Task<bool> HasRecordsAsync(List<MarkedLog> written, CancellationToken cancellation)
    {
        if (written.Count == 0)
        {
            return false;
        }

        var topics = new ViewTopics(client);
        var ranges = await topics.FetchOffsetRangesAsync(written.Select(log => log.Name), isStable: true, cancellation);
        foreach (var (partition, (from, end)) in ranges.ToList())
        {
            ranges[partition] = (Math.Max(from, logs[partition.Topic].FindStart(partition) ?? 0), end);
        }

        return await topics.HasRecordsAsync(ranges, cancellation);
    }

    private Mismatch? FindDivergedLog()
    {
        if (!query.IsCumulative)
        {
            return null;
        }

        if (HasSinkGrown)
        {
            return new Mismatch($"its topic {query.Sink.Topic} has got more partitions", CanKeepState: true);
        }

        var diverged = Sink is { HasDiverged: true } ? Sink : Inputs.FirstOrDefault(HasInputDiverged);
        if (diverged is null)
        {
            return null;
        }

        var cause = diverged.IsAnotherLog ? "was created again" : "comes from a restore or a forced cutover";
        return new Mismatch($"the topic {diverged.Name} {cause}", CanKeepState: HasOffsets);
    }

    /// <remarks>The forced cutover of a copy that the query has read all along changes no record.</remarks>
    private bool HasInputDiverged(MarkedLog input) =>
        input.IsAnotherLog ? ReflectsContentsOf(input) : input.HasDiverged && input.IsAnotherTopic;
}
