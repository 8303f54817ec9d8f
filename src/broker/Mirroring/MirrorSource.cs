using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;
using Milena.Replication;

namespace Milena.Mirroring;

/// <summary>
/// Finds the leaders in one mirror's source cluster, and hands each partition to its leader's fetcher.
/// </summary>
/// <remarks>A partition comes back here after any failure, and backs off without delaying the others.</remarks>
internal sealed class MirrorSource : IAsyncDisposable
{
    /// <summary>
    /// A leader change causes a few failures, which are not reported. With backoff, seven failures take about 3
    /// seconds.
    /// </summary>
    private const int FailuresBeforeReport = 7;

    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MinWarningInterval = TimeSpan.FromMinutes(1);

    private readonly MirrorImage _mirror;
    private readonly ReplicaHost _replicas;
    private readonly ILoggerFactory _logs;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ChangeSignal _partitionReturned = new();
    private readonly Lock _gate = new();
    private readonly List<(MirroredPartition Partition, long Since, TimeSpan Pause)> _waiting = [];
    private readonly Dictionary<int, SourceFetcher> _fetchers = [];
    private readonly Task _running;
    private Task _lastKeyCheck = Task.CompletedTask;
    private ClusterLink? _cluster;
    private long? _warnedAt;

    public MirrorSource(MirrorImage mirror, ReplicaHost replicas, ForkCheck forks, ILoggerFactory logs)
    {
        _mirror = mirror;
        _replicas = replicas;
        _logs = logs;
        Forks = forks;
        Time = replicas.Time;
        Logger = logs.CreateLogger("Milena.Mirroring");
        Quota = new ReplicationQuota(Time, replicas.Settings.QuotaWindows, replicas.Settings.QuotaWindow)
        {
            BytesPerSecond = mirror.Settings.MaxBytesPerSecond ?? ReplicationQuota.Unlimited,
        };
        _running = SupervisedLoop.Restarts((error, _) => MirroringEvents.LoopFailed(Logger, error))
            .Start(RunLeaderLookupLoopAsync, _stopping.Token);
    }

    /// <summary>This node's share of the mirror's rate.</summary>
    public ReplicationQuota Quota { get; }

    public ForkCheck Forks { get; }

    public TimeProvider Time { get; }

    public ILogger Logger { get; }

    public bool MatchesMirror(MirrorImage mirror) =>
        mirror.Settings.Equals(_mirror.Settings) && mirror.SourceClusterId == _mirror.SourceClusterId;

    /// <summary>Takes ownership of a partition, and looks up its source leader after the pause.</summary>
    public void ScheduleLeaderLookup(MirroredPartition partition, TimeSpan pause)
    {
        lock (_gate)
        {
            _waiting.Add((partition, Time.GetTimestamp(), pause));
        }

        _partitionReturned.Notify();
    }

    /// <summary>Takes a partition back after a failure that may be temporary, and retries with a backoff.</summary>
    /// <param name="isLasting">True if the failure will last longer than seconds, and so is reported at once.</param>
    public void RetryLater(MirroredPartition partition, string reason, bool isLasting = false)
    {
        partition.Failures = Math.Min(partition.Failures + 1, 2 * FailuresBeforeReport);
        if (isLasting || partition.Failures >= FailuresBeforeReport)
        {
            ReportBlocked(partition, reason);
        }

        var pause = MinBackoff * (1 << (partition.Failures - 1));
        ScheduleLeaderLookup(partition, pause < MaxBackoff ? pause : MaxBackoff);
    }

    /// <summary>Reports why a partition is blocked. The error is cleared by the next successful fetch.</summary>
    public void ReportBlocked(MirroredPartition partition, string reason)
    {
        reason = _mirror.Settings.Hide(reason);
        partition.ReportError(reason);
        lock (_gate)
        {
            var warnedRecently = _warnedAt is { } warnedAt && Time.GetElapsedTime(warnedAt) < MinWarningInterval;
            if (_stopping.IsCancellationRequested || warnedRecently)
            {
                return;
            }

            _warnedAt = Time.GetTimestamp();
        }

        MirroringEvents.HeldUp(Logger, _mirror.Name, partition.Replica.TopicPartition, reason);
    }

    /// <summary>Stops mirroring a partition, because continuing would mix diverged logs or skip records.</summary>
    public void StopFollowing(MirroredPartition partition, string reason)
    {
        var name = _mirror.Name;
        var topic = partition.Replica.TopicPartition.Topic;
        reason += $" To copy the topic again, delete it here and run: milena mirror resume {name} {topic}";
        partition.ReportError(reason);
        MirroringEvents.Stopped(
            Logger, partition.Replica.TopicPartition, name, partition.Replica.Log.LogEndOffset, reason);
    }

    /// <summary>Reports offsets that the source has deleted before they were copied. Call it before the skip.</summary>
    /// <param name="to">Exclusive.</param>
    public Task ReportSkippedAsync(MirroredPartition partition, long from, long to)
    {
        var replica = partition.Replica;
        MirroringEvents.Skipped(Logger, replica.TopicPartition, _mirror.Name, from, to - 1);
        // Streams and SQL delete the records of these topics as soon as they no longer need them.
        var topic = replica.TopicPartition.Topic;
        var isPurgedByApplication = StatefulFeatures.FindTopic(topic) is { IsPurgedByOwner: true }
            || topic.EndsWith("-changelog", StringComparison.Ordinal);
        if (isPurgedByApplication)
        {
            return Task.CompletedTask;
        }

        var reason = $"the source of the mirror {_mirror.Name} has deleted them before they were copied";
        return _replicas.LogDirectories.RunAsync(() => _replicas.Repairs.OnSkippedByMirror(replica, from, to, reason));
    }

    /// <summary>
    /// Takes a partition over until its keys are checked. Checks run one after the other, because each may need much
    /// memory.
    /// </summary>
    public void ScheduleKeyCheck(MirroredPartition partition, ClusterLink cluster)
    {
        MirroringEvents.ChecksKeys(
            Logger, partition.Replica.TopicPartition, _mirror.Name, partition.Replica.Log.LogEndOffset);
        lock (_gate)
        {
            var previousCheck = _lastKeyCheck;
            _lastKeyCheck = SupervisedLoop.Ends(OnCheckFailed)
                .Start(() => RunCheckAsync(previousCheck), _stopping.Token);
        }

        async Task RunCheckAsync(Task previousCheck)
        {
            await previousCheck.ConfigureAwait(false);
            await new DeletedKeyCheck(this, cluster, partition).RunAsync(_stopping.Token).ConfigureAwait(false);
        }

        void OnCheckFailed(Exception error) =>
            RetryLater(partition, $"Its keys cannot be compared with the source's: {error.Message}");
    }

    /// <exception cref="InvalidDataException">
    /// The response is from another cluster than the one that the mirror was started with.
    /// </exception>
    public void VerifyClusterId(MetadataResponse response)
    {
        if ((response.ClusterId ?? "") != _mirror.SourceClusterId)
        {
            throw new InvalidDataException(
                $"The cluster at the source's address has the id '{response.ClusterId}', not '{_mirror.SourceClusterId}'.");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        await DisconnectAsync().ConfigureAwait(false);
        await _lastKeyCheck.ConfigureAwait(false);
    }

    private async Task RunLeaderLookupLoopAsync()
    {
        while (true)
        {
            var returned = _partitionReturned.Next();
            var due = TakeDuePartitions(out var untilNext);
            if (due.Count == 0)
            {
                await returned.WaitAsync(untilNext, Time, _stopping.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                _stopping.Token.ThrowIfCancellationRequested();
                continue;
            }

            MetadataResponse metadata;
            try
            {
                metadata = await FetchSourceMetadataAsync(due).ConfigureAwait(false);
            }
            catch (Exception e) when (!_stopping.IsCancellationRequested)
            {
                var isLasting = e is InvalidDataException or FormatException or ClientException { IsRetriable: false };
                due.ForEach(partition => RetryLater(partition, e.Message, isLasting));
                if (e is InvalidDataException)
                {
                    // The brokers that the client has learnt of may be gone for good, or be those of another cluster.
                    await DisconnectAsync().ConfigureAwait(false);
                }

                continue;
            }

            var topics = metadata.Topics.Where(topic => topic.Name is not null).ToLookup(topic => topic.Name!);
            foreach (var partition in due)
            {
                AssignToFetcher(partition, topics[partition.Replica.TopicPartition.Topic].FirstOrDefault());
            }

            await Task.Delay(MinBackoff, Time, _stopping.Token).ConfigureAwait(false);
        }
    }

    private List<MirroredPartition> TakeDuePartitions(out TimeSpan untilNext)
    {
        lock (_gate)
        {
            var now = Time.GetTimestamp();
            _waiting.RemoveAll(entry => entry.Partition.IsEnded);
            List<MirroredPartition> due =
            [
                .. _waiting.Where(entry => GetRemainingPause(entry) <= TimeSpan.Zero).Select(entry => entry.Partition),
            ];
            _waiting.RemoveAll(entry => GetRemainingPause(entry) <= TimeSpan.Zero);
            // The extra time lets partitions that failed together share one request.
            untilNext = _waiting.Count == 0
                ? Timeout.InfiniteTimeSpan
                : _waiting.Min(GetRemainingPause) + (MinBackoff / 5);
            return due;

            TimeSpan GetRemainingPause((MirroredPartition Partition, long Since, TimeSpan Pause) entry) =>
                entry.Pause - Time.GetElapsedTime(entry.Since, now);
        }
    }

    private async Task<MetadataResponse> FetchSourceMetadataAsync(List<MirroredPartition> partitions)
    {
        _cluster ??= MilenaClient.Connect(
            _mirror.Settings.Servers,
            new ClientOptions
            {
                ClientId = _mirror.Settings.Find("client.id") ?? $"milena-mirror-{_mirror.Name}",
                Security = _mirror.Settings.Security,
                AllowTopicCreation = false,
                Logs = _logs,
            }).Cluster;
        // The refresh gives the client the brokers' addresses. Topics are queried separately, because the client's
        // cache would ignore a leader epoch that has decreased.
        await _cluster.RefreshAsync(_stopping.Token).ConfigureAwait(false);
        var topicNames = partitions.Select(partition => partition.Replica.TopicPartition.Topic).Distinct();
        var request = new MetadataRequest
        {
            AllowAutoTopicCreation = false,
            Topics = [.. topicNames.Select(topic => new MetadataRequest.MetadataRequestTopic { Name = topic })],
        };
        using var response = await _cluster.QueryAnyAsync<MetadataResponse>(ApiKey.Metadata, request, _stopping.Token)
            .ConfigureAwait(false);
        VerifyClusterId(response.Message);
        return response.Message;
    }

    private void AssignToFetcher(MirroredPartition partition, MetadataResponse.MetadataResponseTopic? topic)
    {
        var index = partition.Replica.TopicPartition.Partition;
        if (topic is not { ErrorCode: ErrorCode.None })
        {
            RetryAfterSourceError(partition, topic?.ErrorCode ?? ErrorCode.UnknownTopicOrPartition);
            return;
        }

        if (partition.SourceTopicId != Guid.Empty && topic.TopicId != partition.SourceTopicId)
        {
            RetryLater(
                partition,
                "The source's topic was deleted and created again. The new one is not copied into this one.",
                isLasting: true);
            return;
        }

        var metadata = topic.Partitions.Find(responsePartition => responsePartition.PartitionIndex == index);
        if (metadata is not { LeaderId: >= 0 })
        {
            RetryLater(partition, "The partition has no leader at the source.");
            return;
        }

        partition.RestartFollowing(new SourceLeader(metadata.LeaderId, metadata.LeaderEpoch, topic.TopicId));
        if (!_fetchers.TryGetValue(metadata.LeaderId, out var fetcher))
        {
            fetcher = new SourceFetcher(this, _cluster!, metadata.LeaderId);
            _fetchers[metadata.LeaderId] = fetcher;
        }

        fetcher.Add(partition);
    }

    /// <summary>Takes a partition back for which the source has responded with an error.</summary>
    public void RetryAfterSourceError(MirroredPartition partition, ErrorCode error)
    {
        var reason = error switch
        {
            ErrorCode.TopicAuthorizationFailed => "The source does not let the mirror's user read the topic.",
            ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId => "The source does not have the topic.",
            _ => $"The source responds with {error}.",
        };
        RetryLater(partition, reason, isLasting: error == ErrorCode.TopicAuthorizationFailed);
    }

    private async Task DisconnectAsync()
    {
        await Task.WhenAll(_fetchers.Values.Select(fetcher => fetcher.DisposeAsync().AsTask())).ConfigureAwait(false);
        _fetchers.Clear();
        if (_cluster is { } cluster)
        {
            _cluster = null;
            await cluster.DisposeAsync().ConfigureAwait(false);
        }
    }
}
