using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>Waits until a query's results reflect all input records that exist now.</summary>
/// <remarks>Progress is read from committed offsets, so it does not matter which nodes run the query.</remarks>
/// <param name="mayContinue">Asked between two polls.</param>
internal sealed class QueryProgress(
    MilenaClient client, Plan plan, string group, TimeSpan pollInterval, Func<bool> mayContinue)
{
    private readonly ViewTopics _topics = new(client);

    /// <returns>False if the caller has ended the wait.</returns>
    public async Task<bool> TryCatchUpAsync(CancellationToken cancellation)
    {
        var sourceTopics = plan.Sources.Select(source => source.Topic).Distinct();
        var sourceRanges = await _topics.FetchOffsetRangesAsync(sourceTopics, isStable: true, cancellation);
        if (!await TryProcessRangesAsync(sourceRanges, cancellation))
        {
            return false;
        }

        // Records may pass through several repartition topics in sequence. Each iteration waits for at least one more
        // hop, so one iteration per internal topic is enough.
        var internalTopics = plan.ListRepartitionTopics(group).ToList();
        for (var round = 0; round < internalTopics.Count && plan.Sources.Count > 0; round++)
        {
            var ranges = await _topics.FetchOffsetRangesAsync(internalTopics, isStable: false, cancellation);
            if (!await TryProcessRangesAsync(ranges, cancellation))
            {
                return false;
            }
        }

        // A transaction's committed offsets may become visible before its output records do.
        await WaitForOpenTransactionsAsync(plan.Sink.Topic, cancellation);
        return true;
    }

    /// <summary>Waits until the query's committed offsets have passed all records in the ranges.</summary>
    private async Task<bool> TryProcessRangesAsync(
        Dictionary<TopicPartition, (long From, long End)> ranges, CancellationToken cancellation)
    {
        while (mayContinue())
        {
            var committed = await client.Admin.ListGroupOffsetsAsync(group, cancellation);

            // Readers see a view's results only up to its latest cut, which may be behind its offsets.
            var cut = plan.Topology.SingleTask is null ? null : ResultCut.FindLatest(committed.Values);
            var unread = new Dictionary<TopicPartition, (long From, long End)>();
            foreach (var (partition, range) in ranges)
            {
                var committedOffset = committed.TryGetValue(partition, out var position) ? position.Offset : 0;
                unread[partition] = (Math.Max(range.From, cut?.FindEnd(partition) ?? committedOffset), range.End);
            }

            // No committed offsets means that the query has not run yet. Keep waiting even if the input is empty,
            // because the query must still create its internal topics and initial rows, such as a count of 0.
            var hasRun = ranges.Count == 0 || (committed.Count > 0 && cut is not { HasInputs: false });
            if (hasRun && !await _topics.HasRecordsAsync(unread, cancellation))
            {
                return true;
            }

            await Task.Delay(pollInterval, cancellation);
        }

        return false;
    }

    /// <summary>Waits until the last stable offsets of a topic have reached its current end offsets.</summary>
    private async Task WaitForOpenTransactionsAsync(string topic, CancellationToken cancellation)
    {
        var written = await _topics.FetchOffsetRangesAsync([topic], isStable: false, cancellation);
        while (true)
        {
            var stable = await _topics.FetchOffsetRangesAsync([topic], isStable: true, cancellation);
            if (stable.All(range => range.Value.End >= written.GetValueOrDefault(range.Key).End))
            {
                return;
            }

            await Task.Delay(pollInterval, cancellation);
        }
    }
}
