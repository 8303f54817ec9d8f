using System.Runtime.ExceptionServices;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;

namespace Milena.RestProxy.V2;

/// <summary>
/// The consumer behind an instance. It is used by one request at a time, and by <see cref="IdleAsync"/> between them.
/// </summary>
/// <remarks>
/// Between requests, the consumer keeps taking part in rebalances. Otherwise the other members would have to wait for
/// an HTTP client that rarely reads. While idle, the consumer prefetches a few records. It keeps its position in
/// partitions that a rebalance revokes and then assigns again.
/// </remarks>
internal sealed partial class InstanceReader : IAsyncDisposable
{
    private const int MaxBufferedBytes = 2 << 20;

    /// <summary>
    /// How long after a read the instance starts to follow rebalances without its client, and how often offsets are
    /// committed (<c>auto.commit.interval.ms</c>).
    /// </summary>
    private static readonly TimeSpan MaintenanceInterval = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long the first request waits for the group. Without that, clients would take its empty response for an empty
    /// topic.
    /// </summary>
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan CommitTimeout = TimeSpan.FromSeconds(10);

    private readonly Consumer<byte[], byte[]> _consumer;
    private readonly string _group;
    private readonly bool _isAutoCommitEnabled;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;

    /// <summary>Cancelled when the first assignment arrives, or when the wait for it is given up.</summary>
    private CancellationTokenSource _joined = new();
    private Exception? _idleFailure;
    private long _committedAt;
    private long _readAt;
    private bool _isSubscribed;
    private IReadOnlyList<string> _topics = [];
    private Regex? _pattern;

    public InstanceReader(
        MilenaClient client, string group, InstanceSettings settings, TimeProvider time, ILogger logger)
    {
        _group = group;
        _isAutoCommitEnabled = settings.IsCommitting;
        _time = time;
        _logger = logger;
        _consumer = client.CreateConsumer<byte[], byte[]>(group, new ConsumerOptions
        {
            OffsetReset = settings.OffsetReset,
            // Commit manually, because only this class knows which records its client has received.
            AutoCommitInterval = TimeSpan.Zero,
            MaxBytes = MaxBufferedBytes,
            MaxWaitingBytes = MaxBufferedBytes,
        });
        _readAt = time.GetTimestamp();
        _committedAt = _readAt;
    }

    public ReadProgress Progress { get; } = new();

    public IReadOnlyCollection<TopicPartition> Assignment => _consumer.Assignment;

    /// <summary>Whether the instance has subscribed and still waits for its first assignment.</summary>
    private bool IsJoining => _isSubscribed && !_joined.IsCancellationRequested;

    /// <summary>
    /// Begins a read. A new read means that the client has processed the records of the previous one.
    /// </summary>
    public async Task BeginReadAsync(CancellationToken cancellation)
    {
        Progress.MarkProcessed();
        if (_time.GetElapsedTime(_committedAt) >= MaintenanceInterval)
        {
            await CommitProcessedAsync(cancellation);
        }

        var failure = Interlocked.Exchange(ref _idleFailure, null);
        if (failure is not null)
        {
            ExceptionDispatchInfo.Throw(failure);
        }

        SetPaused(isPaused: false);
    }

    /// <summary>Marks the records as delivered to the client.</summary>
    public void EndRead(IReadOnlyCollection<ConsumedRecord<byte[], byte[]>> records)
    {
        Progress.MarkDelivered(records);
        _readAt = _time.GetTimestamp();
    }

    /// <summary>
    /// Waits for the first assignment after a subscription. It waits only once, because a group may have more members
    /// than partitions.
    /// </summary>
    public async Task WaitForGroupAsync(CancellationToken cancellation)
    {
        if (IsJoining)
        {
            await FetchAsync(JoinTimeout, _joined.Token, cancellation);
            await _joined.CancelAsync();
        }
    }

    /// <summary>
    /// Takes the next buffered record. Takes none while joining, because the buffer may hold records of the previous
    /// subscription.
    /// </summary>
    public bool TryTake(out ConsumedRecord<byte[], byte[]> record)
    {
        record = null!;
        return !IsJoining && Progress.TryTake(out record);
    }

    /// <summary>Fetches more records into the buffer.</summary>
    /// <returns>False if no records arrived in time, or if <paramref name="enough"/> cancelled the wait.</returns>
    public async Task<bool> FetchAsync(TimeSpan wait, CancellationToken enough, CancellationToken cancellation)
    {
        if (wait <= TimeSpan.Zero)
        {
            return false;
        }

        using var timeout = new CancellationTokenSource(wait, _time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, enough, cancellation);
        try
        {
            Progress.BufferRecords(await _consumer.NextBatchAsync(limit.Token));
            return true;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return false;
        }
    }

    /// <summary>Reads these topics as a member of the group.</summary>
    public void Subscribe(IReadOnlyList<string> topics)
    {
        ThrowIfMixedSubscription(_pattern is not null);
        _consumer.Subscribe(topics, Callbacks);
        _isSubscribed = true;
        _topics = topics;
        _joined = new CancellationTokenSource();
    }

    /// <summary>Reads all topics whose names match.</summary>
    public void Subscribe(Regex pattern)
    {
        ThrowIfMixedSubscription(_isSubscribed && _pattern is null);
        _consumer.Subscribe(pattern, Callbacks);
        _isSubscribed = true;
        _pattern = pattern;
        _joined = new CancellationTokenSource();
    }

    /// <summary>The topics that the instance is subscribed to.</summary>
    public async Task<IReadOnlyList<string>> ListSubscribedTopicsAsync(
        AdminClient admin, CancellationToken cancellation)
    {
        if (_pattern is null)
        {
            return [.. _topics.Distinct().Order(StringComparer.Ordinal)];
        }

        var topics = await admin.ListTopicsAsync(cancellation: cancellation);
        return [.. topics.Select(topic => topic.Name).Where(name => _pattern.IsMatch(name))];
    }

    public async Task UnsubscribeAsync()
    {
        _isSubscribed = false;
        _topics = [];
        _pattern = null;
        await _consumer.UnsubscribeAsync();
        Progress.Clear();
    }

    public void Assign(IReadOnlyCollection<TopicPartition> partitions)
    {
        var unassigned = _consumer.Assignment.Except(partitions).ToList();
        _consumer.Assign(partitions);
        unassigned.ForEach(Progress.ResetPartition);
    }

    public async Task SeekAsync(
        TopicPartition partition, Action<Consumer<byte[], byte[]>, TopicPartition> seek, CancellationToken cancellation)
    {
        await WaitForGroupAsync(cancellation);
        seek(_consumer, partition);
        Progress.ResetPartition(partition);
    }

    /// <param name="offsets">
    /// The offset of the next record to read, for each partition; null to commit all that the client has received.
    /// </param>
    public async Task CommitAsync(
        IReadOnlyDictionary<TopicPartition, CommittedOffset>? offsets, CancellationToken cancellation)
    {
        if (offsets is null)
        {
            Progress.MarkProcessed();
            offsets = Progress.GetOffsetsToCommit(_consumer.Assignment);
        }

        await _consumer.CommitAsync(offsets, cancellation);
        Progress.MarkCommitted(offsets);
    }

    public Task<IReadOnlyDictionary<TopicPartition, CommittedOffset>> CommittedAsync(
        IReadOnlyCollection<TopicPartition> partitions, CancellationToken cancellation) =>
        _consumer.CommittedAsync(partitions, cancellation);

    /// <summary>Takes part in the group between requests.</summary>
    /// <remarks>A failure is reported by the next request for records.</remarks>
    public Task IdleAsync(CancellationToken stop) =>
        SupervisedLoop.Ends(error => _idleFailure = error).RunAsync(() => FollowGroupAsync(stop), stop);

    private async Task FollowGroupAsync(CancellationToken stop)
    {
        if (!IsJoining)
        {
            var remaining = MaintenanceInterval - _time.GetElapsedTime(_readAt);
            var delay = remaining > TimeSpan.Zero ? remaining : TimeSpan.Zero;
            await Task.Delay(delay, _time, stop);
            await CommitProcessedAsync(stop);
        }

        while (_isSubscribed)
        {
            // Pause if records are already buffered. A paused consumer still takes part in rebalances.
            SetPaused(Progress.HasBufferedRecords);
            Progress.BufferRecords(await _consumer.NextBatchAsync(stop));
        }
    }

    /// <summary>Cancels a wait for the first assignment.</summary>
    public Task CancelJoinWaitAsync() => _joined.CancelAsync();

    /// <summary>Commits the processed records if auto-commit is on, and leaves the group.</summary>
    public async ValueTask DisposeAsync()
    {
        await CommitProcessedAsync(CancellationToken.None);
        await _consumer.DisposeAsync();
    }

    private RebalanceCallbacks Callbacks =>
        new()
        {
            Assigned = OnPartitionsAssignedAsync,
            Revoked = OnPartitionsRevokedAsync,
            Lost = OnPartitionsLostAsync,
        };

    private static void ThrowIfMixedSubscription(bool isMixed)
    {
        if (isMixed)
        {
            throw V2Errors.IllegalState(
                "An instance reads by topics, by a pattern or by assigned partitions, and cannot mix them. Delete its subscription first.");
        }
    }

    private async Task OnPartitionsAssignedAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        var reassigned = new List<(TopicPartition Partition, long Offset)>();
        foreach (var partition in partitions)
        {
            var resumeOffset = Progress.TakeResumeOffset(partition);
            if (resumeOffset is not null)
            {
                reassigned.Add((partition, resumeOffset.Value));
            }
        }

        if (reassigned.Count > 0)
        {
            var committed = await _consumer.CommittedAsync([.. reassigned.Select(entry => entry.Partition)]);
            // Drop this instance's older uncommitted offsets, so that a later commit cannot move the group back.
            Progress.MarkCommitted(committed);
            foreach (var (partition, offset) in reassigned)
            {
                // Continue at the later offset: another member may have read further in the meantime.
                _consumer.Seek(partition, Math.Max(offset, committed.GetValueOrDefault(partition).Offset));
            }
        }

        await _joined.CancelAsync();
    }

    private async Task OnPartitionsRevokedAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        var offsets = Progress.RevokePartitions(partitions.ToDictionary(partition => partition, _consumer.Position));
        if (_isAutoCommitEnabled)
        {
            await AutoCommitAsync(offsets, CancellationToken.None);
        }
    }

    private Task OnPartitionsLostAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        Progress.RevokePartitions(partitions.ToDictionary(partition => partition, _consumer.Position));
        return Task.CompletedTask;
    }

    private void SetPaused(bool isPaused)
    {
        var partitionsToChange = isPaused ? _consumer.Assignment.Except(_consumer.Paused) : _consumer.Paused;
        foreach (var partition in partitionsToChange)
        {
            try
            {
                if (isPaused)
                {
                    _consumer.Pause(partition);
                }
                else
                {
                    _consumer.Resume(partition);
                }
            }
            catch (InvalidOperationException e) when (e is not ObjectDisposedException)
            {
                // The partition is being revoked at this moment.
            }
        }
    }

    private async Task CommitProcessedAsync(CancellationToken cancellation)
    {
        if (_isAutoCommitEnabled)
        {
            await AutoCommitAsync(Progress.GetOffsetsToCommit(_consumer.Assignment), cancellation);
        }

        _committedAt = _time.GetTimestamp();
    }

    /// <summary>
    /// Commits automatically. No request asked for it, so a failure is only logged, and the group reads those records
    /// again.
    /// </summary>
    private async Task AutoCommitAsync(
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets, CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(CommitTimeout, _time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        try
        {
            await CommitAsync(offsets, limit.Token);
        }
        catch (ClientException e)
        {
            NotCommitted(_logger, _group, e.Message);
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            NotCommitted(_logger, _group, e.Message);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "A consumer instance of the group {Group} could not commit its offsets: {Reason}")]
    private static partial void NotCommitted(ILogger logger, string group, string reason);
}
