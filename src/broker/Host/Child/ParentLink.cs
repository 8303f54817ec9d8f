using System.IO.Pipes;
using Microsoft.Extensions.Logging;
using Milena.Host.Modules;
using Milena.Metadata.Image;
using Milena.Platform;

namespace Milena.Host.Child;

/// <summary>The child's end of the pipes: what it knows of its broker, and what it reports. Thread-safe.</summary>
/// <remarks>
/// The process ends at once if a pipe fails: its parent is then dead, or its copy of the ACLs could be out of date.
/// </remarks>
internal sealed partial class ParentLink(string inputHandle, string outputHandle)
{
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _sendGate = new();
    private readonly AnonymousPipeClientStream _input = new(PipeDirection.In, inputHandle);
    private readonly AnonymousPipeClientStream _output = new(PipeDirection.Out, outputHandle);
    private volatile BrokerStatus _broker = new(HasLeaderContact: true, HasLostQuorum: false, LogLevels: []);
    private volatile MilenaNode? _node;

    public MetadataStore Metadata { get; } = new();

    public BrokerStatus Broker => _broker;

    /// <summary>Blocks until the launch and the first metadata have arrived.</summary>
    public ChildLaunch ReceiveLaunch()
    {
        var launch = Receive().ReadJson<ChildLaunch>();
        MetadataMessages.Apply(Receive(), Metadata);
        return launch;
    }

    /// <summary>Has threads of its own, so that services that block the thread pool do not look like a hang.</summary>
    /// <param name="stop">Called when the parent wants an orderly stop.</param>
    public void Start(StandardErrorLogs logs, Action stop)
    {
        var log = logs.CreateLogger(NodeLog.Category);
        _ = SupervisedLoop.Ends(ChildLifetime.Abandon)
            .StartThread("milena.parent", () => ReceiveMessages(logs, stop), CancellationToken.None);
        _ = SupervisedLoop.Restarts((error, _) => StatusFailed(log, error))
            .StartThread("milena.status", () => ReportRepeatedly(logs), CancellationToken.None);
    }

    /// <summary>Tells the parent that the services have started.</summary>
    public void ReportStarted(MilenaNode node, StandardErrorLogs logs)
    {
        _node = node;
        Report(logs);
    }

    public void Send(ProcessMessage message)
    {
        try
        {
            lock (_sendGate)
            {
                message.WriteTo(_output);
            }
        }
        catch (IOException error)
        {
            ChildLifetime.Abandon(error);
        }
    }

    private static ChildStatus ReadStatus(NodeContext node, StandardErrorLogs logs)
    {
        var endpoints = node.All<OnDemandService>().Select(
            service => new EndpointStatus(service.Port.Key, service.Address, service.WorkTopic, service.Warning));
        var usage = new ChildUsage(
            Environment.CpuUsage.TotalTime,
            Environment.WorkingSet,
            GC.GetTotalPauseDuration(),
            ServiceMemory.OfProcess.ReservedBytes,
            ServiceMemory.OfProcess.MaxBytes);
        return new ChildStatus(
            [.. endpoints],
            node.All<ServiceNote>().ToDictionary(note => note.Name, note => note.Read()),
            node.All<LossyLog>().ToDictionary(log => log.Log, log => log.CountLost()),
            node.ListServiceWarnings(),
            [.. logs.Levels.All.Keys],
            usage);
    }

    private ProcessMessage Receive() =>
        ProcessMessage.Read(_input, Array.MaxLength) ?? throw new EndOfStreamException("The broker has ended.");

    private void ReceiveMessages(StandardErrorLogs logs, Action stop)
    {
        while (true)
        {
            var message = Receive();
            switch (message.Kind)
            {
                case MessageKind.Metadata:
                    MetadataMessages.Apply(message, Metadata);
                    break;
                case MessageKind.BrokerStatus:
                    ApplyBrokerStatus(message.ReadJson<BrokerStatus>(), logs);
                    break;
                case MessageKind.ReadMetrics:
                    _ = SupervisedLoop.Ends(error => MetricsFailed(logs.CreateLogger(NodeLog.Category), error))
                        .Start(SendMetricsAsync, CancellationToken.None);
                    break;
                case MessageKind.Stop:
                    stop();
                    break;
                default:
                    throw new InvalidDataException($"The broker has sent the message {message.Kind}.");
            }
        }
    }

    private void ApplyBrokerStatus(BrokerStatus status, StandardErrorLogs logs)
    {
        _broker = status;
        foreach (var (logger, level) in status.LogLevels)
        {
            logs.Levels.Set(logger, level);
        }
    }

    private async Task SendMetricsAsync()
    {
        if (_node?.Metrics is { } page)
        {
            Send(new ProcessMessage(MessageKind.Metrics, await page.WriteAsync(CancellationToken.None)));
        }
    }

    private void ReportRepeatedly(StandardErrorLogs logs)
    {
        while (true)
        {
            Report(logs);
            Thread.Sleep(ReportInterval);
        }
    }

    private void Report(StandardErrorLogs logs)
    {
        if (_node is not { } node)
        {
            Send(new ProcessMessage(MessageKind.Heartbeat));
            return;
        }

        Send(ProcessMessage.FromJson(MessageKind.ChildStatus, ReadStatus(node.Context, logs)));
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The services cannot report their status to the broker")]
    private static partial void StatusFailed(ILogger log, Exception cause);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The metrics of the services cannot be collected")]
    private static partial void MetricsFailed(ILogger log, Exception cause);
}
