using System.Collections.Concurrent;
using Akka.Actor;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Image;
using Milena.Platform;
using Milena.Storage;
using Milena.Tier;

namespace Milena.Replication;

/// <summary>
/// Copies the partitions that this broker leads to tiered storage, and deletes expired data there. The replicas' actors
/// delete the local segments.
/// </summary>
/// <remarks>
/// The work runs in separate loops, a few partitions at a time, so that a slow or unreachable store delays nothing
/// else. Segments stay in the local logs until they are copied. There are three loops that do not wait for each other:
/// one lists what the store has for a new leader (consumers wait for that), one copies, and one removes deleted topics.
/// </remarks>
public sealed class TierMaintenance : IDisposable
{
    private const int MaxConcurrentCopies = 4;
    private const int MaxConcurrentListings = 16;
    private const int MaxConcurrentTopicDeletions = 4;
    private const int MaxConcurrentObjectDeletions = 8;
    private const long CacheBytes = 64 << 20;

    /// <summary>The pause between checks whether the last running copy of a deleted topic has ended.</summary>
    private static readonly TimeSpan PauseForCopies = TimeSpan.FromMilliseconds(100);

    /// <summary>The timeout of one request to the store.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(30);

    private readonly ReplicaDirectory _replicas;
    private readonly MetadataStore _metadata;
    private readonly ControllerContact _contact;
    private readonly ReplicaRepairs _repairs;
    private readonly TierListingCheck _listingCheck;
    private readonly TimeSpan _interval;
    private readonly TimeProvider _time;
    private readonly WatchedTierStore _store;
    private readonly TierContext _context;
    private readonly TierDescriptions _descriptions;

    /// <summary>Each request has its own token, so that one during a deletion causes another pass.</summary>
    private readonly ConcurrentDictionary<Guid, object> _deletedTopics = new();
    private readonly ChangeSignal _deletedTopicsChanged = new();
    private readonly ConcurrentDictionary<string, TierTraffic> _traffic = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<Replica, bool> _copiesInFlight = new();

    private readonly SemaphoreSlim _endQueries = new(MaxConcurrentListings);
    private readonly TierLoop<Replica> _listingLoop;
    private readonly TierLoop<Replica> _copyLoop;
    private readonly TierLoop<Guid> _deletionLoop;
    private readonly CancellationTokenSource _stopped = new();
    private Task _running = Task.CompletedTask;
    private volatile bool _hasStarted;

    /// <param name="store">Disposed with this object.</param>
    /// <param name="recordTime">The clock by which records age.</param>
    /// <param name="expiryTime">Decides what has expired.</param>
    internal TierMaintenance(
        ReplicaDirectory replicas,
        MetadataStore metadata,
        ControllerContact contact,
        ReplicaRepairs repairs,
        TierListingCheck listingCheck,
        ITierStore store,
        TierQuotas quotas,
        TimeSpan interval,
        TimeProvider time,
        TimeProvider recordTime,
        TimeProvider expiryTime,
        ILogger logger)
    {
        _replicas = replicas;
        _metadata = metadata;
        _contact = contact;
        _repairs = repairs;
        _listingCheck = listingCheck;
        Quotas = quotas;
        _interval = interval;
        _time = time;
        _store = new WatchedTierStore(store, WakeUp, Timeout, time, logger);
        _context = new TierContext(_store, new TierCache(CacheBytes, time, logger), recordTime, logger)
        {
            TrafficOf = topic => _traffic.GetOrAdd(topic, _ => new TierTraffic(Traffic)),
            ExpiryTime = expiryTime,
            CopyLimit = quotas.Copies,
            ReadLimit = quotas.Reads,
        };
        _descriptions = new TierDescriptions(_store, metadata);
        _listingLoop = new TierLoop<Replica>(
            _store, MaxConcurrentListings, replica => replica.TopicPartition.ToString(), time, logger);
        _copyLoop = new TierLoop<Replica>(
            _store, MaxConcurrentCopies, replica => replica.TopicPartition.ToString(), time, logger);
        _deletionLoop = new TierLoop<Guid>(
            _store, MaxConcurrentTopicDeletions, topicId => $"the deleted topic {topicId}", time, logger);

        // Before the metadata log is replayed, because all nodes may have ended right after a deletion.
        metadata.Observe(DeleteRemovedTopics);
    }

    /// <summary>Why the tiered storage cannot be used; null while it works.</summary>
    public string? Failure => _store.Failure;

    /// <summary>Whether the store is unreachable, so that nothing can be read from it.</summary>
    public bool IsUnreachable => _store.IsUnreachable;

    /// <summary>The total of all topics. Deleting a topic does not reduce it.</summary>
    public TierTraffic Traffic { get; } = new();

    /// <summary>The ids of the deleted topics that may still have objects in the store.</summary>
    public IReadOnlySet<Guid> PendingDeletions => _deletedTopics.Keys.ToHashSet();

    internal TierQuotas Quotas { get; }

    /// <summary>Completes when <see cref="PendingDeletions"/> may have changed.</summary>
    public Task NextDeletionChange() => _deletedTopicsChanged.Next();

    /// <summary>The traffic per topic. Deleted topics are dropped.</summary>
    public IReadOnlyList<KeyValuePair<string, TierTraffic>> TrafficOf(Func<string, bool> exists)
    {
        foreach (var name in _traffic.Keys.Where(name => !exists(name)))
        {
            _traffic.TryRemove(name, out _);
        }

        return [.. _traffic.OrderBy(topic => topic.Key, StringComparer.Ordinal)];
    }

    /// <summary>
    /// Deletes a deleted topic's objects from the store, retrying until that succeeds or the node stops.
    /// </summary>
    public void Delete(Guid topicId)
    {
        _deletedTopics[topicId] = new object();
        _deletedTopicsChanged.Notify();
        _deletionLoop.WakeUp();
    }

    /// <summary>
    /// Marks a partition's records below an offset as deleted in the store. Their objects are removed in the background.
    /// </summary>
    /// <remarks>
    /// Call it before the logs' start moves. Otherwise a failure here would leave the store with records that only this
    /// leader knows to be deleted.
    /// </remarks>
    /// <param name="offset">At most the high watermark.</param>
    /// <returns>The mark; null when this broker no longer leads in that epoch.</returns>
    /// <exception cref="TierStoreException">The store cannot be used.</exception>
    public async Task<TierStart?> MarkDeletedAsync(
        Replica replica, long offset, int leaderEpoch, CancellationToken cancellation)
    {
        // The first listing compares the store with the log, and would take the mark for records that the log lacks.
        var isLeader = await replica.WaitWhileLeadingAsync(() => replica.Tier is not null, leaderEpoch, cancellation)
            .ConfigureAwait(false);
        if (!isLeader || replica.Tier is not { } tier)
        {
            return null;
        }

        // After a start from an old copy of the disks, the store has objects of later epochs than the leader's.
        var objectEpochs = tier.Map.Parts.Select(part => part.Object.LeaderEpoch);
        var start = new TierStart(offset, objectEpochs.Append(leaderEpoch).Max());
        if (tier.HasStartMark(start))
        {
            return start;
        }

        try
        {
            await TieredPartition.WriteStartMarkAsync(
                _context, replica.Id.TopicId, replica.Id.Partition, start, cancellation)
                .WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            // The topic's objects may have been removed before the mark arrived. A failed write may have arrived too.
            if (_metadata.Current.FindTopic(replica.Id.TopicId) is null)
            {
                Delete(replica.Id.TopicId);
            }
        }

        return start;
    }

    /// <summary>Lists the store until the leader knows a mark that is stored there.</summary>
    /// <returns>
    /// True when no consumer gets the marked records from the store; false when this broker no longer leads in that epoch.
    /// </returns>
    public async Task<bool> ApplyMarkAsync(
        Replica replica, TierStart start, int leaderEpoch, CancellationToken cancellation)
    {
        return await replica.WaitWhileLeadingAsync(CheckListedOrRelist, leaderEpoch, cancellation)
            .ConfigureAwait(false);

        // A listing that was already running may lack the new start's marker, so request listings until one has it.
        bool CheckListedOrRelist()
        {
            var tier = replica.Tier;
            if (tier?.HasStartMark(start) == true)
            {
                return true;
            }

            tier?.MarkStale();
            WakeUp();
            return false;
        }
    }

    /// <inheritdoc cref="TieredPartition.ReachesLogAsync"/>
    /// <exception cref="TierStoreException">The store cannot be used.</exception>
    public Task<bool> ReachesLogAsync(Guid topicId, Log log, CancellationToken cancellation) =>
        TieredPartition.ReachesLogAsync(_context, topicId, log, cancellation);

    /// <summary>Lists the store now for the leaders that wait for it.</summary>
    public void WakeUp() => _listingLoop.WakeUp();

    public void Dispose()
    {
        _replicas.LeadershipChanged -= OnLeadershipChanged;
        _stopped.Cancel();
        _context.Cache.Dispose();
        // Wait for running copies, because they read logs that are about to be closed. A copy that hangs in the store
        // for longer then fails. Errors are ignored, because the logs must be closed in any case.
        Task.WhenAny(_running).Wait(StopTimeout);
        _store.Dispose();
    }

    /// <inheritdoc cref="TieredPartition.FindEndAsync"/>
    /// <param name="timeout">For the wait behind other partitions' queries, and again for this query.</param>
    /// <exception cref="TierStoreException">The store cannot be used.</exception>
    /// <exception cref="TimeoutException">The store is too slow.</exception>
    internal async Task<TierEnd> FindEndAsync(
        Replica replica, LogTail tail, TimeSpan timeout, CancellationToken cancellation)
    {
        if (!await _endQueries.WaitAsync(timeout, cancellation).ConfigureAwait(false))
        {
            throw new TimeoutException("it is busy with other partitions");
        }

        try
        {
            // Otherwise each partition would wait for its own failure.
            if (IsUnreachable)
            {
                throw new TierStoreException("it cannot be reached", cause: null);
            }

            var query = TieredPartition.FindEndAsync(
                _context, replica.Id.TopicId, replica.Id.Partition, replica.Log, tail, cancellation);
            return await query.WaitAsync(timeout, _time, cancellation).ConfigureAwait(false);
        }
        finally
        {
            _endQueries.Release();
        }
    }

    internal void Start()
    {
        _replicas.LeadershipChanged += OnLeadershipChanged;
        _hasStarted = true;
        _running = Task.WhenAll(
            Task.Run(
                () => _listingLoop.RunAsync(
                    GetReplicasToList, ListPartitionObjectsAsync, () => _interval, _stopped.Token)),
            Task.Run(
                () => _copyLoop.RunAsync(
                    () => TieredLeaders, CopyAndExpireSegmentsAsync, GetCopyInterval, _stopped.Token)),
            Task.Run(
                () => _deletionLoop.RunAsync(
                    () => _deletedTopics.Keys, DeleteTopicObjectsAsync, () => _interval, _stopped.Token)));
    }

    /// <summary>
    /// Runs on the metadata's own thread. A deletion that waited in an actor's mailbox would be missing from
    /// <see cref="PendingDeletions"/> if the node stopped just then.
    /// </summary>
    private void DeleteRemovedTopics(ImageChange change)
    {
        // A snapshot may lack a topic because a recovery has lost its creation.
        if (change.Records is null && !_hasStarted)
        {
            return;
        }

        foreach (var topic in change.DeletedTopics)
        {
            Delete(topic.Id);
        }
    }

    private IEnumerable<Replica> GetReplicasToList()
    {
        var withoutCurrentListing = TieredLeaders.Where(replica => replica.Tier is not { IsStale: false });
        var waitingForStore = _replicas.All.Where(replica => replica.WaitsForTieredStorage);
        return withoutCurrentListing.Concat(waitingForStore);
    }

    /// <summary>Throttled copying continues as soon as the quota allows it.</summary>
    private TimeSpan GetCopyInterval()
    {
        var quotaPause = Quotas.Copies.Pause;
        if (quotaPause > TimeSpan.Zero && quotaPause < _interval)
        {
            return quotaPause;
        }

        return _interval;
    }

    private void OnLeadershipChanged(Replica replica)
    {
        if (replica.Log.Settings.RemoteStorageEnable)
        {
            WakeUp();
        }
    }

    private IEnumerable<Replica> TieredLeaders =>
        _replicas.All.Where(replica => replica.Log.Settings.RemoteStorageEnable && replica.Leadership.IsLeader);

    /// <summary>Lists the objects that the store has for a partition.</summary>
    private async Task<bool> ListPartitionObjectsAsync(Replica replica, CancellationToken cancellation)
    {
        if (replica.WaitsForTieredStorage)
        {
            var emptyTail = new LogTail(EndOffset: 0, LastEpoch: int.MinValue);
            var end = await TieredPartition.FindEndAsync(
                _context, replica.Id.TopicId, replica.Id.Partition, replica.Log, emptyTail, cancellation)
                .ConfigureAwait(false);
            replica.Actor.Tell(new ReplicaActor.StoreEnds(end.Offset), ActorRefs.NoSender);
        }

        if (replica.Leadership is { IsLeader: true } leadership)
        {
            var startBeforeListing = replica.Log.LogStartOffset;
            var tier = await TieredPartition.OpenAsync(
                _context, replica.Id.TopicId, replica.Id.Partition, leadership.Epoch, replica.Log,
                replica.Waiters.Wake, cancellation)
                .ConfigureAwait(false);
            await _listingCheck.RunAsync(replica, tier, startBeforeListing, cancellation).ConfigureAwait(false);
            replica.Tier = tier;
            replica.Waiters.Wake();
            _replicas.Changed.Notify();
            _copyLoop.WakeUp();
        }

        return false;
    }

    /// <returns>Whether a segment was copied: there may be another one.</returns>
    private async Task<bool> CopyAndExpireSegmentsAsync(Replica replica, CancellationToken cancellation)
    {
        // Check now, because a copy reads a whole segment before its first request to the store.
        cancellation.ThrowIfCancellationRequested();
        _copiesInFlight[replica] = true;
        try
        {
            // A leader that was replaced could delete objects that its successor must keep.
            if (_contact.MayBeReplaced(replica.Id))
            {
                return false;
            }

            // The replica of a deleted topic may still lead after the topic's objects are gone.
            if (_metadata.Current.FindTopic(replica.Id.TopicId) is null)
            {
                return false;
            }

            if (replica.Tier is not { IsStale: false } tier)
            {
                _listingLoop.WakeUp();
                return false;
            }

            // To a leader that was replaced unnoticed, its successor's objects would look like a conflict.
            if (tier.ConflictOffset is { } conflictOffset && _contact.IsRecent)
            {
                _repairs.OnTierConflict(replica, conflictOffset);
            }

            await tier.WriteGiveUpMarkAsync(cancellation).ConfigureAwait(false);

            // The quota applies to whole segments, as in Kafka: a segment that exceeds it delays the next one.
            var copied = false;
            try
            {
                if (!Quotas.Copies.IsExceeded)
                {
                    copied = await tier.CopyNextAsync(replica.Log, replica.LastStableOffset, cancellation)
                        .ConfigureAwait(false);
                }
            }
            catch (InvalidDataException) when (!_contact.MayBeReplaced(replica.Id))
            {
                // A locally damaged segment is never copied, but the partition's objects in the store must still
                // expire.
                await tier.ExpireAsync(replica.Log, cancellation).ConfigureAwait(false);
                throw;
            }

            if (!_contact.MayBeReplaced(replica.Id))
            {
                await tier.ExpireAsync(replica.Log, cancellation).ConfigureAwait(false);
            }

            if (tier.Map.Parts.Count > 0)
            {
                await _descriptions.UpdateAsync(replica.Id.TopicId, cancellation).ConfigureAwait(false);
            }

            return copied;
        }
        finally
        {
            _copiesInFlight.TryRemove(replica, out _);
        }
    }

    private async Task<bool> DeleteTopicObjectsAsync(Guid topicId, CancellationToken cancellation)
    {
        // No new copy starts for a deleted topic. Wait for the running copies, because their objects would be left
        // behind.
        while (_copiesInFlight.Keys.Any(replica => replica.Id.TopicId == topicId))
        {
            await Task.Delay(PauseForCopies, _time, cancellation).ConfigureAwait(false);
        }

        var request = _deletedTopics[topicId];

        // A later record of the replayed metadata, or a recovery from older metadata, can bring a topic's id back.
        if (_metadata.Current.FindTopic(topicId) is null)
        {
            _descriptions.Forget(topicId);
            await DeleteObjectsAsync(TierObject.FolderOf(topicId), cancellation).ConfigureAwait(false);
        }

        _deletedTopics.TryRemove(KeyValuePair.Create(topicId, request));
        _deletedTopicsChanged.Notify();
        return false;
    }

    private async Task DeleteObjectsAsync(string folder, CancellationToken cancellation)
    {
        var storedObjects = await _context.Store.ListAsync(folder, cancellation).ConfigureAwait(false);
        await Parallel.ForEachAsync(
            storedObjects,
            new ParallelOptions
            {
                MaxDegreeOfParallelism = MaxConcurrentObjectDeletions,
                CancellationToken = cancellation,
            },
            async (storedObject, token) =>
                await _context.Store.DeleteAsync(storedObject.Name, token).ConfigureAwait(false)).ConfigureAwait(false);
    }
}
