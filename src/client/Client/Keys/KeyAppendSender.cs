using Milena.Model;
using Milena.Protocol;
using Result = Milena.Protocol.AppendToKeysResponse.KeyAppendResult;

namespace Milena.Client;

/// <summary>Sends conditional appends to one broker. Those that arrive together share a request.</summary>
internal sealed class KeyAppendSender(ClusterLink cluster, int broker) : IThreadPoolWorkItem
{
    /// <summary>The limit of concurrent requests. A higher limit would only make each request smaller.</summary>
    private const int MaxInFlight = 4;

    /// <summary>
    /// The queue length at which appends are sent immediately, so that the broker can work while the client prepares
    /// the next ones.
    /// </summary>
    private const int ImmediateSendThreshold = 16;

    private const int MaxAppends = KeyIndexes.MaxAppendsPerRequest;
    private const int MaxBytes = 1 << 20;

    /// <summary>The broker's timeout as a fraction of the client's, so that its error arrives in time.</summary>
    private const double BrokerTimeoutFraction = 0.8;

    private readonly Lock _lock = new();
    private readonly Queue<Queued> _queue = new();
    private int _inFlight;
    private bool _isScheduled;

    /// <summary>
    /// Throws what <see cref="ClusterLink.RequestAsync"/> throws. An append that is cancelled while it is queued is not
    /// sent.
    /// </summary>
    public Task<Result> SendAsync(AppendToKeysRequest.KeyAppend append, CancellationToken cancellation)
    {
        var queued = new Queued(append, cancellation);
        bool shouldSendNow;
        lock (_lock)
        {
            _queue.Enqueue(queued);
            shouldSendNow = _queue.Count >= ImmediateSendThreshold;
            ScheduleSending();
        }

        if (shouldSendNow)
        {
            SendQueuedAppends();
        }

        return queued.Task.WaitAsync(cancellation);
    }

    void IThreadPoolWorkItem.Execute()
    {
        lock (_lock)
        {
            _isScheduled = false;
        }

        SendQueuedAppends();
    }

    /// <summary>
    /// Schedules the send on the thread pool's global queue. It then runs after the continuations of the callers that
    /// a response has just completed, so that their next appends share one request.
    /// </summary>
    private void ScheduleSending()
    {
        if (!_isScheduled && _inFlight < MaxInFlight && _queue.Count > 0)
        {
            _isScheduled = true;
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    private void SendQueuedAppends()
    {
        while (TakeNextBatch() is { } batch)
        {
            _ = SendBatchAsync(batch);
        }
    }

    private async Task SendBatchAsync(List<Queued> batch)
    {
        try
        {
            await SendAppendRequestAsync(batch).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // Fail the queued appends too. Otherwise they would be sent to the unreachable broker in further requests,
            // each of which would wait for its own timeout.
            lock (_lock)
            {
                batch.AddRange(_queue);
                _queue.Clear();
            }

            batch.ForEach(queued => queued.TrySetException(e));
        }

        lock (_lock)
        {
            _inFlight--;
            ScheduleSending();
        }
    }

    /// <returns>Null if nothing can be sent now. Otherwise the appends count as a request in flight.</returns>
    private List<Queued>? TakeNextBatch()
    {
        lock (_lock)
        {
            if (_inFlight == MaxInFlight || _queue.Count == 0)
            {
                return null;
            }

            List<Queued> batch = new(Math.Min(_queue.Count, MaxAppends));
            var bytes = 0L;
            while (batch.Count < MaxAppends && _queue.TryPeek(out var next))
            {
                if (next.Cancellation.IsCancellationRequested)
                {
                    _queue.Dequeue();
                    continue;
                }

                bytes += next.Append.Records.Length;
                if (bytes > MaxBytes && batch.Count > 0)
                {
                    break;
                }

                batch.Add(_queue.Dequeue());
            }

            if (batch.Count == 0)
            {
                return null;
            }

            _inFlight++;
            return batch;
        }
    }

    private async Task SendAppendRequestAsync(List<Queued> batch)
    {
        var brokerTimeoutMs = cluster.Options.RequestTimeout.TotalMilliseconds * BrokerTimeoutFraction;
        var request = new AppendToKeysRequest
        {
            TimeoutMs = (int)Math.Min(int.MaxValue, brokerTimeoutMs),
            Appends = batch.ConvertAll(queued => queued.Append),
        };
        using var response = await cluster
            .RequestAsync<AppendToKeysResponse>(
                broker, ConnectionUse.KeyAppends, ApiKey.AppendToKeys, request, cluster.Closing)
            .ConfigureAwait(false);
        var results = response.Message.Results;
        if (results.Count != batch.Count)
        {
            throw new InvalidDataException($"Broker {broker} sent {results.Count} results for {batch.Count} appends.");
        }

        for (var i = 0; i < batch.Count; i++)
        {
            batch[i].SetResult(results[i]);
        }
    }

    private sealed class Queued(AppendToKeysRequest.KeyAppend append, CancellationToken cancellation)
        : TaskCompletionSource<Result>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public AppendToKeysRequest.KeyAppend Append => append;

        public CancellationToken Cancellation => cancellation;
    }
}
