using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Host.Modules;
using Milena.Model;
using Milena.Platform;
using Milena.Security.Auditing;

namespace Milena.Host.Services;

/// <summary>Writes audit events to a topic, and creates the topic with the first event.</summary>
/// <remarks>
/// Failed writes are retried until they succeed. Meanwhile the trail fills up, and drops the events that do not fit.
/// </remarks>
/// <param name="clusterId">Not called before the start, because a node without a broker learns the id late.</param>
/// <param name="connect">Creates a client that is connected to this node.</param>
/// <param name="closeClientConnections">
/// Closes client connections at shutdown, so that their last events are written too.
/// </param>
internal sealed class AuditService(
    AuditTrail trail,
    Func<string> clusterId,
    Func<MilenaClient> connect,
    Func<Task> closeClientConnections,
    TimeProvider time,
    ILogger log)
    : INodeService
{
    private const int MaxEventsInFlight = 500;
    private const int MaxReplicas = 3;

    private static readonly TimeSpan Retention = TimeSpan.FromDays(90);
    private static readonly TimeSpan MinBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMinutes(1);

    /// <summary>How long a stopping node keeps trying to write the queued events.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan BackoffWhileStopping = TimeSpan.FromMilliseconds(200);

    private static readonly KeyValuePair<string, byte[]?>[] Headers =
        [new(CloudEvents.ContentTypeHeader, System.Text.Encoding.UTF8.GetBytes(CloudEvents.ContentType))];

    private readonly Lazy<CloudEvents> _events = new(() => new CloudEvents(clusterId()));
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _killed = new(Timeout.InfiniteTimeSpan, time);

    /// <summary>Events that were taken from the audit trail's queue, but are not acknowledged yet.</summary>
    private List<Unwritten> _unwritten = [];
    private Task _writing = Task.CompletedTask;
    private long _dropsReportedInEvents;
    private long _dropsReportedInLog;
    private long? _droppedReportedAt;
    private long? _waitingReportedAt;

    /// <summary>The error of the last write attempt; null if that attempt succeeded.</summary>
    private string? _failure;

    /// <summary>
    /// An event that is serialized only once, so that every attempt sends the same event id. An attempt whose response
    /// was lost may already have written the event.
    /// </summary>
    /// <param name="Dropped">The number of lost events that this event reports.</param>
    private readonly record struct Unwritten(byte[] Value, long Dropped);

    public string Name => AuditTrail.Writer.Name;

    public IReadOnlyList<string> After { get; init; } = [KafkaListenersService.ServiceName];

    /// <summary>Creates the service of a process without a broker, which has no Kafka clients to close.</summary>
    /// <param name="after">The name of the service that connects the process to its cluster.</param>
    public static AuditService CreateWithoutListeners(AuditTrail trail, NodeContext node, string after) =>
        new(
            trail,
            () => node.Cluster.ClusterId,
            () => node.CreateClient(AuditTrail.Writer.Name),
            closeClientConnections: () => Task.CompletedTask,
            node.Time,
            node.Log)
        {
            After = [after],
        };

    public Task StartAsync(CancellationToken stopping)
    {
        _writing = SupervisedLoop.Restarts((error, _) => NodeLog.AuditWaits(log, trail.Topic, error.Message))
            .WithBackoff(MinBackoff, MaxBackoff, time).Start(RunWriteLoopAsync, _killed.Token);
        return Task.CompletedTask;
    }

    public async Task StopAsync()
    {
        await closeClientConnections();
        await StopWriteLoopAsync();
    }

    public async Task KillAsync()
    {
        await _killed.CancelAsync();
        await StopWriteLoopAsync();
    }

    private async Task StopWriteLoopAsync()
    {
        trail.End();
        _killed.CancelAfter(StopTimeout);
        await _stopping.CancelAsync();
        await _writing;
        _stopping.Dispose();
        _killed.Dispose();
    }

    private async Task RunWriteLoopAsync()
    {
        await using var client = connect();
        // A single request in flight preserves the event order. The short delivery timeout makes failures surface
        // quickly, so that they are logged and a deleted topic is recreated.
        var producer = client.CreateProducer(
            new ProducerOptions { Idempotent = false, MaxInFlight = 1, DeliveryTimeout = TimeSpan.FromSeconds(30) });
        var topicExists = false;
        var backoff = MinBackoff;
        try
        {
            while (_unwritten.Count > 0 || await trail.Waiting.WaitToReadAsync(_killed.Token))
            {
                try
                {
                    if (!topicExists)
                    {
                        await EnsureTopicExistsAsync(client);
                        topicExists = true;
                    }

                    await WritePendingEventsAsync(producer);
                    backoff = MinBackoff;
                    ReportDropped(
                        _failure ?? "They come faster than they can be written.", isUrgent: _failure is not null);
                    _failure = null;
                }
                catch (ClientException e)
                {
                    // The topic may have been deleted.
                    topicExists = false;
                    RecordWriteFailure(e);
                    await WaitBeforeRetryAsync(backoff);
                    backoff = backoff * 2 < MaxBackoff ? backoff * 2 : MaxBackoff;
                }
            }
        }
        catch (OperationCanceledException) when (_killed.IsCancellationRequested)
        {
            trail.Drop(_unwritten.Count + trail.Waiting.Count);
            ReportDropped(_failure ?? "The node has stopped before they were written.", isUrgent: true);
        }
        finally
        {
            // Limit the wait: the producer would wait for a leader that may have stopped before this node.
            await producer.DisposeAsync()
                .AsTask()
                .WaitAsync(_killed.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void RecordWriteFailure(ClientException error)
    {
        if (_failure is null && IsLogLineDue(_waitingReportedAt))
        {
            _waitingReportedAt = time.GetTimestamp();
            NodeLog.AuditWaits(log, trail.Topic, error.Message);
        }

        _failure = $"The topic {trail.Topic} could not be written: {error.Message}";
        ReportDropped(_failure, isUrgent: false);
    }

    /// <exception cref="ClientException">
    /// Some events were not written. The retriable ones stay queued, in order.
    /// </exception>
    private async Task WritePendingEventsAsync(Producer producer)
    {
        while (_unwritten.Count < MaxEventsInFlight && trail.Waiting.TryRead(out var auditEvent))
        {
            var dropped = trail.Dropped;
            var newlyDropped = dropped - _dropsReportedInEvents;
            _unwritten.Add(new Unwritten(_events.Value.Write(auditEvent, newlyDropped), newlyDropped));
            _dropsReportedInEvents = dropped;
        }

        var sent = _unwritten.ConvertAll(unwritten =>
            producer.SendAsync(trail.Topic, key: null, unwritten.Value, Headers, cancellation: _killed.Token).AsTask());
        try
        {
            await Task.WhenAll(sent);
        }
        finally
        {
            var rejected = _unwritten.Where((_, index) => IsRejected(sent[index])).ToList();
            trail.Drop(rejected.Count);
            // A rejected event also carried a count of earlier drops. Have the next event report that count again.
            _dropsReportedInEvents -= rejected.Sum(unwritten => unwritten.Dropped);
            _unwritten =
            [
                .. _unwritten.Where((_, index) => !sent[index].IsCompletedSuccessfully && !IsRejected(sent[index])),
            ];
        }
    }

    /// <summary>
    /// Whether the event itself is refused, so that retries are useless. Other errors, such as a lost leader or a
    /// missing right, may be temporary.
    /// </summary>
    private static bool IsRejected(Task sent) =>
        sent.Exception?.InnerException is ClientException
        {
            Code: ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge or ErrorCode.InvalidRecord
                or ErrorCode.InvalidTimestamp
        };

    private async Task EnsureTopicExistsAsync(MilenaClient client)
    {
        var description = await client.Admin.DescribeTopicsAsync([trail.Topic], cancellation: _killed.Token);
        if (description.Errors.Count == 0)
        {
            return;
        }

        var cluster = await client.Admin.DescribeClusterAsync(cancellation: _killed.Token);
        try
        {
            var settings = new Dictionary<string, string>
            {
                ["cleanup.policy"] = "delete",
                ["retention.ms"] = $"{(long)Retention.TotalMilliseconds}"
            };
            await client.Admin.CreateTopicAsync(
                trail.Topic, partitions: 1, Math.Min(MaxReplicas, cluster.Brokers.Count), settings, _killed.Token);
        }
        catch (ClientException e) when (e.Code == ErrorCode.TopicAlreadyExists)
        {
            // Another node created the topic first.
        }
    }

    /// <summary>Waits for the backoff. A shutdown interrupts the wait, and makes later waits short.</summary>
    private async Task WaitBeforeRetryAsync(TimeSpan pause)
    {
        if (_stopping.IsCancellationRequested)
        {
            await Task.Delay(BackoffWhileStopping, time, _killed.Token);
        }
        else
        {
            await Task.Delay(pause, time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Whether a log line is due. Each kind of line is written at most once a minute.</summary>
    private bool IsLogLineDue(long? reportedAt) =>
        reportedAt is not { } reported || time.GetElapsedTime(reported) >= MaxBackoff;

    /// <param name="isUrgent">
    /// True to log at once, because this is the last chance to give the reason: the problem is over, or the node is
    /// ending.
    /// </param>
    private void ReportDropped(string reason, bool isUrgent)
    {
        var dropped = trail.Dropped;
        if (dropped <= _dropsReportedInLog)
        {
            return;
        }

        if (isUrgent || IsLogLineDue(_droppedReportedAt))
        {
            NodeLog.AuditDropped(log, dropped - _dropsReportedInLog, reason);
            _droppedReportedAt = time.GetTimestamp();
            _dropsReportedInLog = dropped;
        }
    }
}
