using Akka.Actor;
using Akka.Event;
using Milena.Metadata.Controller;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Settings;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// Starts and retires the replicas that the committed metadata assigns to this broker, and sends them their roles.
/// </summary>
/// <remarks>
/// Each fact about a replica is kept in one place: the role that the metadata assigns in <see cref="PublishedTopics"/>,
/// its start-up stage in <see cref="ReplicaStartQueue"/>, its current role in <see cref="ReplicaDirectory"/>. Leader
/// changes pass through this mailbox, so no handler may wait for a disk.
/// </remarks>
public sealed class ReplicaManager : ReceiveActor, IWithTimers
{
    /// <summary>The committed metadata changed.</summary>
    public sealed record Changed(ImageChange Change) : INoSerializationVerificationNeeded;

    /// <summary>A replica has taken a role, or has lost its role.</summary>
    private sealed record RoleChanged(ReplicaId Id, bool HasRole) : INoSerializationVerificationNeeded;

    /// <summary>
    /// The log of a starting replica was created. If that failed, the replica's actor will report the error.
    /// </summary>
    /// <param name="IsPostponed">True if the log could not be opened because of a resource shortage.</param>
    private sealed record LogPrepared(ReplicaId Id, bool IsPostponed) : INoSerializationVerificationNeeded;

    /// <summary>A replica's actor has ended before its first role, because it has no log.</summary>
    private sealed record StartFailed(ReplicaId Id) : INoSerializationVerificationNeeded;

    /// <summary>The folder of a retired replica was deleted, or the deletion failed.</summary>
    private sealed record Deleted(TopicPartition Partition) : INoSerializationVerificationNeeded;

    /// <summary>Time to check whether waiting replicas may start.</summary>
    private sealed record StartsDue : INoSerializationVerificationNeeded;

    /// <summary>Time to check for replicas that should have a role but have none.</summary>
    /// <param name="IsForAll">Whether to check even if no replica is known to have lost its role.</param>
    private sealed record ReminderDue(bool IsForAll) : INoSerializationVerificationNeeded;

    /// <summary>How many replicas may be starting at the same time.</summary>
    private const int MaxStarting = 32;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan StartInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RoleResendInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan FullRoleResendInterval = TimeSpan.FromSeconds(15);

    private readonly ReplicaHost _host;
    private readonly IActorRef _region;
    private readonly IActorRef _self = Context.Self;
    private readonly PublishedTopics _published = new();
    private readonly ReplicaStartQueue _startQueue;

    /// <summary>
    /// The partitions whose replica is being retired here and whose folder is not deleted yet. A replica of a later
    /// topic with the same name waits until the folder is gone.
    /// </summary>
    private readonly HashSet<TopicPartition> _deleting = [];

    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private MetadataImage? _previousImage;
    private bool _hasAppliedFirstImage;
    private bool _needsRoleResend;

    public ReplicaManager(ReplicaHost host, IActorRef region, StaticSettings settings)
    {
        _host = host;
        _region = region;
        _startQueue = new ReplicaStartQueue(MaxStarting, StartTimeout, host.Time);
        host.Directory.LeadershipChanged += NotifyRoleChanged;
        host.Directory.StartFailed += NotifyStartFailed;
        Context.ActorOf(DeadLetterResponses.Props(), "dead-letter-responses");
        Context.ActorOf(ReplicaUpkeep.Props(host, settings), "upkeep");
        Receive<Changed>(changed => OnMetadataChanged(changed.Change));
        Receive<RoleChanged>(OnRoleChanged);
        Receive<LogPrepared>(OnLogPrepared);
        Receive<StartFailed>(failed => OnStartFailed(failed.Id));
        Receive<Deleted>(deleted => OnFolderDeleted(deleted.Partition));
        Receive<StartsDue>(_ => StartNextReplicas());
        Receive<ReminderDue>(due => OnRoleResendDue(due.IsForAll));
        Timers!.StartPeriodicTimer("beginnings", new StartsDue(), StartInterval);
        Timers.StartPeriodicTimer("reminder", new ReminderDue(IsForAll: false), RoleResendInterval);
        Timers.StartPeriodicTimer("reminder-for-all", new ReminderDue(IsForAll: true), FullRoleResendInterval);
    }

    public ITimerScheduler? Timers { get; set; }

    public static Props Props(ReplicaHost host, IActorRef region, StaticSettings settings) =>
        Akka.Actor.Props.Create(() => new ReplicaManager(host, region, settings));

    protected override void PostStop()
    {
        _host.Directory.LeadershipChanged -= NotifyRoleChanged;
        _host.Directory.StartFailed -= NotifyStartFailed;
        base.PostStop();
    }

    private void NotifyRoleChanged(Replica replica) =>
        _self.Tell(new RoleChanged(replica.Id, replica.Leadership != Leadership.None), ActorRefs.NoSender);

    private void NotifyStartFailed(ReplicaId id) => _self.Tell(new StartFailed(id), ActorRefs.NoSender);

    private void OnMetadataChanged(ImageChange change)
    {
        if (!_hasAppliedFirstImage || change.ChangedConfigs.Count + change.DeletedTopics.Count > 0)
        {
            _host.ApplyBrokerSettings(change.Image);
        }

        if (!_hasAppliedFirstImage)
        {
            _hasAppliedFirstImage = true;
            RetireTopicsDeletedWhileLoading(change.Image);
        }

        foreach (var topic in change.DeletedTopics)
        {
            _published.Forget(topic.Id);
            for (var index = 0; index < topic.Partitions.Length; index++)
            {
                RetireReplica(topic, index);
            }
        }

        foreach (var id in change.ChangedTopics.Union(GetReconfiguredTopics(change))
            .Union(TrackMirrorRoleChanges(change.Image)))
        {
            if (change.Image.FindTopic(id) is { } topic)
            {
                ApplyTopicMetadata(change.Image, topic);
            }
        }
    }

    /// <summary>
    /// The topics whose settings may have changed: a broker's settings are the defaults of all topics.
    /// </summary>
    private static IEnumerable<Guid> GetReconfiguredTopics(ImageChange change)
    {
        // Broker resources with other names than ids hold the controller's own state.
        var hasBrokerConfigChanged = change.ChangedConfigs
            .Any(resource => resource.Type == ConfigResourceType.Broker && resource.Name.All(char.IsAsciiDigit));
        if (hasBrokerConfigChanged)
        {
            return change.Image.TopicsById.Keys;
        }

        return change.ChangedConfigs
            .Where(resource => resource.Type == ConfigResourceType.Topic)
            .Select(resource => change.Image.FindTopic(resource.Name))
            .OfType<TopicImage>()
            .Select(topic => topic.Id);
    }

    /// <summary>
    /// The topics whose role in a mirror has changed since the last image. The cluster's first mirror affects all
    /// topics.
    /// </summary>
    private List<Guid> TrackMirrorRoleChanges(MetadataImage image)
    {
        var previous = _previousImage ?? image;
        _previousImage = image;
        if (MirrorIdentities.SlotOf(previous) != MirrorIdentities.SlotOf(image))
        {
            return [.. image.TopicsById.Keys];
        }

        var oldMirrors = previous.Mirrors;
        var newMirrors = image.Mirrors;
        if (ReferenceEquals(oldMirrors, newMirrors))
        {
            return [];
        }

        var topicIds = oldMirrors.Topics.Keys.Union(newMirrors.Topics.Keys);
        return [.. topicIds.Where(id => MirrorRole.Of(oldMirrors.Find(id)) != MirrorRole.Of(newMirrors.Find(id)))];
    }

    private void ApplyTopicMetadata(MetadataImage image, TopicImage topic)
    {
        var published = new PublishedTopic(
            topic, _host.Metadata.SettingsOf(topic.Name), _host.Metadata.FindMinInSyncReplicas(image, topic.Name),
            MirrorRole.Of(image.Mirrors.Find(topic.Id)));
        foreach (var index in _published.Publish(published))
        {
            if (IsPlacedHere(topic, index))
            {
                AssignRoleOrStartReplica(published, index);
            }
            else
            {
                RetireReplica(topic, index);
            }
        }
    }

    private bool IsPlacedHere(TopicImage topic, int index) =>
        topic.Find(index)?.Replicas.Contains(_host.BrokerId) == true;

    /// <summary>Sends a running replica its role, or starts the replica.</summary>
    private void AssignRoleOrStartReplica(PublishedTopic published, int index)
    {
        var id = new ReplicaId(published.Topic.Id, index, _host.BrokerId);
        var partition = new TopicPartition(published.Topic.Name, index);
        if (_host.Lost.Contains(id) || _deleting.Contains(partition))
        {
            return;
        }

        var role = new ReplicaActor.Assign(
            published.Topic.Partitions[index],
            _host.Metadata.ForPartition(published.Settings, partition),
            MinInSyncReplicas.Of(published.Topic.Partitions[index], published.MinInSyncReplicas),
            published.Mirror);
        if (_startQueue.Find(id) is { } start)
        {
            start.Role = role;
            if (start.Stage == StartStage.HasRole)
            {
                SendRole(start);
            }
        }
        else if (_host.Directory.Find(id.TopicId, id.Partition) is not null)
        {
            _region.Tell(new ReplicaSharding.Envelope(id, role));
        }
        else
        {
            _startQueue.Add(new ReplicaStart(id, partition, role));
            StartNextReplicas();
        }
    }

    private void SendRole(ReplicaStart start) => _region.Tell(new ReplicaSharding.Envelope(start.Id, start.Role));

    private void StartNextReplicas()
    {
        foreach (var start in _startQueue.DequeueStartable())
        {
            if (_host.Metadata.PartitionOf(start.Id) is null)
            {
                // The topic is deleted; this actor will get that change shortly.
                _startQueue.End(start.Id);
                continue;
            }

            PrepareLogAsync(start.Id).PipeTo(Self);
        }
    }

    private async Task<LogPrepared> PrepareLogAsync(ReplicaId id)
    {
        var isPrepared = await _host.Logs.TryPrepareAsync(id).ConfigureAwait(false);
        return new LogPrepared(id, IsPostponed: !isPrepared);
    }

    private void OnLogPrepared(LogPrepared prepared)
    {
        if (_startQueue.Find(prepared.Id) is not { Stage: StartStage.MakesLog } start)
        {
            return;
        }

        if (start.IsWithdrawn)
        {
            FinishStart(start.Id);
            StartNextReplicas();
            return;
        }

        if (prepared.IsPostponed)
        {
            _host.StepDown(start.Id);
            _needsRoleResend = true;
            OnStartFailed(start.Id);
            return;
        }

        start.Stage = StartStage.HasRole;
        SendRole(start);
    }

    private void OnRoleChanged(RoleChanged changed)
    {
        if (changed.HasRole)
        {
            FinishStart(changed.Id);
        }
        else
        {
            // Leave the resend to the timer. Resending at once would cause a busy loop if the actor stops on every
            // message.
            _needsRoleResend = true;
        }

        StartNextReplicas();
    }

    private void OnStartFailed(ReplicaId id)
    {
        // With a log on a working disk, the next attempt may succeed.
        if (_host.Logs.Find(id) is { HasDiskFailed: false })
        {
            _needsRoleResend = true;
        }

        FinishStart(id);
        StartNextReplicas();
    }

    /// <summary>
    /// Called when a starting replica has got a role or has failed to start. Deletes the replica if it no longer
    /// belongs on this broker.
    /// </summary>
    private void FinishStart(ReplicaId id)
    {
        var start = _startQueue.End(id);
        if (start is null)
        {
            return;
        }

        if (start.IsWithdrawn)
        {
            StopAndDeleteReplica(id, start.Partition);
        }
        else if (_host.Metadata.PartitionOf(id) is null)
        {
            // A deleted topic disappears from the metadata before this actor gets the change, and its folder must be
            // deleted before another topic gets the name.
            DeleteReplicaOnce(id, start.Partition);
        }
    }

    private void OnRoleResendDue(bool isForAll)
    {
        if (isForAll || _needsRoleResend)
        {
            _needsRoleResend = false;
            ResendRoles();
        }
    }

    /// <summary>
    /// Sends the role again to all replicas that have none: their actors stopped unexpectedly or could not start, or a
    /// message was lost.
    /// </summary>
    private void ResendRoles()
    {
        foreach (var published in _published.All)
        {
            for (var index = 0; index < published.Topic.Partitions.Length; index++)
            {
                if (!IsPlacedHere(published.Topic, index))
                {
                    RetireReplica(published.Topic, index);
                }
                else if (_host.Directory.Find(published.Topic.Id, index) is null)
                {
                    AssignRoleOrStartReplica(published, index);
                }
            }
        }
    }

    /// <summary>
    /// Retires the logs of topics that were deleted between loading the logs and this actor's first image. No later
    /// change reports them.
    /// </summary>
    private void RetireTopicsDeletedWhileLoading(MetadataImage image)
    {
        foreach (var log in _host.Logs.All)
        {
            if (log.TopicId is { } topicId && image.FindTopic(topicId) is null)
            {
                _host.Tiers?.Delete(topicId);
                RetireReplica(new ReplicaId(topicId, log.TopicPartition.Partition, _host.BrokerId), log.TopicPartition);
            }
        }
    }

    private void RetireReplica(TopicImage topic, int index) =>
        RetireReplica(new ReplicaId(topic.Id, index, _host.BrokerId), new TopicPartition(topic.Name, index));

    /// <summary>
    /// Retires a replica that no longer belongs on this broker, and deletes its records. Does nothing if the replica is
    /// not here.
    /// </summary>
    private void RetireReplica(ReplicaId id, TopicPartition partition)
    {
        if (_startQueue.Find(id) is { Stage: StartStage.MakesLog } start)
        {
            start.IsWithdrawn = true;
            _deleting.Add(partition);
            return;
        }

        var wasSentRole = _startQueue.End(id) is { Stage: StartStage.HasRole };
        var isHere = wasSentRole
            || _host.Directory.Find(id.TopicId, id.Partition) is not null
            || _host.LogDirectories.Find(partition, id.TopicId) is not null;
        if (isHere)
        {
            DeleteReplicaOnce(id, partition);
        }
    }

    private void DeleteReplicaOnce(ReplicaId id, TopicPartition partition)
    {
        if (_deleting.Add(partition))
        {
            StopAndDeleteReplica(id, partition);
        }
    }

    private void StopAndDeleteReplica(ReplicaId id, TopicPartition partition)
    {
        // Go through the region, also if no actor runs now. A role that is still on its way there would otherwise
        // arrive later, and start an actor on the deleted log.
        var actorStopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _region.Tell(new ReplicaSharding.Envelope(id, new ReplicaActor.Retire(actorStopped)));
        DeleteLogAfterStopAsync(id, partition, actorStopped.Task).PipeTo(Self);
    }

    private async Task<Deleted> DeleteLogAfterStopAsync(ReplicaId id, TopicPartition partition, Task actorStopped)
    {
        await actorStopped.ConfigureAwait(false);
        try
        {
            await _host.Moves.CancelAsync(partition).ConfigureAwait(false);
            await _host.Logs.DeleteAsync(partition, id.TopicId).ConfigureAwait(false);
        }
        catch (LogIOException e)
        {
            _logger.Error(e, "The folder of the retired replica {0} cannot be removed", partition);
        }

        return new Deleted(partition);
    }

    /// <summary>The folder's name is free again: starts a replica that was waiting for it.</summary>
    private void OnFolderDeleted(TopicPartition partition)
    {
        _deleting.Remove(partition);
        _host.Directory.Changed.Notify();
        if (_host.Metadata.Current.FindTopic(partition.Topic) is { } topic && _published.Find(topic.Id) is { } published
            && IsPlacedHere(published.Topic, partition.Partition))
        {
            AssignRoleOrStartReplica(published, partition.Partition);
        }
    }
}
