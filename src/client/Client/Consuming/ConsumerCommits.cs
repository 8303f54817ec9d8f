using System.Diagnostics;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Client;

/// <summary>
/// Commits a consumer's offsets: on request, automatically, or with a transaction. Decides which offsets it may commit.
/// </summary>
/// <param name="committer">Null for a consumer without a group.</param>
internal sealed partial class ConsumerCommits(
    ClusterLink cluster,
    ConsumerOptions options,
    Fetcher fetcher,
    Membership membership,
    OffsetCommitter? committer,
    Replay? replay,
    ILogger logger)
{
    /// <summary>The consumer behind each group metadata. A field there would change the record's equality.</summary>
    private static readonly ConditionalWeakTable<ConsumerGroupMetadata, ConsumerCommits> Issuers = [];

    private readonly SemaphoreSlim _commitLock = new(1);
    private Task _autoCommit = Task.CompletedTask;
    private long _autoCommittedAt = cluster.Options.Time.GetTimestamp();
    private volatile Revocation? _lastRevocation;
    private volatile bool _isClosed;

    public bool IsAutoCommitEnabled => committer is not null && options.AutoCommitInterval > TimeSpan.Zero;

    /// <summary>Returns the offset to commit for a read position. It never passes a record still in progress.</summary>
    public CommittedOffset GetCommittableOffset(TopicPartition partition, long offset, int leaderEpoch)
    {
        var readOffset = new CommittedOffset(offset, LeaderEpoch: leaderEpoch);
        var committable = options.Work?.Limit(partition, readOffset) ?? readOffset;
        return committable with { Metadata = replay?.CommitMetadata ?? "" };
    }

    public async Task<Dictionary<TopicPartition, CommittedOffset>> FetchCommittedOffsetsAsync(
        IReadOnlyCollection<TopicPartition> partitions, CancellationToken cancellation)
    {
        var group = committer
            ?? throw new InvalidOperationException("A consumer without a group has committed nothing.");
        return (await group.FetchOffsetsAsync(partitions, cancellation).ConfigureAwait(false)).Offsets;
    }

    /// <exception cref="CommitFailedException">
    /// This member was removed from the group, or has lost a partition.
    /// </exception>
    public async Task CommitAsync(
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets,
        CancellationToken cancellation,
        bool mayRetry = true)
    {
        if (committer is null)
        {
            throw new InvalidOperationException("A consumer without a group has nowhere to commit to.");
        }

        ObjectDisposedException.ThrowIf(_isClosed, typeof(Consumer<,>));
        if (offsets.Count == 0)
        {
            return;
        }

        var topicIds = GetReadTopicIds(offsets);
        await _commitLock.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            ThrowIfNotOwned(offsets.Keys);
            var wasJoining = membership.IsJoining;
            var generation = membership.Metadata!.Generation;
            Dictionary<TopicPartition, CommittedOffset> committed;
            try
            {
                committed = await committer.CommitAsync(offsets, topicIds, mayRetry, cancellation)
                    .ConfigureAwait(false);
            }
            catch (CommitFailedException) when (mayRetry && HasOverlappedRebalance(wasJoining, generation))
            {
                // The generation changed during the request. After the join, this member may commit the partitions that
                // it still owns.
                await membership.AwaitJoinAsync(cancellation).ConfigureAwait(false);
                ThrowIfNotOwned(offsets.Keys);
                committed = await committer.CommitAsync(offsets, topicIds, mayRetry, cancellation)
                    .ConfigureAwait(false);
            }

            foreach (var (partition, offset) in committed)
            {
                fetcher.Find(partition)?.CommittedOffset = offset.Offset;
            }
        }
        finally
        {
            _commitLock.Release();
        }
    }

    private bool HasOverlappedRebalance(bool wasJoining, int initialGeneration) =>
        wasJoining || membership.IsJoining || membership.Metadata!.Generation != initialGeneration;

    public void StartAutoCommitIfDue()
    {
        if (IsAutoCommitEnabled
            && _autoCommit.IsCompleted
            && cluster.Options.Time.GetElapsedTime(_autoCommittedAt) >= options.AutoCommitInterval)
        {
            _autoCommit = CommitProcessedAsync(fetcher.Positions, mayRetry: false);
        }
    }

    /// <summary>The last automatic commit of partitions that this consumer stops reading.</summary>
    public async Task CommitFinalAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        await _autoCommit.ConfigureAwait(false);
        await CommitProcessedAsync([.. partitions.Select(fetcher.Find).OfType<PartitionPosition>()], mayRetry: true)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Adds offsets of this consumer's partitions to a transaction. Retries if a rebalance changes the generation.
    /// </summary>
    /// <exception cref="InvalidOperationException">The consumer has no group.</exception>
    /// <exception cref="ClientException">The group refuses. The transaction can only be aborted.</exception>
    public async Task AddToTransactionAsync(
        TransactionalId id,
        Transaction transaction,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets,
        CancellationToken cancellation)
    {
        if (committer is null)
        {
            throw new InvalidOperationException("The consumer has no group to commit offsets for.");
        }

        var topicIds = GetReadTopicIds(offsets);
        try
        {
            while (true)
            {
                ThrowIfNotOwned(offsets.Keys);
                var generation = membership.Metadata!.Generation;
                try
                {
                    await SendOffsetsAsync(id, transaction, () => membership.Metadata!, offsets, topicIds, cancellation)
                        .ConfigureAwait(false);
                    return;
                }
                catch (ClientException e) when (e.Code == ErrorCode.IllegalGeneration)
                {
                    // The generation changed during the request. Wait for the join and retry: the partitions that this
                    // member keeps have had no other owner.
                    await membership.AwaitJoinAsync(cancellation).ConfigureAwait(false);
                    if (membership.Metadata!.Generation == generation)
                    {
                        throw;
                    }
                }
            }
        }
        catch (Exception e)
        {
            id.Fail(e);
            throw;
        }
    }

    /// <summary>Returns group metadata by which a transaction can find this consumer's topic ids.</summary>
    public ConsumerGroupMetadata? IssueGroupMetadata()
    {
        var metadata = membership.Metadata;
        if (metadata is not null)
        {
            Issuers.Add(metadata, this);
        }

        return metadata;
    }

    /// <returns>Null if the application has made the metadata itself, or the consumer is closed.</returns>
    public static ConsumerCommits? FindIssuer(ConsumerGroupMetadata metadata) =>
        Issuers.TryGetValue(metadata, out var issuer) && !issuer._isClosed ? issuer : null;

    /// <summary>Sends offsets for a transaction, and resets those of recreated topics to 0.</summary>
    /// <remarks>
    /// The request identifies topics only by name. Checking their ids after it leaves no gap: if a topic is deleted
    /// even later, the group drops its offsets.
    /// </remarks>
    public async Task SendOffsetsAsync(
        TransactionalId id,
        Transaction transaction,
        Func<ConsumerGroupMetadata> getGroup,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets,
        IReadOnlyDictionary<TopicPartition, Guid> topicIds,
        CancellationToken cancellation)
    {
        await id.SendOffsetsAsync(transaction, getGroup, offsets, cancellation).ConfigureAwait(false);
        var recreated = await committer!.FindRecreatedAsync(topicIds, cancellation).ConfigureAwait(false);
        if (recreated.Count > 0)
        {
            var beginnings = recreated.ToDictionary(partition => partition, _ => new CommittedOffset(0));
            await id.SendOffsetsAsync(transaction, getGroup, beginnings, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Call it before partitions are dropped, because an open transaction may still hold results of their records.
    /// </summary>
    /// <param name="since">
    /// When the revocation callback started. A transaction that begins later has no records of these partitions.
    /// </param>
    public void OnRevoked(IEnumerable<TopicPartition> partitions, long since)
    {
        if (partitions.Select(fetcher.Find).FirstOrDefault(position => position is { HasReturnedRecords: true })
            is { } position)
        {
            _lastRevocation = new Revocation(since, position.Partition);
        }
    }

    /// <summary>
    /// Finds a partition that was revoked since the given time, before the offset of its returned records was added to
    /// a transaction. Returns null if there is none.
    /// </summary>
    /// <param name="timestamp">A value of <see cref="Stopwatch.GetTimestamp"/>.</param>
    public TopicPartition? FindRevokedSince(long timestamp)
    {
        if (_lastRevocation is { } revocation && revocation.Timestamp >= timestamp)
        {
            return revocation.Partition;
        }

        return null;
    }

    /// <summary>Call it when the consumer has left its group. Until then, its rebalance callbacks may commit.</summary>
    public void Close() => _isClosed = true;

    /// <summary>
    /// Commits the records that the application has processed. A failure is only logged: the next reader of these
    /// partitions starts at the last commit.
    /// </summary>
    private async Task CommitProcessedAsync(IReadOnlyCollection<PartitionPosition> positions, bool mayRetry)
    {
        _autoCommittedAt = cluster.Options.Time.GetTimestamp();
        var offsets = new Dictionary<TopicPartition, CommittedOffset>();
        foreach (var position in positions)
        {
            // Never commit below an offset that the application committed manually. Seeking back still works: a seek
            // creates a new position.
            var processed = GetCommittableOffset(position.Partition, position.ProcessedOffset, position.ProcessedEpoch);
            if (processed.Offset > position.CommittedOffset)
            {
                offsets.Add(position.Partition, processed);
            }
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cluster.Closing, options.GivenUp);
        timeout.CancelAfter(cluster.Options.RequestTimeout);
        try
        {
            await CommitAsync(offsets, timeout.Token, mayRetry).ConfigureAwait(false);
        }
        catch (Exception e)
            when (e is ClientException or OperationCanceledException or ObjectDisposedException
                || Errors.IsLostConnection(e))
        {
            NotCommitted(logger, membership.Group, e.Message);
        }
    }

    /// <summary>
    /// The id of the topic that each partition was read from; empty if unknown. Commits check these ids, because the
    /// consumer notices a recreated topic only while fetching it, and an old offset would skip the new topic's records.
    /// </summary>
    public Dictionary<TopicPartition, Guid> GetReadTopicIds(
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets)
    {
        var topicIds = new Dictionary<TopicPartition, Guid>();
        foreach (var (partition, offset) in offsets)
        {
            // Offset 0 skips nothing, so it may be committed for a new topic before any of its records is read.
            var position = fetcher.Find(partition);
            var topicId = offset.Offset == 0 ? position?.TopicId : position?.ReadTopicId;
            topicIds[partition] = topicId ?? Guid.Empty;
        }

        return topicIds;
    }

    /// <summary>
    /// A member may commit only its own partitions. Otherwise it could overwrite a newer commit of the partition's
    /// owner.
    /// </summary>
    private void ThrowIfNotOwned(IEnumerable<TopicPartition> partitions)
    {
        if (membership.Member is null)
        {
            return;
        }

        var lost = partitions.FirstOrDefault(partition => fetcher.Find(partition) is null);
        if (lost.Topic is not null)
        {
            throw new CommitFailedException(
                ErrorCode.IllegalGeneration,
                $"{lost} is not committed: the group '{membership.Group}' has taken it from this consumer.");
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "Group {Group}: offsets are not committed: {Reason}")]
    private static partial void NotCommitted(ILogger logger, string? group, string reason);

    private sealed record Revocation(long Timestamp, TopicPartition Partition);
}
