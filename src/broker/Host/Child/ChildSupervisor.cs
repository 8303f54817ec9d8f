using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Host.Services;
using Milena.Network;
using Milena.Platform;

namespace Milena.Host.Child;

/// <summary>Keeps a child process with the node's services running.</summary>
/// <remarks>
/// Only an error in the settings at the node's start fails the node, as it does in one process. After any other end of
/// a child, the broker continues and a new child starts.
/// </remarks>
internal sealed partial class ChildSupervisor(
    NodeContext node, LocalBroker broker, KafkaPortsService ports, ChildServices services, ChildSecret secret)
    : INodeService
{
    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(30);

    /// <summary>Leaves the broker's own metrics time within a scrape.</summary>
    private static readonly TimeSpan MetricsTimeout = TimeSpan.FromSeconds(3);

    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _killing = new();
    private readonly TaskCompletionSource _firstAttempt = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _supervising = Task.CompletedTask;
    private KafkaListener? _listener;
    private volatile ChildProcess? _child;
    private volatile string? _startError;
    private TaskCompletionSource<ReadOnlyMemory<byte>>? _metrics;

    public string Name => "child-process";

    public IReadOnlyList<string> After => [KafkaListenersService.ServiceName];

    /// <summary>The child limits the time of each of its services, so this limit is only a last resort.</summary>
    public TimeSpan DrainTimeout => TimeSpan.FromMinutes(5);

    public async Task StartAsync(CancellationToken stopping)
    {
        _listener = await ports.Listeners!.OpenPrivateListenerAsync(secret.CreateListenerLogin());
        var feed = new MetadataFeed(broker.Metadata);
        _supervising = SupervisedLoop.Restarts(RecordFailure)
            .Unless(IsErrorOfNodeStart, error => _firstAttempt.TrySetException(error))
            .WithBackoff(MinBackoff, MaxBackoff, node.Time)
            .Start(() => RunChildAsync(feed), _stopping.Token);
        await _firstAttempt.Task.WaitAsync(stopping);
    }

    /// <summary>
    /// Stops the child while the broker still leads, because queries and connectors commit as they end.
    /// </summary>
    public async Task DrainAsync()
    {
        await _stopping.CancelAsync();
        await _supervising;
    }

    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        await _killing.CancelAsync();
        await _supervising;
        if (_listener is not null)
        {
            await _listener.DisposeAsync();
        }
    }

    /// <returns>The child's metrics in Prometheus' text format; empty if it is down or too slow.</returns>
    public async Task<ReadOnlyMemory<byte>> ReadMetricsAsync(CancellationToken cancellation)
    {
        if (_child is not { } child || services.Status is null)
        {
            return default;
        }

        // Concurrent scrapes share a response.
        var created =
            new TaskCompletionSource<ReadOnlyMemory<byte>>(TaskCreationOptions.RunContinuationsAsynchronously);
        var response = (Interlocked.CompareExchange(ref _metrics, created, null) ?? created).Task;
        child.Send(new ProcessMessage(MessageKind.ReadMetrics));
        Task waiting = response.WaitAsync(MetricsTimeout, node.Time, cancellation);
        await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return response.IsCompleted ? await response : default;
    }

    private bool IsErrorOfNodeStart(Exception error) => error is StartupException && !_firstAttempt.Task.IsCompleted;

    /// <exception cref="StartupException">The child could not start its services.</exception>
    /// <exception cref="IOException">The child has ended, although the node does not stop.</exception>
    private async Task RunChildAsync(MetadataFeed feed)
    {
        var child = new ChildProcess(node.Configuration.Heap, Receive, node.Time);
        child.Send(ProcessMessage.FromJson(MessageKind.Launch, CreateLaunch()));
        feed.Attach(child.Send);
        _startError = null;
        _child = child;
        string reason;
        try
        {
            await using var stop = _stopping.Token.Register(() => child.Send(new ProcessMessage(MessageKind.Stop)));
            await using var kill = _killing.Token.Register(() => child.Kill("the node stops"));
            reason = await child.RunAsync(processId => ChildStarted(node.Log, processId));
        }
        finally
        {
            _child = null;
            feed.Detach();
            secret.Renew();
            services.Clear();
            Interlocked.Exchange(ref _metrics, null)?.SetResult(default);
        }

        if (_stopping.IsCancellationRequested)
        {
            ChildStopped(node.Log, reason);
            return;
        }

        if (_startError is { } error)
        {
            throw new StartupException(error);
        }

        throw new IOException(reason);
    }

    private ChildLaunch CreateLaunch() => new()
    {
        Settings = node.Configuration.CommandLine.Settings,
        ConfigFile = node.Configuration.CommandLine.ConfigFile,
        ConfigText = node.Configuration.CommandLine.ConfigText,
        NodeId = broker.NodeId,
        ClusterId = broker.ClusterId,
        BrokerHost = broker.InProcess.Host,
        BrokerPort = broker.InProcess.Port,
        PrivatePort = _listener!.EndPoint.Port,
        Secret = secret.Value,
        EarlierPorts = services.ListPorts(),
    };

    private void RecordFailure(Exception error, TimeSpan pause)
    {
        var reason = error.Message.TrimEnd('.');
        services.Failures.RecordFailure(reason);
        _firstAttempt.TrySetResult();
        ChildFailed(node.Log, pause.TotalSeconds, reason);
    }

    private void Receive(ChildProcess child, ProcessMessage message)
    {
        switch (message.Kind)
        {
            case MessageKind.Heartbeat:
                SendBrokerStatus(child);
                break;
            case MessageKind.ChildStatus:
                ApplyChildStatus(message.ReadJson<ChildStatus>());
                SendBrokerStatus(child);
                break;
            case MessageKind.StartFailed:
                _startError = message.ReadJson<string>();
                break;
            case MessageKind.Metrics:
                Interlocked.Exchange(ref _metrics, null)?.SetResult(message.Payload);
                break;
            default:
                throw new InvalidDataException($"The child has sent the message {message.Kind}.");
        }
    }

    private void ApplyChildStatus(ChildStatus status)
    {
        if (node.Logs is StandardErrorLogs logs)
        {
            foreach (var name in status.Loggers)
            {
                logs.Levels.GetOrCreateLogger(name);
            }
        }

        services.Update(status);
        if (services.Failures.RecordRunning())
        {
            ChildRecovered(node.Log);
        }

        _firstAttempt.TrySetResult();
    }

    private void SendBrokerStatus(ChildProcess child)
    {
        var loggers = (node.Logs as StandardErrorLogs)?.Levels.All;
        var levels = loggers?.ToDictionary(logger => logger.Key, logger => logger.Value.Level) ?? [];
        var status = new BrokerStatus(broker.HasLeaderContact, broker.HasLostQuorum, levels);
        child.Send(ProcessMessage.FromJson(MessageKind.BrokerStatus, status));
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "The services start in the child process {ProcessId}")]
    private static partial void ChildStarted(ILogger log, int processId);

    [LoggerMessage(Level = LogLevel.Information, Message = "The services' child process has stopped: {Reason}")]
    private static partial void ChildStopped(ILogger log, string reason);

    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "The services' child process is down, and starts again in {Seconds} s: {Reason}")]
    private static partial void ChildFailed(ILogger log, double seconds, string reason);

    [LoggerMessage(Level = LogLevel.Information, Message = "The services run again")]
    private static partial void ChildRecovered(ILogger log);
}
