using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Streams;

namespace Milena.Sql.Server.Transactions;

/// <summary>The end offsets up to which a transaction reads each topic. Thread-safe.</summary>
/// <remarks>
/// The last stable offsets would not do: the markers of a transaction reach its partitions one by one, and another open
/// transaction may hide its records in some of them. So the snapshot begins with the high watermarks, waits until the
/// transactions below them have ended, and moves the ends past the rest of their records. A view needs none of
/// that: it ends at its latest cut.
/// </remarks>
internal sealed class Snapshot
{
    /// <summary>Each move of the ends can take in a part of further transactions.</summary>
    private const int MaxMoves = 10;

    private readonly TransactionHost _host;
    private readonly Action<string> _warn;
    private readonly SemaphoreSlim _gate = new(1);
    private readonly Dictionary<string, TopicEnds> _ends = [];
    private readonly HashSet<string> _offlineTopics = [];

    /// <summary>The high watermarks at the time of the snapshot, for the topics whose ends are not final.</summary>
    private readonly Dictionary<string, List<KeyValuePair<TopicPartition, long>>> _highWatermarks = [];

    /// <summary>The topics of which the snapshot may hold a part of a transaction, until the user is warned.</summary>
    private readonly HashSet<string> _unsettledTopics = [];

    private Snapshot(TransactionHost host, Action<string> warn)
    {
        _host = host;
        _warn = warn;
    }

    private PartitionLogs Logs => _host.Logs;

    private CutFinder Cuts => _host.Reader.Cuts;

    /// <param name="catalog">Any topic that it does not name gets its ends when it is first read.</param>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public static async Task<Snapshot> TakeAsync(
        TransactionHost host, Catalog catalog, Action<string> warn, CancellationToken cancellation)
    {
        var snapshot = new Snapshot(host, warn);
        await snapshot.FindPartitionsAsync(catalog.Sources.Values.Select(source => source.Topic), cancellation);

        // The views come first, so that none is ahead of its sources.
        var views = snapshot._ends.Keys.Where(snapshot.Cuts.HasCuts).ToList();
        var others = snapshot._ends.Keys.Except(views).ToList();
        await snapshot.FixCutsAsync(views, cancellation);
        await snapshot.FixEndsAsync(others, [.. catalog.Queries.Select(query => query.Sink.Topic)], cancellation);
        return snapshot;
    }

    /// <exception cref="SqlException">The topic could not be reached when the snapshot was taken.</exception>
    public async Task<TopicEnds> GetEndsAsync(string topic, CancellationToken cancellation)
    {
        if (_offlineTopics.Contains(topic))
        {
            throw SqlError.Of(
                SqlError.SerializationFailure,
                $"the snapshot lacks the topic {topic}, because it was out of reach; run the transaction again");
        }

        await _gate.WaitAsync(cancellation);
        try
        {
            if (!_ends.ContainsKey(topic))
            {
                await AddTopicAsync(topic, cancellation);
            }

            await SettleAsync([topic], cancellation);
            if (_unsettledTopics.Remove(topic))
            {
                _warn($"The topic {topic} has open transactions, so the snapshot may hold only a part of a commit.");
            }

            return _ends[topic];
        }
        finally
        {
            _gate.Release();
        }
    }

    private async Task FindPartitionsAsync(IEnumerable<string> topics, CancellationToken cancellation)
    {
        var found = await Logs.Client.Admin.DescribeTopicsAsync(topics.Distinct(), cancellation: cancellation);
        foreach (var (name, topic) in found.Values)
        {
            if (topic.Partitions.All(partition => partition.Leader is not null))
            {
                _ends[name] = new TopicEnds(name, topic.Id, new long[topic.Partitions.Count]);
            }
            else
            {
                _offlineTopics.Add(name);
            }
        }
    }

    private async Task AddTopicAsync(string topic, CancellationToken cancellation)
    {
        var ends = await Logs.FetchEndsAsync(topic, isStable: true, cancellation);
        var cut = Cuts.HasCuts(topic) ? await Cuts.FindEndsAsync(topic, cancellation) : null;
        _ends[topic] = ends;
        if (cut is not null)
        {
            SetEnds(cut);
        }
    }

    private async Task FixCutsAsync(List<string> views, CancellationToken cancellation)
    {
        var requests = views.ConvertAll(topic => Cuts.FindEndsAsync(topic, cancellation));
        foreach (var (topic, request) in views.Zip(requests))
        {
            try
            {
                SetEnds(await request);
            }
            catch (ClientException)
            {
                // Only a transaction that reads this view has to fail.
                _offlineTopics.Add(topic);
            }
        }
    }

    /// <param name="sinks">
    /// A busy query always has an open transaction. It writes one topic, so only its readers have to wait for it.
    /// </param>
    private async Task FixEndsAsync(List<string> topics, HashSet<string> sinks, CancellationToken cancellation)
    {
        // A transaction with records below the stable offsets has written all its records before the second request.
        var partitions = topics.SelectMany(topic => _ends[topic].Partitions).ToList();
        SetEnds(await Logs.FetchEndsAsync(partitions, isStable: true, cancellation));
        var highWatermarks = await Logs.FetchEndsAsync(partitions, isStable: false, cancellation);
        foreach (var topic in highWatermarks.GroupBy(end => end.Key.Topic))
        {
            _highWatermarks[topic.Key] = [.. topic];
        }

        await SettleAsync([.. topics.Except(sinks)], cancellation);
    }

    /// <summary>Moves the ends of topics that are not final yet, from their stable offsets.</summary>
    private async Task SettleAsync(List<string> topics, CancellationToken cancellation)
    {
        var cut = topics.SelectMany(topic => _highWatermarks.GetValueOrDefault(topic) ?? []).ToDictionary();
        var settled = cut.Keys.ToDictionary(key => key, key => _ends[key.Topic][key.Partition]);
        await IncludeWholeTransactionsAsync(settled, cut, cancellation);
        SetEnds(settled);
        topics.ForEach(topic => _highWatermarks.Remove(topic));
    }

    private void SetEnds(IReadOnlyDictionary<TopicPartition, long> ends)
    {
        foreach (var (partition, end) in ends)
        {
            _ends[partition.Topic].Offsets[partition.Partition] = end;
        }
    }

    /// <param name="settled">Offsets whose transactions lie wholly below the cut. They advance to the result.</param>
    private async Task IncludeWholeTransactionsAsync(
        Dictionary<TopicPartition, long> settled, Dictionary<TopicPartition, long> cut, CancellationToken cancellation)
    {
        var movable = settled.Keys.ToHashSet();
        var included = new HashSet<(long ProducerId, short Epoch)>();
        for (var move = 0; move < MaxMoves; move++)
        {
            var added = cut.Where(end => end.Value > settled[end.Key]).ToDictionary();
            foreach (var (partition, stable) in await _host.Stable.WaitAsync(added, ended: null, cancellation))
            {
                added[partition] = stable;
                movable.Remove(partition);
                _unsettledTopics.Add(partition.Topic);
            }

            var spans = added.Select(end => new LogSpan(end.Key, settled[end.Key], end.Value)).ToList();
            spans.ForEach(span => settled[span.Partition] = span.EndOffset);
            var transactions = await ReadTransactionalBatchesAsync(spans, cancellation)
                .Select(batch => batch.Transaction)
                .Where(included.Add)
                .ToHashSetAsync(cancellationToken: cancellation);
            if (transactions.Count == 0)
            {
                return;
            }

            var latest = await Logs.FetchEndsAsync(movable, isStable: false, cancellation);
            var laterSpans = latest.Select(end => new LogSpan(end.Key, settled[end.Key], end.Value));
            cut = [];
            await foreach (var batch in ReadTransactionalBatchesAsync(laterSpans, cancellation))
            {
                if (transactions.Contains(batch.Transaction))
                {
                    cut[batch.Partition] = batch.EndOffset;
                }
            }
        }

        foreach (var partition in cut.Keys)
        {
            _unsettledTopics.Add(partition.Topic);
        }
    }

    /// <remarks>Each transaction of SQL has a producer epoch of its own (KIP-890).</remarks>
    private IAsyncEnumerable<TransactionalBatch> ReadTransactionalBatchesAsync(
        IEnumerable<LogSpan> spans, CancellationToken cancellation) =>
        Logs.ReadBatchesAsync(spans, cancellation)
            .Where(batch => batch.Header is { IsTransactional: true, IsControl: false })
            .Select(batch => new TransactionalBatch(
                batch.Partition, (batch.Header.ProducerId, batch.Header.ProducerEpoch), batch.Header.NextOffset));

    private readonly record struct TransactionalBatch(
        TopicPartition Partition, (long ProducerId, short Epoch) Transaction, long EndOffset);
}
