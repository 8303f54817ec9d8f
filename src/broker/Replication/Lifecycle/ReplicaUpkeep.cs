using Akka.Actor;
using Akka.Event;
using Milena.Settings;

namespace Milena.Replication;

/// <summary>
/// The periodic work on this broker's replicas: flushes, checkpoints, retention, and checks of followers.
/// </summary>
/// <remarks>
/// It is a separate actor, so that metadata changes do not wait while thousands of replicas are checked. It only
/// decides what is due: the replicas do the work in their own mailboxes, and blocking disk work runs on disk threads.
/// </remarks>
internal sealed class ReplicaUpkeep : ReceiveActor, IWithTimers
{
    private sealed record CheckpointDue : INoSerializationVerificationNeeded;

    private sealed record CheckpointsWritten : INoSerializationVerificationNeeded;

    private sealed record FlushDue : INoSerializationVerificationNeeded;

    private sealed record IsrCheckDue : INoSerializationVerificationNeeded;

    private sealed record SilenceCheckDue : INoSerializationVerificationNeeded;

    private sealed record SpaceDue : INoSerializationVerificationNeeded;

    private sealed record SpaceMeasured : INoSerializationVerificationNeeded;

    private sealed record RetentionDue : INoSerializationVerificationNeeded;

    private static readonly TimeSpan FlushInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan SilenceInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan SpaceInterval = TimeSpan.FromSeconds(2);

    /// <summary>.NET timers accept at most 49 days.</summary>
    private static readonly TimeSpan MaxTimerPeriod = TimeSpan.FromDays(30);

    private readonly ReplicaHost _host;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly ITimer? _retentionTimer;
    private bool _isWritingCheckpoints;
    private bool _isMeasuringSpace;

    /// <summary>Kept until the metadata changes, because finding them visits every partition.</summary>
    private (long Offset, HashSet<int> Ids) _inSyncFollowers = (long.MinValue, []);

    public ReplicaUpkeep(ReplicaHost host, StaticSettings settings)
    {
        _host = host;
        Receive<CheckpointDue>(_ => OnCheckpointDue());
        Receive<CheckpointsWritten>(_ => _isWritingCheckpoints = false);
        Receive<FlushDue>(_ => OnFlushDue());
        Receive<IsrCheckDue>(_ => OnIsrCheckDue());
        Receive<SilenceCheckDue>(_ => OnSilenceCheckDue());
        Receive<SpaceDue>(_ => OnSpaceDue());
        Receive<SpaceMeasured>(_ => _isMeasuringSpace = false);
        Receive<RetentionDue>(_ => OnRetentionDue());
        SchedulePeriodically(new CheckpointDue(), settings.GetMs("replica.high.watermark.checkpoint.interval.ms"));
        SchedulePeriodically(new FlushDue(), FlushInterval);
        // Check twice per replica.lag.time.max.ms, so that no lagging follower stays in the ISR much longer than that.
        SchedulePeriodically(new IsrCheckDue(), host.Settings.MaxLag / 2);
        SchedulePeriodically(new SilenceCheckDue(), SilenceInterval);
        SchedulePeriodically(new SpaceDue(), SpaceInterval);
        _retentionTimer = ScheduleOnRecordClock(new RetentionDue(), settings.GetMs("log.retention.check.interval.ms"));
    }

    public ITimerScheduler? Timers { get; set; }

    public static Props Props(ReplicaHost host, StaticSettings settings) =>
        Akka.Actor.Props.Create(() => new ReplicaUpkeep(host, settings));

    protected override void PostStop()
    {
        _retentionTimer?.Dispose();
        base.PostStop();
    }

    /// <summary>
    /// If the interval is not positive, the message is sent once, at the start. Kafka accepts any number for these
    /// settings and does the same.
    /// </summary>
    private void SchedulePeriodically(object message, TimeSpan interval)
    {
        if (interval > TimeSpan.Zero)
        {
            Timers!.StartPeriodicTimer(message, message, interval);
        }
        else
        {
            Self.Tell(message, ActorRefs.NoSender);
        }
    }

    /// <summary>Schedules a periodic message on the clock that record timestamps use.</summary>
    /// <returns>Null if the message is sent only once.</returns>
    private ITimer? ScheduleOnRecordClock(object message, TimeSpan interval)
    {
        if (interval <= TimeSpan.Zero)
        {
            SchedulePeriodically(message, interval);
            return null;
        }

        var self = Self;
        var period = interval < MaxTimerPeriod ? interval : MaxTimerPeriod;
        return _host.RecordTime.CreateTimer(_ => self.Tell(message, ActorRefs.NoSender), null, period, period);
    }

    private void OnCheckpointDue()
    {
        if (_isWritingCheckpoints)
        {
            return;
        }

        _isWritingCheckpoints = true;
        _host.Logs.WriteCheckpointsAsync().PipeTo(Self, success: () => new CheckpointsWritten(), failure: error =>
        {
            _logger.Error(error, "The checkpoints cannot be written");
            return new CheckpointsWritten();
        });
    }

    private void OnFlushDue()
    {
        foreach (var replica in _host.Directory.Active.Take().Where(replica => !replica.Ended.IsCompleted))
        {
            var log = replica.Log;
            _host.Logs.FlushIfDue(log);
            var waitsForInterval = log.Settings.FlushMs < long.MaxValue && log.FlushedOffset < log.LogEndOffset;
            if (waitsForInterval || log.FlushDue)
            {
                _host.Directory.Active.Add(replica);
            }
        }
    }

    private void OnIsrCheckDue()
    {
        foreach (var replica in _host.Directory.All.Where(
            replica => replica.Leadership.IsLeader && !IsFullyReplicated(replica)))
        {
            RequestIsrCheck(replica);
        }
    }

    /// <summary>
    /// Whether all replicas are in sync and have all records, so that time alone cannot change the ISR.
    /// </summary>
    private bool IsFullyReplicated(Replica replica)
    {
        var partition = _host.Metadata.RegistrationOf(replica.Id);
        if (partition is null || partition.Isr.Length != partition.Replicas.Length)
        {
            return false;
        }

        return partition.Isr.All(id => id == _host.BrokerId || IsFollowerAtLogEnd(replica, id));
    }

    private bool IsFollowerAtLogEnd(Replica replica, int followerId) =>
        replica.FollowerEnd(followerId) == replica.Log.LogEndOffset && !_host.Followers.IsSilent(followerId);

    private void OnSilenceCheckDue()
    {
        var anySilent = _host.Followers.AnySilent(IsInSyncFollower);
        if (_host.Contact.IsLost)
        {
            foreach (var replica in _host.Directory.All.Where(MayHaveWaitingAppends))
            {
                RequestIsrCheck(replica);
            }
        }
        else if (anySilent || _host.SlowFollowers.Any)
        {
            foreach (var replica in FindLeadersWithSilentOrSlowFollower())
            {
                RequestIsrCheck(replica);
            }
        }
    }

    private static bool MayHaveWaitingAppends(Replica replica) =>
        replica.Log.HighWatermark < replica.Log.LogEndOffset || replica.Log.MustFlush;

    /// <summary>Whether a broker is in the ISR of a partition that this broker leads.</summary>
    private bool IsInSyncFollower(int brokerId)
    {
        var image = _host.Metadata.Current;
        if (image.Offset != _inSyncFollowers.Offset)
        {
            var led = image.TopicsById.Values
                .SelectMany(topic => topic.Partitions)
                .Where(partition => partition.Leader == _host.BrokerId);
            _inSyncFollowers = (image.Offset, [.. led.SelectMany(partition => partition.Isr)]);
        }

        return _inSyncFollowers.Ids.Contains(brokerId) && _host.BrokerOf(brokerId) is { Fenced: false };
    }

    /// <remarks>Searches the metadata, which is far cheaper than visiting the replicas.</remarks>
    private IEnumerable<Replica> FindLeadersWithSilentOrSlowFollower()
    {
        var image = _host.Metadata.Current;
        int[] lateBrokers =
            [.. image.Brokers.Keys.Where(id => _host.Followers.IsSilent(id) || _host.SlowFollowers.IsSlow(id))];
        foreach (var topic in image.TopicsById.Values)
        {
            for (var index = 0; index < topic.Partitions.Length; index++)
            {
                var partition = topic.Partitions[index];
                var isAffected = partition.Leader == _host.BrokerId
                    && partition.Isr.AsSpan().ContainsAny(lateBrokers);
                if (isAffected && _host.Directory.Find(topic.Id, index) is { } replica)
                {
                    yield return replica;
                }
            }
        }
    }

    private void OnSpaceDue()
    {
        if (_isMeasuringSpace)
        {
            return;
        }

        _host.Logs.FinishRemovals();
        _isMeasuringSpace = true;
        _host.LogDirectories.RunAsync(_host.DiskSpace.Measure).PipeTo(
            Self, success: () => new SpaceMeasured(), failure: error =>
            {
                _logger.Error(error, "The free disk space cannot be measured");
                return new SpaceMeasured();
            });
    }

    private void OnRetentionDue()
    {
        foreach (var replica in _host.Directory.All.Where(
            replica => replica.Log.LogEndOffset > 0 || replica.WaitsForDiskSpace))
        {
            replica.Actor.Tell(ReplicaActor.ApplyRetention.Instance, ActorRefs.NoSender);
        }
    }

    private static void RequestIsrCheck(Replica replica)
    {
        if (replica.Leadership.IsLeader)
        {
            replica.Actor.Tell(ReplicaActor.CheckIsr.Instance, ActorRefs.NoSender);
        }
    }
}
