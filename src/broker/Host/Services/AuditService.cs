using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Host.Modules;
using Milena.Model;
using Milena.Platform;
using Milena.Security.Auditing;

namespace Milena.Host.Services;

/// <summary>Writes audit events to a topic, and creates the topic with the first event.</summary>
/// <remarks>
/// Events wait in the spool, and failed writes are retried until they succeed. That includes an event that the topic
/// rejects, because a setting of the topic is the cause.
/// </remarks>
/// <param name="createSpool">Called at the start, because a node without a broker learns its cluster late.</param>
/// <param name="connect">Creates a client that is connected to this node.</param>
/// <param name="closeClientConnections">
/// Closes client connections at shutdown, so that their last events are written too.
/// </param>
internal sealed class AuditService(
    AuditTrail trail,
    Func<AuditSpool> createSpool,
    Func<MilenaClient> connect,
    Func<Task> closeClientConnections,
    TimeProvider time,
    ILogger log)
    : INodeService
{
    private const int MaxReplicas = 3;

    private static readonly TimeSpan Retention = TimeSpan.FromDays(90);
    private static readonly Backoff RetryBackoff = new(TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1));

    /// <summary>How long a stopping node keeps trying to write the spooled events.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan BackoffWhileStopping = TimeSpan.FromMilliseconds(200);

    private static readonly KeyValuePair<string, byte[]?>[] Headers =
        [new(CloudEvents.ContentTypeHeader, System.Text.Encoding.UTF8.GetBytes(CloudEvents.ContentType))];

    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _killed = new(Timeout.InfiniteTimeSpan, time);

    private AuditSpool? _spool;
    private ITimer? _windowTimer;
    private Task _storing = Task.CompletedTask;
    private Task _writing = Task.CompletedTask;
    private long? _failureReportedAt;

    /// <summary>Those of the spool's oldest events that are not acknowledged yet.</summary>
    private List<byte[]> _unwritten = [];

    public string Name => AuditTrail.Writer.Name;

    public IReadOnlyList<string> After { get; private init; } = [];

    /// <param name="closeClientConnections">Null in a process without a broker, which has no Kafka clients.</param>
    /// <param name="after">The name of the service that connects the process to its cluster.</param>
    public static AuditService Create(
        AuditTrail trail, NodeContext node, string after, Func<Task>? closeClientConnections = null)
    {
        var configuration = node.Configuration;
        return new AuditService(
            trail,
            () => new AuditSpool(
                trail, configuration.FirstDirectory, node.Cluster.ClusterId, configuration.Part, node.Log),
            () => node.CreateClient(AuditTrail.Writer.Name),
            closeClientConnections ?? (() => Task.CompletedTask),
            node.Time,
            node.Log)
        {
            After = [after],
        };
    }

    public async Task StartAsync(CancellationToken stopping)
    {
        var spool = createSpool();
        _spool = spool;
        await spool.LoadAsync();
        _windowTimer = time.CreateTimer(_ => trail.EndWindow(), state: null, AuditTrail.Window, AuditTrail.Window);
        var supervisor = SupervisedLoop.Restarts((error, _) => ReportFailure(error))
            .WithBackoff(RetryBackoff.First, RetryBackoff.Max, time);
        _storing = supervisor.Start(spool.StoreEventsAsync, _stopping.Token);
        _writing = supervisor.Start(() => RunWriteLoopAsync(spool), _killed.Token);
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
        _windowTimer?.Dispose();
        trail.End();
        await _stopping.CancelAsync();
        await _storing;
        _killed.CancelAfter(StopTimeout);
        await _writing;
        _spool?.Dispose();
        _stopping.Dispose();
        _killed.Dispose();
    }

    private async Task RunWriteLoopAsync(AuditSpool spool)
    {
        await using var client = connect();
        // A single request in flight preserves the event order. The short delivery timeout makes failures surface
        // quickly, so that they are logged and a deleted topic is recreated.
        var producer = client.CreateProducer(
            new ProducerOptions { Idempotent = false, MaxInFlight = 1, DeliveryTimeout = TimeSpan.FromSeconds(30) });
        var topicExists = false;
        var failures = 0L;
        try
        {
            while (await spool.WaitForEventsAsync(_killed.Token))
            {
                try
                {
                    if (!topicExists)
                    {
                        await EnsureTopicExistsAsync(client);
                        topicExists = true;
                    }

                    await WriteOldestEventsAsync(spool, producer);
                    failures = 0;
                }
                catch (ClientException e)
                {
                    // The topic may have been deleted.
                    topicExists = false;
                    ReportFailure(e);
                    failures++;
                    await WaitBeforeRetryAsync(RetryBackoff.GetDelay(failures));
                }
            }
        }
        catch (OperationCanceledException) when (_killed.IsCancellationRequested)
        {
            // The next start writes what is left in the spool.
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

    /// <summary>Logs at most once a minute.</summary>
    private void ReportFailure(Exception error)
    {
        if (_failureReportedAt is not { } reportedAt || time.GetElapsedTime(reportedAt) >= RetryBackoff.Max)
        {
            _failureReportedAt = time.GetTimestamp();
            NodeLog.AuditWaits(log, trail.Topic, error.Message);
        }
    }

    /// <exception cref="ClientException">Some events were not written. The next call sends only those.</exception>
    private async Task WriteOldestEventsAsync(AuditSpool spool, Producer producer)
    {
        if (_unwritten.Count == 0)
        {
            _unwritten = await spool.ReadOldestAsync();
        }

        var sent = _unwritten.ConvertAll(
            value => producer.SendAsync(trail.Topic, key: null, value, Headers, cancellation: _killed.Token).AsTask());
        try
        {
            await Task.WhenAll(sent);
        }
        finally
        {
            _unwritten = [.. _unwritten.Where((_, index) => !sent[index].IsCompletedSuccessfully)];
        }

        await spool.RemoveOldestAsync();
    }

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
}
