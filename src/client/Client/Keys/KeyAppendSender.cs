using Milena.Model;
using Milena.Protocol;
using Result = Milena.Protocol.AppendToKeysResponse.KeyAppendResult;

namespace Milena.Client;

/// <summary>Sends conditional appends to one broker. Those that arrive together share a request.</summary>
internal sealed class KeyAppendSender(ClusterLink cluster, int broker) : IThreadPoolWorkItem
{
    /// <summary>More would only make the requests smaller.</summary>
    private const int MaxInFlight = 4;

    /// <summary>So many appends are sent without waiting for more, so that the broker works while the client prepares the next ones.</summary>
    private const int EnoughAppends = 16;

    private const int MaxAppends = KeyIndexes.MaxAppendsPerRequest;
    private const int MaxBytes = 1 << 20;

    private readonly Lock _lock = new();
    private readonly Queue<Queued> _queue = new();
    private int _inFlight;
    private bool _isScheduled;

    /// <summary>Throws what <see cref="ClusterLink.RequestAsync"/> throws. An append that is cancelled while it is queued is not sent.</summary>
    public Task<Result> SendAsync(AppendToKeysRequest.KeyAppend append, CancellationToken cancellation)
    {
        var queued = new Queued(append, cancellation);
        bool isEnough;
        lock (_lock)
        {
            _queue.Enqueue(queued);
            isEnough = _queue.Count >= EnoughAppends;
            ScheduleSending();
        }

        if (isEnough)
        {
            SendQueued();
        }

        return queued.Task.WaitAsync(cancellation);
    }

    void IThreadPoolWorkItem.Execute()
    {
        lock (_lock)
        {
            _isScheduled = false;
        }

        SendQueued();
    }

    /// <summary>The pool's global queue comes after the writers that a response has woken, so their next appends share a request.</summary>
    private void ScheduleSending()
    {
        if (!_isScheduled && _inFlight < MaxInFlight && _queue.Count > 0)
        {
            _isScheduled = true;
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    private void SendQueued()
    {
        while (Take() is { } taken)
        {
            _ = SendAsync(taken);
        }
    }

    private async Task SendAsync(List<Queued> taken)
    {
        try
        {
            await RequestAsync(taken).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // The queued appends fail too. Otherwise each request of them would wait for its own timeout at a broker that is gone.
            lock (_lock)
            {
                taken.AddRange(_queue);
                _queue.Clear();
            }

            taken.ForEach(queued => queued.TrySetException(e));
        }

        lock (_lock)
        {
            _inFlight--;
            ScheduleSending();
        }
    }

    /// <returns>Null if nothing can be sent now. Otherwise the appends count as a request in flight.</returns>
    private List<Queued>? Take()
    {
        lock (_lock)
        {
            if (_inFlight == MaxInFlight || _queue.Count == 0)
            {
                return null;
            }

            List<Queued> taken = new(Math.Min(_queue.Count, MaxAppends));
            for (var bytes = 0L; taken.Count < MaxAppends && _queue.TryPeek(out var next); _queue.Dequeue())
            {
                if (next.Cancellation.IsCancellationRequested)
                {
                    continue;
                }

                bytes += next.Append.Records.Length;
                if (bytes > MaxBytes && taken.Count > 0)
                {
                    break;
                }

                taken.Add(next);
            }

            _inFlight += taken.Count == 0 ? 0 : 1;
            return taken.Count == 0 ? null : taken;
        }
    }

    private async Task RequestAsync(List<Queued> taken)
    {
        // The broker gives up first, so that its error arrives.
        var request = new AppendToKeysRequest
        {
            TimeoutMs = (int)Math.Min(int.MaxValue, cluster.Options.RequestTimeout.TotalMilliseconds * 0.8),
            Appends = taken.ConvertAll(queued => queued.Append),
        };
        using var response = await cluster
            .RequestAsync<AppendToKeysResponse>(broker, ConnectionUse.KeyAppends, ApiKey.AppendToKeys, request, cluster.Closing)
            .ConfigureAwait(false);
        var results = response.Message.Results;
        if (results.Count != taken.Count)
        {
            throw new InvalidDataException($"Broker {broker} sent {results.Count} results for {taken.Count} appends.");
        }

        for (var i = 0; i < taken.Count; i++)
        {
            taken[i].SetResult(results[i]);
        }
    }

    private sealed class Queued(AppendToKeysRequest.KeyAppend append, CancellationToken cancellation)
        : TaskCompletionSource<Result>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public AppendToKeysRequest.KeyAppend Append => append;

        public CancellationToken Cancellation => cancellation;
    }
}
