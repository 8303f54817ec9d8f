using System.Collections.Concurrent;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client;

/// <summary>A batch that was taken from its queue to be sent.</summary>
internal readonly record struct ReadyBatch(PartitionQueue Queue, ProducerBatch Batch);

/// <summary>
/// Sends batches to their leader in Produce requests, and passes exactly one result for each to the
/// <see cref="BatchCompleter"/>.
/// </summary>
internal sealed class ProduceDispatcher(
    ClusterLink cluster,
    ProducerOptions options,
    BatchCompleter completer,
    LeaderRefresher leaders,
    SenderSignal signal)
{
    /// <summary>The number of requests without a response, by broker.</summary>
    private readonly ConcurrentDictionary<int, int> _inFlight = new();

    /// <summary>
    /// The number of requests that wait for a connection, by broker. No further request is sent to such a broker,
    /// because it could overtake them.
    /// </summary>
    private readonly ConcurrentDictionary<int, int> _connecting = new();

    public bool CanSendTo(int broker) =>
        _inFlight.GetValueOrDefault(broker) < options.MaxInFlight && _connecting.GetValueOrDefault(broker) == 0;

    /// <summary>
    /// Sends the batches in as few requests as <see cref="ProducerOptions.MaxRequestBytes"/> allows. Does not wait for
    /// them.
    /// </summary>
    public void Send(int leader, List<ReadyBatch> batches)
    {
        var start = 0;
        while (start < batches.Count)
        {
            long bytes = batches[start].Batch.UncompressedBytes;
            var end = start + 1;
            while (end < batches.Count && bytes + batches[end].Batch.UncompressedBytes <= options.MaxRequestBytes)
            {
                bytes += batches[end].Batch.UncompressedBytes;
                end++;
            }

            _inFlight.AddOrUpdate(leader, 1, static (_, count) => count + 1);
            _ = SendProduceRequestAsync(leader, batches[start..end]);
            start = end;
        }
    }

    // Nothing awaits this task, so every error must be passed to the records' callers.
    private async Task SendProduceRequestAsync(int leader, List<ReadyBatch> batches)
    {
        try
        {
            var view = cluster.View;
            var sending =
                await EnqueueOnConnectionAsync(leader, CreateProduceRequest(batches, view)).ConfigureAwait(false);
            if (options.Acks == 0)
            {
                await sending.ConfigureAwait(false);
                CompleteBatches(batches, new BatchResult(ErrorCode.None));
                return;
            }

            using var response = await ((Task<Answer<ProduceResponse>>)sending).ConfigureAwait(false);
            foreach (var (queue, batch) in batches)
            {
                completer.Complete(queue, batch, FindPartitionResult(queue.Partition, response.Message, view));
            }
        }
        catch (Exception e) when (Errors.IsLostConnection(e))
        {
            leaders.RequestRefresh();
            cluster.MarkUnresponsive(leader);
            CompleteBatches(batches, new BatchResult(ErrorCode.NetworkException, e.Message, HasResponse: false));
        }
        catch (Exception e)
        {
            var code = e switch
            {
                NotSupportedException or OperationCanceledException or ObjectDisposedException =>
                    ErrorCode.UnsupportedVersion,
                _ => ErrorCode.UnknownServerError,
            };
            CompleteBatches(batches, new BatchResult(code, e.Message, HasResponse: false));
        }
        finally
        {
            _inFlight.AddOrUpdate(leader, 0, static (_, count) => count - 1);
            signal.Set();
            foreach (var (queue, _) in batches)
            {
                completer.FailIfClosed(queue);
            }
        }
    }

    private ProduceRequest CreateProduceRequest(List<ReadyBatch> batches, ClusterView view) => new()
    {
        TransactionalId = options.TransactionalId,
        Acks = options.Acks,
        TimeoutMs = (int)cluster.Options.RequestTimeout.TotalMilliseconds,
        TopicData =
        [
            .. batches.GroupBy(ready => ready.Queue.Partition.Topic).Select(topic => new ProduceRequest.TopicProduceData
            {
                Name = topic.Key,
                TopicId = view.Topics.GetValueOrDefault(topic.Key)?.Id ?? Guid.Empty,
                PartitionData = [.. topic.Select(ready => new ProduceRequest.PartitionProduceData
                {
                    Index = ready.Queue.Partition.Partition,
                    Records = new Records(
                        ready.Batch.GetBytesToSend(ready.Queue.Producer.Id, ready.Queue.Producer.Epoch))
                })],
            }),
        ],
    };

    /// <summary>Completes when the request is queued on its connection, which fixes its order.</summary>
    /// <returns>
    /// A task that completes with the response. With acks=0, it completes when the request is written.
    /// </returns>
    private async Task<Task> EnqueueOnConnectionAsync(int leader, ProduceRequest request)
    {
        var connecting = cluster.ConnectAsync(leader, ConnectionUse.Producing, cluster.Closing);
        var mustWait = !connecting.IsCompleted;
        if (mustWait)
        {
            _connecting.AddOrUpdate(leader, 1, static (_, count) => count + 1);
        }

        try
        {
            var connection = await connecting.ConfigureAwait(false);
            if (options.Acks == 0)
            {
                return WriteWithoutAckAsync(connection, request);
            }

            return connection.AskAsync<ProduceResponse>(
                ApiKey.Produce, request, cluster.Options.RequestTimeout, cluster.Closing);
        }
        finally
        {
            if (mustWait)
            {
                _connecting.AddOrUpdate(leader, 0, static (_, count) => count - 1);
                signal.Set();
            }
        }
    }

    private async Task WriteWithoutAckAsync(IBrokerConnection connection, ProduceRequest request)
    {
        try
        {
            await connection.TellAsync(ApiKey.Produce, request, cluster.Closing)
                .WaitAsync(cluster.Options.RequestTimeout, cluster.Closing).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            // The broker is not reading. Close the connection here, because with acks=0 no response timeout would close
            // it.
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <param name="view">
    /// The view that the request was made from. Newer versions of the response name a topic only by its id.
    /// </param>
    private static BatchResult FindPartitionResult(TopicPartition partition, ProduceResponse response, ClusterView view)
    {
        var topicId = view.Topics.GetValueOrDefault(partition.Topic)?.Id;
        foreach (var topic in response.Responses)
        {
            var isTopic = string.IsNullOrEmpty(topic.Name) ? topic.TopicId == topicId : topic.Name == partition.Topic;
            if (!isTopic)
            {
                continue;
            }

            foreach (var found in topic.PartitionResponses)
            {
                if (found.Index == partition.Partition)
                {
                    return new BatchResult(found.ErrorCode, found.ErrorMessage, found.BaseOffset, found.RecordErrors);
                }
            }
        }

        return new BatchResult(ErrorCode.NetworkException, "The broker's response leaves the partition out.");
    }

    private void CompleteBatches(List<ReadyBatch> batches, BatchResult result)
    {
        foreach (var (queue, batch) in batches)
        {
            completer.Complete(queue, batch, result);
        }
    }
}
