using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Host.Configuration;
using Milena.Platform;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Host;

/// <summary>
/// Manages this broker's registration with the controller. It registers the broker, requests unfencing after catch-up
/// and after any later fencing, reports failed and cordoned log directories and changed listeners, and runs the
/// controlled shutdown.
/// </summary>
/// <remarks>
/// The controller fences a running broker that is unreachable or too slow. The broker then sends heartbeats until it is
/// unfenced.
/// </remarks>
public sealed partial class BrokerLifecycle : IAsyncDisposable
{
    /// <summary>The built-in value of <see cref="HandOverTimeout"/>.</summary>
    public static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan RetryBackoff = TimeSpan.FromMilliseconds(100);

    /// <summary>The first pause is short, because a sole node elects itself within milliseconds.</summary>
    private static readonly Backoff RegistrationBackoff = new(TimeSpan.FromMilliseconds(5), RetryBackoff);
    private static readonly Task Never = new TaskCompletionSource().Task;

    private readonly int _brokerId;
    private readonly ControllerClient _controller;
    private readonly MetadataStore _metadata;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly Func<IReadOnlyList<LogDirectory>> _offlineDirectories;
    private readonly Func<MetadataImage, IReadOnlyList<Guid>> _cordonedDirectories;
    private readonly TimeSpan _reportTimeout;
    private readonly Action<string> _failNode;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Channel<bool> _checkRequests = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
    private readonly TaskCompletionSource _unfenced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _registrationLoop = Task.CompletedTask;
    private long _epoch = -1;
    private string _clusterId = "";
    private volatile IReadOnlyList<BrokerEndPoint>? _advertised;

    /// <summary>
    /// The failed directories that the controller does not know of yet, with the time at which each was noticed.
    /// </summary>
    private readonly Dictionary<LogDirectory, long> _unreportedFailures = [];

    /// <param name="offlineDirectories">The log directories that have failed.</param>
    /// <param name="cordonedDirectories">
    /// Returns the ids of the directories that take no new replicas, according to an image.
    /// </param>
    /// <param name="tellWithin">
    /// <c>log.dir.failure.timeout.ms</c>: how long a failed directory may stay unknown to the controller.
    /// </param>
    /// <param name="failed">
    /// Called with a reason when another process has taken this broker's id, or a failed directory could not be
    /// reported in time.
    /// </param>
    public BrokerLifecycle(
        int brokerId,
        ControllerClient controller,
        MetadataStore metadata,
        Func<IReadOnlyList<LogDirectory>> offlineDirectories,
        Func<MetadataImage, IReadOnlyList<Guid>> cordonedDirectories,
        TimeSpan tellWithin,
        TimeProvider time,
        ILogger logger,
        Action<string> failed)
    {
        _brokerId = brokerId;
        _controller = controller;
        _metadata = metadata;
        _time = time;
        _logger = logger;
        _failNode = failed;
        _offlineDirectories = offlineDirectories;
        _cordonedDirectories = cordonedDirectories;
        _reportTimeout = tellWithin;
        metadata.Observe(_ => _checkRequests.Writer.TryWrite(true));
    }

    /// <summary>How long a stopping or draining node waits for other brokers to take over its leaderships.</summary>
    public TimeSpan HandOverTimeout => _controller.Timeouts.ForResponse(LeaveTimeout);

    private TimeSpan RequestTimeout => _controller.Timeouts.ForResponse(TimeSpan.FromSeconds(5));

    /// <summary>The epoch of this incarnation, -1 before it is registered.</summary>
    public long Epoch => Interlocked.Read(ref _epoch);

    /// <summary>Registers the broker. Retries without a time limit until a controller responds.</summary>
    /// <exception cref="StartupException">The controller refuses this broker for a permanent reason.</exception>
    public async Task RegisterAsync(BrokerRegistrationRequest request, CancellationToken cancel)
    {
        for (var attempt = 1L; ; attempt++)
        {
            if (await TryRequestAsync<BrokerRegistrationResponse>(request) is { } response)
            {
                switch (response.ErrorCode)
                {
                    case ErrorCode.None:
                        _clusterId = request.ClusterId;
                        Interlocked.Exchange(ref _epoch, response.BrokerEpoch);
                        _registrationLoop = SupervisedLoop.Restarts(ScheduleCheckAfterFailure)
                            .RunAsync(MaintainRegistrationAsync, _stopping.Token);
                        _checkRequests.Writer.TryWrite(true);
                        return;
                    case ErrorCode.NotController:
                        break;
                    default:
                        throw new StartupException(ExplainRejection(request, response.ErrorCode));
                }
            }

            await Task.Delay(RegistrationBackoff.GetDelay(attempt), _time, cancel);
        }
    }

    /// <summary>Completes when this broker is unfenced for the first time.</summary>
    public Task WhenUnfencedAsync(CancellationToken cancel) => _unfenced.Task.WaitAsync(cancel);

    /// <summary>Notes that another log directory has failed, so that it is reported to the controller.</summary>
    public void DirectoryFailed() => _checkRequests.Writer.TryWrite(true);

    /// <summary>
    /// Notes the addresses that the broker's listeners have now, so that they are reported to the controller.
    /// </summary>
    public void Advertise(IReadOnlyList<BrokerEndPoint> listeners)
    {
        _advertised = listeners;
        _checkRequests.Writer.TryWrite(true);
    }

    /// <summary>
    /// Asks the controller to move this broker's leaderships, so that clients need not wait until its absence is
    /// noticed. Gives up after the timeout.
    /// </summary>
    /// <returns>True if the controller has confirmed that the broker may shut down.</returns>
    public Task<bool> LeaveAsync(TimeSpan timeout) =>
        SendHeartbeatsUntilAsync(wantShutDown: true, response => response.ShouldShutDown, timeout, Never);

    /// <summary>
    /// Like <see cref="LeaveAsync"/>, but also gives up when no other broker could lead. When all nodes stop at once,
    /// the last one would otherwise wait for a quorum that is gone.
    /// </summary>
    public Task<bool> LeaveToOthersAsync(TimeSpan timeout)
    {
        var noOtherBroker = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _metadata.Observe(change => SignalIfLastBroker(change.Image));
        SignalIfLastBroker(_metadata.Current);
        return SendHeartbeatsUntilAsync(
            wantShutDown: true, response => response.ShouldShutDown, timeout, noOtherBroker.Task);

        void SignalIfLastBroker(MetadataImage image)
        {
            if (!image.Brokers.Values.Any(
                broker => broker.Id != _brokerId && broker is { Fenced: false, InControlledShutdown: false }))
            {
                noOtherBroker.TrySetResult();
            }
        }
    }

    /// <summary>Returns the broker to service after <see cref="LeaveAsync"/>, without a restart.</summary>
    public Task<bool> ReturnAsync(TimeSpan timeout) =>
        SendHeartbeatsUntilAsync(wantShutDown: false, response => !response.IsFenced, timeout, Never);

    /// <param name="abandon">Completes when further requests are pointless.</param>
    private async Task<bool> SendHeartbeatsUntilAsync(
        bool wantShutDown, Func<BrokerHeartbeatResponse, bool> isDone, TimeSpan timeout, Task abandon)
    {
        var startedAt = _time.GetTimestamp();
        while (Epoch >= 0 && !abandon.IsCompleted)
        {
            var remaining = timeout - _time.GetElapsedTime(startedAt);
            if (remaining <= TimeSpan.Zero)
            {
                break;
            }

            var heartbeat = new BrokerHeartbeatRequest
            {
                BrokerId = _brokerId,
                BrokerEpoch = Epoch,
                CurrentMetadataOffset = _metadata.Current.Offset,
                WantShutDown = wantShutDown
            };
            var pending = TryRequestAsync<BrokerHeartbeatResponse>(heartbeat, CapAtRequestTimeout(remaining));
            var firstCompleted = await Task.WhenAny(pending, abandon);
            if (firstCompleted == pending && await pending is { } response)
            {
                if (response.ErrorCode != ErrorCode.None)
                {
                    return false;
                }

                if (isDone(response))
                {
                    return true;
                }
            }

            await Task.WhenAny(Task.Delay(RetryBackoff, _time), abandon);
        }

        return false;
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _registrationLoop;
        _stopping.Dispose();
    }

    private async Task MaintainRegistrationAsync()
    {
        await foreach (var _ in _checkRequests.Reader.ReadAllAsync(_stopping.Token))
        {
            await CheckRegistrationAsync();
        }
    }

    /// <summary>
    /// Schedules another check after a failure, because the failed check may have consumed the last change
    /// notification.
    /// </summary>
    private void ScheduleCheckAfterFailure(Exception error, TimeSpan pause)
    {
        _checkRequests.Writer.TryWrite(true);
        LookFailed(_logger, error, pause);
    }

    private async Task CheckRegistrationAsync()
    {
        var image = _metadata.Current;
        if (!image.Brokers.TryGetValue(_brokerId, out var self) || self.Epoch < Epoch)
        {
            // This node's image is from before the registration.
            return;
        }

        if (self.Epoch > Epoch)
        {
            _failNode(
                $"Another process has registered as node {_brokerId}. Give every node an id of its own with --node-id.");
            return;
        }

        var offline = _offlineDirectories();
        var cordoned = _cordonedDirectories(image);
        var unreported = offline.Where(directory => self.LogDirectories.Contains(directory.Identity.DirectoryId));
        var timeout = TrackUnreportedFailures([.. unreported]);
        if (timeout <= TimeSpan.Zero)
        {
            return;
        }

        if (!self.Fenced)
        {
            _unfenced.TrySetResult();
            if (_unreportedFailures.Count == 0 && self.CordonedDirectories.ToHashSet().SetEquals(cordoned))
            {
                await AdvertiseListenersAsync(self);
                return;
            }
        }

        var heartbeat = new BrokerHeartbeatRequest
        {
            BrokerId = _brokerId,
            BrokerEpoch = Epoch,
            CurrentMetadataOffset = image.Offset,
            OfflineLogDirs = [.. offline.Select(directory => directory.Identity.DirectoryId)],
            CordonedLogDirs = [.. cordoned],
        };
        var response = await TryRequestAsync<BrokerHeartbeatResponse>(heartbeat, timeout).WaitAsync(_stopping.Token);
        if (response is not { ErrorCode: ErrorCode.None, IsFenced: false })
        {
            await ScheduleCheckAfterBackoffAsync();
        }
    }

    private async Task AdvertiseListenersAsync(BrokerRegistration self)
    {
        if (_advertised is not { } listeners)
        {
            return;
        }

        var clusterEndPoints = self.EndPoints.Where(
            endPoint => endPoint.ListenerName == BrokerEndPoint.ClusterListener);
        BrokerEndPoint[] endPoints = [.. listeners, .. clusterEndPoints];
        if (endPoints.ToHashSet().SetEquals(self.EndPoints))
        {
            return;
        }

        var amendment = RegisterBrokerDecision.Amendment(self, _clusterId, endPoints);
        var response = await TryRequestAsync<BrokerRegistrationResponse>(amendment).WaitAsync(_stopping.Token);
        if (response is not { ErrorCode: ErrorCode.None })
        {
            await ScheduleCheckAfterBackoffAsync();
        }
    }

    private async Task ScheduleCheckAfterBackoffAsync()
    {
        await Task.Delay(RetryBackoff, _time, _stopping.Token);
        _checkRequests.Writer.TryWrite(true);
    }

    /// <summary>
    /// Notes when each directory failed. Partitions in a failed directory get no new leader until the controller knows
    /// of the failure. If the failure cannot be reported in time, this broker shuts down, because the other nodes can
    /// detect a shutdown without being told.
    /// </summary>
    /// <param name="unreported">The failed directories that the controller still lists as online.</param>
    /// <returns>How long the next request to the controller may take.</returns>
    private TimeSpan TrackUnreportedFailures(IReadOnlyList<LogDirectory> unreported)
    {
        foreach (var reported in _unreportedFailures.Keys.Except(unreported).ToList())
        {
            _unreportedFailures.Remove(reported);
        }

        var now = _time.GetTimestamp();
        foreach (var directory in unreported)
        {
            _unreportedFailures.TryAdd(directory, now);
        }

        if (unreported.Count == 0)
        {
            return RequestTimeout;
        }

        var (oldestFailure, since) = _unreportedFailures.MinBy(pair => pair.Value);
        var remaining = _reportTimeout - _time.GetElapsedTime(since, now);
        if (remaining <= TimeSpan.Zero)
        {
            _failNode(
                $"The disk under {oldestFailure.FullPath} failed, and the controller could not be notified within {_reportTimeout.TotalMilliseconds:0} ms "
                    + "(log.dir.failure.timeout.ms): until it knows, "
                    + "no other node leads its partitions. Fix the disk, or the connection to the controller, and start the node again.");
        }

        return CapAtRequestTimeout(remaining);
    }

    private TimeSpan CapAtRequestTimeout(TimeSpan timeout) => timeout < RequestTimeout ? timeout : RequestTimeout;

    /// <returns>Null if there was no response, for a reason that may be temporary.</returns>
    private async Task<TResponse?> TryRequestAsync<TResponse>(IRequestMessage request, TimeSpan? timeout = null)
        where TResponse : class, IResponseMessage
    {
        try
        {
            return await _controller.RequestAsync<TResponse>(request, timeout ?? RequestTimeout);
        }
        catch (Exception e) when (ControllerClient.IsNoResponse(e))
        {
            NodeLog.NoController(_logger, request.GetType().Name, e.Message);
            return null;
        }
    }

    private static string ExplainRejection(BrokerRegistrationRequest request, ErrorCode error) => error switch
    {
        ErrorCode.DuplicateBrokerRegistration =>
            $"Node {request.BrokerId} is in this cluster already, and lives. Give every node an id of its own with --node-id.",
        ErrorCode.InconsistentClusterId =>
            $"This node's data belongs to the cluster '{request.ClusterId}', and the controller to another one. Check --join and --data.",
        ErrorCode.InvalidRegistration =>
            $"The log directories of node {request.BrokerId} are new, and what it held was the only complete copy of some partitions. "
                + "Start it with its old ones; "
            + "or, if they are lost, elect other replicas uncleanly (leader election) and start it again.",
        ErrorCode.UnsupportedVersion =>
            "The cluster works at a feature level that this version of Milena does not know. Start it with the version that the others run.",
        _ => $"The controller refused this broker: {error}.",
    };

    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "This broker has failed to keep its place in the cluster, and tries again in {Pause}")]
    private static partial void LookFailed(ILogger logger, Exception error, TimeSpan pause);
}
