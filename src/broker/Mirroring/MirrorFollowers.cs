using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Image;
using Milena.Platform;
using Milena.Replication;

namespace Milena.Mirroring;

/// <summary>
/// Replicates the mirrored partitions that this broker leads from their sources, and reports progress.
/// </summary>
/// <remarks>The background loop starts only once the metadata contains a mirror.</remarks>
public sealed class MirrorFollowers(ReplicaHost replicas, MetadataStore metadata, ILoggerFactory logs)
    : IMirrorProgress, IAsyncDisposable
{
    /// <summary>
    /// Thousands of leaders change at once when a broker fails. This delay batches many changes into one pass.
    /// </summary>
    private static readonly TimeSpan PassInterval = TimeSpan.FromMilliseconds(20);

    private readonly ILogger _logger = logs.CreateLogger("Milena.Mirroring");
    private readonly ConcurrentDictionary<ReplicaId, MirroredPartition> _partitions = new();
    private readonly Dictionary<string, MirrorSource> _sources = [];
    private readonly CancellationTokenSource _stopping = new();
    private readonly ChangeSignal _changed = new();
    private readonly Lock _gate = new();
    private MirrorsImage? _lastSeenMirrors;
    private Task? _running;

    public void Start()
    {
        replicas.Directory.LeadershipChanged += _ => StartOrWakeLoop();
        metadata.ObserveAll(change =>
        {
            EndPausedPartitions(change.Image.Mirrors);
            StartOrWakeLoop();
        });
    }

    public PartitionProgress? Find(Guid topicId, int partition)
    {
        var id = new ReplicaId(topicId, partition, replicas.BrokerId);
        if (!_partitions.TryGetValue(id, out var mirrored) || !mirrored.IsLedHere)
        {
            return null;
        }

        return mirrored.GetProgress();
    }

    public async ValueTask DisposeAsync()
    {
        Task? running;
        lock (_gate)
        {
            _stopping.Cancel();
            running = _running;
        }

        if (running is not null)
        {
            await running.ConfigureAwait(false);
        }

        await Task.WhenAll(_sources.Values.Select(source => source.DisposeAsync().AsTask())).ConfigureAwait(false);
        _sources.Clear();
    }

    /// <summary>
    /// Ends the partitions of paused topics, so that pausing and resuming restarts a stopped partition. Called for
    /// every image, because a short pause could be over before the next reconcile pass.
    /// </summary>
    private void EndPausedPartitions(MirrorsImage mirrors)
    {
        if (!ReferenceEquals(mirrors, _lastSeenMirrors) && mirrors.Topics.Values.Any(topic => topic.IsPaused))
        {
            foreach (var (_, partition) in _partitions.Where(
                partition => mirrors.Find(partition.Key.TopicId) is { IsPaused: true }))
            {
                partition.End();
            }
        }

        _lastSeenMirrors = mirrors;
    }

    private void StartOrWakeLoop()
    {
        lock (_gate)
        {
            if (_running is null && !metadata.Current.Mirrors.IsEmpty && !_stopping.IsCancellationRequested)
            {
                _running = SupervisedLoop.Restarts((error, _) => MirroringEvents.LoopFailed(_logger, error))
                    .Start(RunReconcileLoopAsync, _stopping.Token);
            }
        }

        _changed.Notify();
    }

    private async Task RunReconcileLoopAsync()
    {
        while (true)
        {
            var changed = _changed.Next();
            var image = metadata.Current;
            await CloseChangedSourcesAsync(image.Mirrors).ConfigureAwait(false);
            ReconcilePartitions(image);
            await changed.WaitAsync(_stopping.Token).ConfigureAwait(false);
            await Task.Delay(PassInterval, replicas.Time, _stopping.Token).ConfigureAwait(false);
        }
    }

    private async Task CloseChangedSourcesAsync(MirrorsImage mirrors)
    {
        foreach (var (name, source) in _sources.ToList())
        {
            if (mirrors.ByName.GetValueOrDefault(name) is not { IsSuspended: false } mirror
                || !source.MatchesMirror(mirror))
            {
                _sources.Remove(name);
                await source.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    private void ReconcilePartitions(MetadataImage image)
    {
        foreach (var (id, partition) in _partitions)
        {
            if (!partition.IsLedHere || image.Mirrors.Find(id.TopicId) is not { IsReadOnly: true })
            {
                partition.End();
                _partitions.TryRemove(id, out _);
            }
        }

        foreach (var mirror in image.Mirrors.ByName.Values)
        {
            FollowMirror(image, mirror);
        }
    }

    private void FollowMirror(MetadataImage image, MirrorImage mirror)
    {
        var fetchingInCluster = 0;
        var fetchingLocally = 0;
        foreach (var topic in image.Mirrors.TopicsOf(mirror.Name).Where(topic => topic.IsReadOnly))
        {
            var partitionCount = image.FindTopic(topic.Id)?.Partitions.Length ?? 0;
            var leaderCount = 0;
            for (var index = 0; index < partitionCount; index++)
            {
                if (replicas.Directory.Find(topic.Id, index) is { Leadership: { IsLeader: true } leadership } replica)
                {
                    leaderCount++;
                    FollowPartition(
                        mirror, topic, replica, leadership.Epoch, image.Mirrors.FirstEpochOf(topic.Id, index));
                }
            }

            if (topic.IsFetching)
            {
                fetchingInCluster += partitionCount;
                fetchingLocally += leaderCount;
            }
        }

        if (_sources.TryGetValue(mirror.Name, out var source))
        {
            source.Quota.BytesPerSecond = ComputeLocalRateLimit(mirror, fetchingLocally, fetchingInCluster);
        }
    }

    /// <summary>Each node's share of the limit is its share of the partitions, so nodes need not coordinate.</summary>
    private static long ComputeLocalRateLimit(MirrorImage mirror, int localPartitions, int totalPartitions)
    {
        if (mirror.Settings.MaxBytesPerSecond is not { } limit || localPartitions == 0)
        {
            return ReplicationQuota.Unlimited;
        }

        return Math.Max(1, (long)((decimal)limit * localPartitions / totalPartitions));
    }

    private void FollowPartition(
        MirrorImage mirror, MirroredTopic topic, Replica replica, int leaderEpoch, int firstEpoch)
    {
        var source = topic.IsFetching ? GetOrCreateSource(mirror) : null;
        var earlier = _partitions.GetValueOrDefault(replica.Id);
        var isSameLeadership = earlier?.Replica == replica && earlier.LeaderEpoch == leaderEpoch;
        if (isSameLeadership && earlier!.Source == source && !earlier.IsEnded)
        {
            return;
        }

        var partition = new MirroredPartition(
            replica, leaderEpoch, topic.SourceTopicId, firstEpoch, source, replicas.Time, earlier);
        earlier?.End();
        _partitions[replica.Id] = partition;
        source?.ScheduleLeaderLookup(partition, TimeSpan.Zero);
    }

    private MirrorSource GetOrCreateSource(MirrorImage mirror)
    {
        if (!_sources.TryGetValue(mirror.Name, out var source))
        {
            source = new MirrorSource(mirror, replicas, new ForkCheck(metadata), logs);
            _sources[mirror.Name] = source;
        }

        return source;
    }
}
