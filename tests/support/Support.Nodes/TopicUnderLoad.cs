using System.Net.Sockets;
using Milena.Model;

namespace Milena.Support.Nodes;

/// <summary>
/// Produces records to a topic all the time, each known by its timestamp, and afterwards tells how many acknowledged
/// ones are missing.
/// </summary>
/// <example>
/// <code>
/// await using var load = new TopicUnderLoad(cluster, "orders", partitions: 3, askedAt: 1);
/// await cluster.StopAsync(2);
/// Assert.Equal(0, await load.LostAsync(askedAt: 1));
/// </code>
/// </example>
public sealed class TopicUnderLoad : IAsyncDisposable
{
    /// <summary>
    /// The timestamp of records that are not counted. Those of the others follow it: were they from long ago, retention
    /// would delete them.
    /// </summary>
    private readonly long _baseTimestampMs = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();

    private readonly InProcessCluster _cluster;
    private readonly string _topic;
    private readonly int _partitions;
    private readonly Recorded<long> _acknowledged = [];
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _producing;

    /// <param name="askedAt">The node that says who leads; it must run for as long as the load does.</param>
    public TopicUnderLoad(InProcessCluster cluster, string topic, int partitions, int askedAt)
    {
        _cluster = cluster;
        _topic = topic;
        _partitions = partitions;
        _producing = Task.Run(() => ProduceAsync(askedAt));
    }

    /// <summary>How many records were acknowledged so far.</summary>
    public int Acknowledged => _acknowledged.Count;

    /// <summary>Completes when so many further records are acknowledged.</summary>
    public Task WhenMoreAreAcknowledgedAsync(int count) => _acknowledged.WhenCountAsync(Acknowledged + count);

    /// <summary>
    /// Ends the load, reads the topic to its end, and counts the acknowledged records that are not there.
    /// </summary>
    public async Task<int> LostAsync(int askedAt)
    {
        await _stopping.CancelAsync();
        await _producing;
        var found = new HashSet<long>();
        for (var partition = 0; partition < _partitions; partition++)
        {
            // A new leader's high watermark may lag. Once it acknowledges a record, it serves all earlier ones too.
            await Wait.UntilAsync(
                () => TryProduce(askedAt, partition, _baseTimestampMs),
                () => $"{_topic}-{partition} takes a last record");
            await Wait.UntilAsync(
                () => TryRead(askedAt, partition, found), () => $"{_topic}-{partition} is read to its end");
        }

        return _acknowledged.Count(id => !found.Contains(id));
    }

    /// <summary>Ends the load.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _producing;
        _stopping.Dispose();
    }

    private async Task ProduceAsync(int askedAt)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        for (var id = _baseTimestampMs + 1; !_stopping.IsCancellationRequested; id++)
        {
            // A record whose partition has just got another leader is not acknowledged, and may be missing.
            if (TryProduce(askedAt, (int)(id % _partitions), id))
            {
                _acknowledged.Add(id);
            }

            await pace.WaitForNextTickAsync();
        }
    }

    private bool TryProduce(int askedAt, int partition, long id)
    {
        var leader = _cluster.DescribeAll(askedAt, _topic)[partition].LeaderId;
        try
        {
            return leader > 0
                && _cluster.Produce(leader, _topic, partition, Batches.Plain(timestampMs: id)) == ErrorCode.None;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            // The test has just stopped the leader.
            return false;
        }
    }

    /// <returns>False where the leader changes meanwhile.</returns>
    private bool TryRead(int askedAt, int partition, HashSet<long> found)
    {
        for (long offset = 0; ;)
        {
            var leader = _cluster.DescribeAll(askedAt, _topic)[partition].LeaderId;
            if (leader <= 0)
            {
                return false;
            }

            var response = _cluster.Fetch(leader, _topic, partition: partition, offset: offset);
            if (response.ErrorCode is ErrorCode.NotLeaderOrFollower or ErrorCode.UnknownTopicOrPartition)
            {
                return false;
            }

            if (response.ErrorCode != ErrorCode.None)
            {
                throw new InvalidOperationException(
                    $"Broker {leader} answers {response.ErrorCode} for offset {offset} of {_topic}-{partition}.");
            }

            var batches = BatchesIn(response.Records.Memory).ToList();
            foreach (var batch in batches)
            {
                found.Add(batch.BaseTimestamp);
                offset = batch.BaseOffset + batch.LastOffsetDelta + 1;
            }

            if (batches.Count == 0)
            {
                if (offset != response.HighWatermark)
                {
                    throw new InvalidOperationException(
                        $"Broker {leader} sends nothing from offset {offset} of {_topic}-{partition} on, below the high watermark {response.HighWatermark}.");
                }

                return true;
            }
        }
    }

    private static IEnumerable<RecordBatchHeader> BatchesIn(ReadOnlyMemory<byte> bytes)
    {
        while (RecordBatchHeader.TryRead(bytes.Span, out var header) == ErrorCode.None
            && header.BatchLength + RecordBatchHeader.LogOverhead <= bytes.Length)
        {
            yield return header;
            bytes = bytes[(header.BatchLength + RecordBatchHeader.LogOverhead)..];
        }
    }
}
