using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Platform;

namespace Milena.Streams;

/// <summary>Lets a <see cref="SingleTask"/> read the results of other applications from cut to cut.</summary>
/// <remarks>
/// The task processes its records up to a target, and gets the next target only after a commit has named its own cut
/// there. It may commit on the way, however long that is, because readers ignore results behind its last cut. Only the
/// task's thread uses this class.
/// </remarks>
/// <param name="wake">Called on any thread when a target has arrived.</param>
internal sealed partial class InputGate(ApplicationSetup setup, StreamTask task, CutFinder finder, Action wake)
{
    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(20);

    /// <summary>An idle task asks too: its own readers may wait until its cut covers later upstream input.</summary>
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(1);

    private static readonly Backoff RequestBackoff = new(MinPause, MaxPause);

    private Task<ResultCut?>? _request;
    private long _requestedAt;
    private long _requestsWithoutRecords;

    /// <summary>How many records the queues with a limit had received at the last request.</summary>
    private long _receivedCount;
    private bool _needsTarget = true;

    /// <summary>Null before the first target.</summary>
    public ResultCut? Target { get; private set; }

    /// <summary>Whether the task has processed all records before the target.</summary>
    public bool IsAtTarget => Target is { } target && target.Topics.All(entry => HasReached(entry.Topic, entry.Ends));

    /// <summary>Call it when a commit names a cut at the target.</summary>
    public void AllowNextTarget() => _needsTarget = true;

    /// <summary>Sets the limits of the task's queues. Call it before each turn of the task.</summary>
    /// <exception cref="ClientException">The cluster has refused a request.</exception>
    public async ValueTask UpdateLimitsAsync(CancellationToken cancellation)
    {
        if (_request is { IsCompleted: true } request)
        {
            _request = null;
            AcceptTarget(await request);
        }

        foreach (var queue in task.Queues)
        {
            // Only a target tells which inputs the upstream tasks read too.
            queue.LimitOffset = Target is null ? 0 : Target.FindEnd(queue.Partition);
        }

        if (_request is null && _needsTarget)
        {
            RequestTargetIfDue(cancellation);
        }
    }

    private void AcceptTarget(ResultCut? target)
    {
        if (target is null || Target?.HasSameEnds(target) == true)
        {
            return;
        }

        Target = target;
        _needsTarget = false;
    }

    private void RequestTargetIfDue(CancellationToken cancellation)
    {
        var receivedCount = 0L;
        var hasWaitingRecords = false;
        foreach (var queue in task.Queues)
        {
            if (queue.LimitOffset is not null)
            {
                receivedCount += queue.ReceivedCount;
                hasWaitingRecords |= queue.Count > 0;
            }
        }

        var hasNewRecords = hasWaitingRecords && receivedCount != _receivedCount;
        var pause = _requestsWithoutRecords == 0 ? TimeSpan.Zero : RequestBackoff.GetDelay(_requestsWithoutRecords);
        if (!hasNewRecords && setup.Options.Time.GetElapsedTime(_requestedAt) < pause)
        {
            return;
        }

        _requestsWithoutRecords = hasNewRecords ? 1 : _requestsWithoutRecords + 1;
        _receivedCount = receivedCount;
        _requestedAt = setup.Options.Time.GetTimestamp();
        _request = FindTargetAsync([.. task.Partitions.Select(partition => partition.Topic)], cancellation);
        _request.ConfigureAwait(false).GetAwaiter().OnCompleted(wake);
    }

    private async Task<ResultCut?> FindTargetAsync(HashSet<string> inputs, CancellationToken cancellation)
    {
        try
        {
            return await finder.FindTargetAsync(setup.Topology.SingleTask!.UpstreamResults, inputs, cancellation);
        }
        catch (ClientException e) when (e.IsRetriable)
        {
            NotFound(setup.Logger, setup.ApplicationId, e.Message);
            return null;
        }
    }

    private bool HasReached(string topic, long[] ends)
    {
        if (!task.Reads(topic))
        {
            return true;
        }

        // A partition that was added to the topic may not be assigned yet.
        var positions = new long[ends.Length];
        foreach (var queue in task.Queues)
        {
            if (queue.Partition.Topic == topic && queue.Partition.Partition < positions.Length)
            {
                var position = queue.Count > 0 ? queue.HeadOffset : queue.ProcessedEndOffset;
                positions[queue.Partition.Partition] = position ?? 0;
            }
        }

        return positions.Zip(ends).All(pair => pair.First >= pair.Second);
    }

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "The application {Application} waits, because the cuts of its inputs are unknown: {Reason}")]
    private static partial void NotFound(ILogger logger, string application, string reason);
}
