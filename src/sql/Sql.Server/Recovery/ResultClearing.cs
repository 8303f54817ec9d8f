using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.Server.Mirroring;
using Milena.Sql.Server.Running;
using Milena.Streams;
using Polly;
using Polly.Retry;

namespace Milena.Sql.Server.Recovery;

/// <summary>Deletes the old results of a query that rebuilds. Any nodes may do it at once, or crash in it.</summary>
/// <remarks>
/// A slow node must not delete new results. So each node first fences the others with a shared transactional id, then
/// fixes the offsets to clear, and then checks that <see cref="RecoveryStep.Cleared"/> is not written yet. If another
/// node has finished before the fence, those offsets hold no rows. If one finishes later, it has fenced this node.
/// </remarks>
/// <param name="cancellation">Cancelled when this node applies the next step of the query.</param>
internal sealed class ResultClearing(
    MilenaClient client, SqlOptions options, SharedCatalog catalog, Plan query, CancellationToken cancellation)
{
    private const int TombstonesPerTransaction = 10_000;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan FirstFencedBackoff = TimeSpan.FromSeconds(2);

    private readonly string _topic = query.Sink.Topic;

    public async Task RunAsync()
    {
        await WaitForQueriesToStopAsync();
        var mark = MarkedLog.GetMark(query, _topic);
        var newMark = mark.KeepsRows ? await MarkRebuildStartsAsync(mark) : await ClearResultsAsync();
        var step = new RecoverQuery(query.Id, query.Group, RecoveryStep.Cleared)
        {
            Logs = new Dictionary<string, LogMark> { [_topic] = newMark },
        };
        await catalog.WriteStepAsync(query, step, cancellation);
    }

    private async Task<LogMark> MarkRebuildStartsAsync(LogMark mark)
    {
        var ranges = (await FixRangesAsync()).OrderBy(range => range.Key.Partition);
        return mark with { RebuildStarts = [.. ranges.Select(range => range.Value.End)] };
    }

    private async Task<LogMark> ClearResultsAsync()
    {
        var ownsResults = query.IsCumulative && catalog.FindWriters(_topic).Count() == 1;
        if (ownsResults && query.Sink.IsTable)
        {
            await ClearTableInTurnAsync();
        }
        else if (ownsResults)
        {
            await ClearStreamAsync();
        }

        var sink = await ReadSinkAsync();
        var ends = (await FixRangesAsync()).ToDictionary(range => range.Key, range => range.Value.End);
        return sink.CreateMark(ends) with { IsRewritten = ownsResults && !query.Sink.IsTable };
    }

    /// <remarks>The readers stop too, so that no join looks up a row while it is deleted.</remarks>
    private async Task WaitForQueriesToStopAsync()
    {
        var readers = catalog.FindReaders(_topic).Where(reader => catalog.Precedes(query, reader));
        foreach (var group in readers.Append(query.Rebuild!.Previous).Select(options.GroupOf))
        {
            while (await QueryPosition.HasMembersAsync(client.Admin, group, cancellation))
            {
                await Task.Delay(PollInterval, cancellation);
            }
        }
    }

    private async Task<MarkedLog> ReadSinkAsync()
    {
        var logs = await MarkedLog.ReadAsync(client.Admin, query, [_topic], cancellation);
        return logs.GetValueOrDefault(_topic)
            ?? throw new SqlException($"The topic {_topic} does not exist. Create it again, or terminate the query.");
    }

    /// <summary>Returns offset ranges of the sink that hold none of the new results.</summary>
    private async Task<Dictionary<TopicPartition, (long From, long End)>> FixRangesAsync()
    {
        var ranges = await new ViewTopics(client).FetchOffsetRangesAsync([_topic], isStable: false, cancellation);
        await catalog.CatchUpAsync(cancellation);
        cancellation.ThrowIfCancellationRequested();
        return ranges;
    }

    private async Task ClearStreamAsync()
    {
        var ends = (await FixRangesAsync()).ToDictionary(range => range.Key, range => (long?)range.Value.End);
        var deleted = await client.Admin.DeleteRecordsAsync(ends, cancellation);
        deleted.ThrowIfFailed();
    }

    /// <summary>After a failure, another node has probably taken over. Growing pauses let it finish.</summary>
    private async Task ClearTableInTurnAsync()
    {
        var pausesBelowMax = (int)Math.Ceiling(Math.Log2(options.MaxRetryBackoff / FirstFencedBackoff));
        var retry = new RetryStrategyOptions
        {
            ShouldHandle = new PredicateBuilder().Handle<ClientException>(TransactionalCommits.IsTransient),
            BackoffType = DelayBackoffType.Exponential,
            Delay = FirstFencedBackoff,
            MaxRetryAttempts = Math.Max(1, pausesBelowMax),
        };
        await new ResiliencePipelineBuilder().AddRetry(retry).Build()
            .ExecuteAsync(async _ => await ClearTableAsync(), cancellation);
    }

    /// <summary>
    /// Results keep the times of their input. A tombstone in another partition must be older, or it would hide them.
    /// </summary>
    /// <returns>Null for the current time.</returns>
    private DateTimeOffset? ChooseTombstoneTime(byte[] key, int partition, TopicView topic)
    {
        var isMisplaced = query.Sink.Window is null && topic.FindPartitionOfKey(key) != partition;
        return isMisplaced ? DateTimeOffset.UnixEpoch : null;
    }

    private async Task ClearTableAsync()
    {
        await using var producer =
            client.CreateProducer(new ProducerOptions { TransactionalId = $"{options.GroupOf(query)}-clearing" });
        var fence = await producer.BeginTransactionAsync(cancellation);
        await fence.DisposeAsync();

        var sink = await ReadSinkAsync();
        var view = await client.Cluster.GetTopicAsync(_topic, cancellation);
        foreach (var (partition, (from, end)) in await FixRangesAsync())
        {
            using var memory = new MemoryAccount(options.Memory, $"To be rebuilt, the table in the topic {_topic}");
            var start = Math.Max(from, sink.FindStart(partition) ?? 0);
            var keys = await new LogScanner(client, cancellation).ReadKeysAsync(partition, start, end, memory);
            foreach (var chunk in keys.Chunk(TombstonesPerTransaction))
            {
                await using var transaction = await producer.BeginTransactionAsync(cancellation);
                foreach (var key in chunk)
                {
                    await producer.PostAsync(
                        _topic,
                        key,
                        value: null,
                        partition: partition.Partition,
                        timestamp: ChooseTombstoneTime(key, partition.Partition, view),
                        cancellation: cancellation);
                }

                await transaction.CommitAsync(cancellation);
            }
        }
    }
}
