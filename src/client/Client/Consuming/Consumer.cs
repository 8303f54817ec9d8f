using System.Text.RegularExpressions;
using Milena.Model;
using Milena.Platform;

namespace Milena.Client;

/// <summary>
/// Reads topics, alone or as a member of a group. Only one caller may read records at a time; all other methods are
/// thread-safe.
/// </summary>
/// <remarks>
/// Records count as processed when the next ones are asked for, or <see cref="CommitAsync(CancellationToken)"/> is
/// called: after a crash the group reads again what was not committed, and skips nothing.
/// </remarks>
public sealed class Consumer<TKey, TValue> : IAsyncEnumerable<ConsumedRecord<TKey, TValue>>, IAsyncDisposable
{
    private readonly ClusterLink _cluster;
    private readonly ConsumerOptions _options;
    private readonly FetchedRecordReader<TKey, TValue> _decoder;
    private readonly ConsumerCore _core;
    private readonly RecordFunc<ConsumedRecord<TKey, TValue>> _decodeRecord;

    /// <summary>
    /// The partitions of the records that were returned to the application and do not count as processed yet.
    /// </summary>
    private readonly List<PartitionPosition> _unprocessedPositions = [];
    private FetchedRecords? _currentFetch;

    /// <summary>
    /// The task that the next record waits for: a serde must fetch something, such as a schema, before it can read the
    /// record.
    /// </summary>
    private Task? _serdePreparation;

    /// <summary>
    /// The error that the next call must throw, unless the partition was repositioned or revoked by then.
    /// </summary>
    private (UnreadableRecordException Error, PartitionPosition? Position)? _deferredError;

    internal Consumer(
        ClusterLink cluster, string? group, ConsumerOptions options, ISerde<TKey> keys, ISerde<TValue> values)
    {
        _cluster = cluster;
        _options = options;
        _decoder = new FetchedRecordReader<TKey, TValue>(keys, values) { ReadsUncommitted = !options.ReadCommitted };
        _core = new ConsumerCore(cluster, group, options);
        _decodeRecord = DecodeRecord;
    }

    /// <summary>The partitions that this consumer reads now.</summary>
    public IReadOnlyCollection<TopicPartition> Assignment =>
        [.. _core.Fetcher.Positions.Select(position => position.Partition)];

    /// <summary>The assigned partitions that are paused.</summary>
    public IReadOnlyCollection<TopicPartition> Paused =>
        [.. _core.Fetcher.Positions.Where(position => position.IsPaused).Select(position => position.Partition)];

    /// <summary>
    /// What a transactional producer needs to commit offsets for this consumer; null without a group.
    /// </summary>
    public ConsumerGroupMetadata? GroupMetadata => _core.Commits.IssueGroupMetadata();

    /// <inheritdoc cref="ConsumerCore.FindStallReason"/>
    internal string? StallReason => _core.FindStallReason();

    /// <summary>Whether the group has removed this member. The next read gives up its partitions.</summary>
    internal bool IsRemovedFromGroup => _core.Membership.Member is { IsLost: true };

    /// <summary>
    /// Completes when the assignment or the membership has changed, a rebalance has run its callbacks, or a response
    /// has reported positions and lag.
    /// </summary>
    internal Task NextChange() => _core.Fetcher.Changed.Next();

    /// <summary>The id of the topic from which the partition's last records were returned; empty if unknown.</summary>
    internal Guid GetReadTopicId(TopicPartition partition) => _core.Fetcher.Find(partition)?.ReadTopicId ?? Guid.Empty;

    /// <inheritdoc cref="PartitionPosition.StartCommit"/>
    internal CommittedOffset? FindStartCommit(TopicPartition partition) => _core.Fetcher.Find(partition)?.StartCommit;

    /// <summary>
    /// Replaces the subscription with these topics, from the next read on. A topic that does not exist yet is read once
    /// it exists.
    /// </summary>
    /// <exception cref="InvalidOperationException">Partitions were assigned by hand.</exception>
    public void Subscribe(IReadOnlyCollection<string> topics, RebalanceCallbacks? callbacks = null) =>
        _core.Subscribe(new SubscriptionState(_cluster, topics, pattern: null, callbacks ?? RebalanceCallbacks.None));

    /// <summary>
    /// Reads all topics whose names match, including topics created later: they are looked for every
    /// <see cref="ClientOptions.MetadataMaxAge"/>.
    /// </summary>
    /// <exception cref="InvalidOperationException">Partitions were assigned by hand.</exception>
    public void Subscribe(Regex pattern, RebalanceCallbacks? callbacks = null) =>
        _core.Subscribe(new SubscriptionState(_cluster, [], pattern, callbacks ?? RebalanceCallbacks.None));

    /// <summary>
    /// Triggers a rebalance. Call it when the user data of this member's <see cref="Assignor"/> has changed. Groups of
    /// the newer protocol do not need it.
    /// </summary>
    public void Rejoin() => _core.Rejoin();

    /// <summary>Stops reading all partitions, and leaves the group.</summary>
    public Task UnsubscribeAsync() => _core.UnsubscribeAsync();

    /// <summary>
    /// Reads exactly these partitions, regardless of other members of the group. They start at the group's committed
    /// offsets, if there is a group.
    /// </summary>
    /// <exception cref="InvalidOperationException">This consumer has a subscription.</exception>
    public void Assign(params IEnumerable<TopicPartition> partitions)
    {
        _core.ThrowIfSubscribed();
        var wanted = partitions.ToHashSet();
        _core.Fetcher.Drop([.. Assignment.Except(wanted)]);
        AssignMore(wanted);
    }

    /// <summary>As <see cref="Assign(IEnumerable{TopicPartition})"/>, beginning at these offsets.</summary>
    /// <exception cref="InvalidOperationException">This consumer has a subscription.</exception>
    public void Assign(IReadOnlyDictionary<TopicPartition, long> offsets)
    {
        _core.ThrowIfSubscribed();
        _core.Fetcher.Drop([.. Assignment.Except(offsets.Keys)]);
        _cluster.TrackTopics(offsets.Keys.Select(partition => partition.Topic));
        _core.Fetcher.SetPositions(
            offsets.Select(offset => PartitionPosition.At(offset.Key, new CommittedOffset(offset.Value))));
    }

    /// <summary>Reads these partitions too.</summary>
    /// <exception cref="InvalidOperationException">This consumer has a subscription.</exception>
    public void AssignMore(params IEnumerable<TopicPartition> partitions)
    {
        _core.ThrowIfSubscribed();
        var added = partitions.Except(Assignment).ToList();
        _cluster.TrackTopics(added.Select(partition => partition.Topic));
        _core.Fetcher.SetPositions(added.Select(_core.Rebalancer.CreateInitialPosition));
    }

    /// <summary>Stops reading these partitions, and continues with the others.</summary>
    /// <exception cref="InvalidOperationException">This consumer has a subscription.</exception>
    public void Unassign(params IEnumerable<TopicPartition> partitions)
    {
        _core.ThrowIfSubscribed();
        _core.Fetcher.Drop(partitions);
    }

    /// <summary>The next record.</summary>
    /// <exception cref="UnreadableRecordException">
    /// A record is damaged, or its key or value is not what the serde expects. Reading can continue.
    /// </exception>
    /// <exception cref="ClientException">A partition or the group has an error that stops reading.</exception>
    public ValueTask<ConsumedRecord<TKey, TValue>> NextAsync(CancellationToken cancellation = default)
    {
        _core.Polls.PollCount++;
        _serdePreparation = null;
        MarkProcessed();

        // Fast path: most calls find a record that is already fetched.
        var canReadNow = !cancellation.IsCancellationRequested && !_core.NeedsStep && !_core.IsClosing;
        if (canReadNow && TryReadNextRecord(out var record))
        {
            return new ValueTask<ConsumedRecord<TKey, TValue>>(record);
        }

        return WaitForNextAsync(mayEndEmpty: false, cancellation);
    }

    /// <summary>
    /// All records that are ready, up to <see cref="ConsumerOptions.MaxBatchRecords"/>; waits for the first. They count
    /// as processed together.
    /// </summary>
    /// <exception cref="UnreadableRecordException">
    /// The next record is damaged, or its key or value is not what the serde expects. Reading can continue.
    /// </exception>
    /// <exception cref="ClientException">A partition or the group has an error that stops reading.</exception>
    public async ValueTask<IReadOnlyList<ConsumedRecord<TKey, TValue>>> NextBatchAsync(
        CancellationToken cancellation = default) =>
        ReadBatchStartingWith(await NextAsync(cancellation).ConfigureAwait(ServiceThreads.IsCurrent));

    /// <summary>
    /// Like <see cref="NextBatchAsync"/>, but returns an empty list when a broker responds without records. Positions
    /// may still have advanced, because transaction markers, aborted records and compaction leave offsets unused.
    /// </summary>
    internal async ValueTask<IReadOnlyList<ConsumedRecord<TKey, TValue>>> PollAsync(CancellationToken cancellation)
    {
        _core.Polls.PollCount++;
        _serdePreparation = null;
        var first = await WaitForNextAsync(mayEndEmpty: true, cancellation).ConfigureAwait(ServiceThreads.IsCurrent);
        return first is null ? [] : ReadBatchStartingWith(first);
    }

    /// <summary>
    /// Passes the remaining records of the current partition's fetch to a visitor, as part of the last read. It uses no
    /// serdes and allocates no object per record.
    /// </summary>
    /// <exception cref="UnreadableRecordException">A batch is damaged.</exception>
    internal void VisitRemaining(Func<TopicPartition, RecordVisitor> visitorOf)
    {
        if (_currentFetch is not { } current || _deferredError is not null || _serdePreparation is not null)
        {
            return;
        }

        var visit = visitorOf(current.Position.Partition);
        RecordFunc<bool> read = (in header, in record, _) =>
        {
            visit(record, FetchedRecordReader<TKey, TValue>.GetTimestampMs(header, record));
            return true;
        };
        while (current.Position is { IsDropped: false, IsPaused: false })
        {
            if (!TryReadFromFetch(current, read, out _))
            {
                return;
            }
        }
    }

    /// <summary>
    /// Commits and takes part in rebalances without reading records. Returns when the consumer's state has changed, or
    /// after <see cref="Wake"/>.
    /// </summary>
    internal async Task IdleAsync(CancellationToken cancellation)
    {
        MarkProcessed();
        _core.ThrowIfDisposed();
        if (_core.NeedsStep)
        {
            await _core.StepAsync(cancellation).ConfigureAwait(false);
        }
        else
        {
            await _core.WaitAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Ends the current or the next wait of <see cref="IdleAsync"/>.</summary>
    internal void Wake() => _core.WakeReader();

    private List<ConsumedRecord<TKey, TValue>> ReadBatchStartingWith(ConsumedRecord<TKey, TValue> first)
    {
        List<ConsumedRecord<TKey, TValue>> batch = [first];
        var maxBytes = _core.Fetcher.Memory?.MaxBatchBytes ?? long.MaxValue;
        var spareBytes = maxBytes - (_currentFetch?.LastRecordBytes ?? 0);
        try
        {
            // Partition errors are left for the next call. Throwing one now would lose the records in this batch, which
            // count as processed at the next call.
            while (spareBytes > 0
                && batch.TryEnsureCapacity(_options.MaxBatchRecords)
                && TryReadNextRecord(out var record, isFirst: false))
            {
                batch.Add(record);
                spareBytes -= _currentFetch?.LastRecordBytes ?? 0;
            }
        }
        catch (UnreadableRecordException e)
        {
            // Return the records read so far, and throw in the next call. Until then, no commit may pass the unreadable
            // record.
            _deferredError = (e, _currentFetch?.Position ?? _core.Fetcher.Find(e.Partition));
            _currentFetch?.Position.ReturnedOffset = e.Offset;
        }
        catch (Exception e) when (Causes.IsOutOfMemory(e) || e.InnerException is MemoryLimitException)
        {
            // The batch ends here, and the next call tries the same record again.
        }

        return batch;
    }

    /// <summary>
    /// Every record, until <paramref name="cancellationToken"/> is cancelled, which ends the loop with an
    /// <see cref="OperationCanceledException"/>.
    /// </summary>
    public async IAsyncEnumerator<ConsumedRecord<TKey, TValue>> GetAsyncEnumerator(
        CancellationToken cancellationToken = default)
    {
        while (true)
        {
            yield return await NextAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Commits the positions after all records that were read, so that the group continues there.</summary>
    /// <exception cref="CommitFailedException">
    /// The group has given the partitions to other members meanwhile.
    /// </exception>
    /// <exception cref="ClientException">The group does not respond, or refuses.</exception>
    public Task CommitAsync(CancellationToken cancellation = default) =>
        _core.Commits.CommitAsync(GetUncommittedOffsets(), cancellation);

    /// <summary>The positions after all records that were read, if they are not committed yet.</summary>
    internal Dictionary<TopicPartition, CommittedOffset> GetUncommittedOffsets()
    {
        var offsets = new Dictionary<TopicPartition, CommittedOffset>();
        foreach (var position in _core.Fetcher.Positions)
        {
            var commit = GetOffsetToCommit(position);
            if (commit.Offset >= 0 && commit.Offset != position.CommittedOffset)
            {
                offsets.Add(position.Partition, commit);
            }
        }

        return offsets;
    }

    private CommittedOffset GetOffsetToCommit(PartitionPosition position)
    {
        if (_core.IsClosing)
        {
            // The processing of the last record may have failed, so it must be read again.
            return _core.Commits.GetCommittableOffset(
                position.Partition, position.ProcessedOffset, position.ProcessedEpoch);
        }

        return _core.Commits.GetCommittableOffset(position.Partition, position.ReturnedOffset, position.ReturnedEpoch);
    }

    /// <summary>Adds the positions after all records that were read to a transaction.</summary>
    /// <param name="begun">
    /// When the transaction began, from <see cref="System.Diagnostics.Stopwatch.GetTimestamp"/>.
    /// </param>
    internal async Task AddToTransactionAsync(
        TransactionalId id, Transaction transaction, long begun, CancellationToken cancellation)
    {
        if (_core.Commits.FindRevokedSince(begun) is { } lost)
        {
            var error = new CommitFailedException(
                ErrorCode.IllegalGeneration,
                $"{lost} was given to another member of the group within the transaction, which may hold what was made from its records. "
                    + "It can only be aborted.");
            id.Fail(error);
            throw error;
        }

        var positions = _core.Fetcher.Positions;
        await AddToTransactionAsync(id, transaction, GetUncommittedOffsets(), cancellation).ConfigureAwait(false);
        foreach (var position in positions)
        {
            position.HasReturnedRecords = false;
        }
    }

    internal Task AddToTransactionAsync(
        TransactionalId id,
        Transaction transaction,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets,
        CancellationToken cancellation)
    {
        if (offsets.Count == 0)
        {
            return Task.CompletedTask;
        }

        return _core.Commits.AddToTransactionAsync(id, transaction, offsets, cancellation);
    }

    /// <summary>Commits the position after one record.</summary>
    /// <exception cref="CommitFailedException">
    /// The group has given the partition to another member meanwhile.
    /// </exception>
    /// <exception cref="ClientException">The group does not respond, or refuses.</exception>
    public Task CommitAsync(ConsumedRecord<TKey, TValue> record, CancellationToken cancellation = default) =>
        CommitAsync(
            new Dictionary<TopicPartition, CommittedOffset>
            {
                [record.TopicPartition] = new(record.Offset + 1, LeaderEpoch: record.LeaderEpoch),
            },
            cancellation);

    /// <summary>Commits offsets of the application's own choice: for each partition the next one to read.</summary>
    /// <exception cref="CommitFailedException">The group has given a partition to another member meanwhile.</exception>
    /// <exception cref="ClientException">The group does not respond, or refuses.</exception>
    public Task CommitAsync(
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets, CancellationToken cancellation = default) =>
        _core.Commits.CommitAsync(offsets, cancellation);

    /// <summary>How far the group has read.</summary>
    /// <returns>Without partitions for which nothing is committed.</returns>
    /// <exception cref="ClientException">The group does not respond, or refuses.</exception>
    public async Task<IReadOnlyDictionary<TopicPartition, CommittedOffset>> CommittedAsync(
        IReadOnlyCollection<TopicPartition> partitions, CancellationToken cancellation = default) =>
        await _core.Commits.FetchCommittedOffsetsAsync(partitions, cancellation).ConfigureAwait(false);

    /// <summary>Continues at an offset of a partition that this consumer reads.</summary>
    /// <param name="leaderEpoch">
    /// The leader epoch of the preceding record, if the application has kept it. It is used to detect log truncation;
    /// -1 if unknown.
    /// </param>
    public void Seek(TopicPartition partition, long offset, int leaderEpoch = -1)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        SeekPartitions(
            [partition], _ => PartitionPosition.At(partition, new CommittedOffset(offset, LeaderEpoch: leaderEpoch)));
    }

    /// <summary>Seeks to the first available record. Applies to all partitions if none are given.</summary>
    /// <remarks>
    /// Before a subscription has its first assignment, "all partitions" means the partitions of that assignment.
    /// </remarks>
    public void SeekToBeginning(params IEnumerable<TopicPartition> partitions) =>
        SeekPartitions(partitions, partition => PartitionPosition.At(partition, OffsetQuery.Start));

    /// <summary>
    /// Seeks to the end, so that only new records are read. Applies to all partitions if none are given.
    /// </summary>
    /// <inheritdoc cref="SeekToBeginning" path="/remarks"/>
    public void SeekToEnd(params IEnumerable<TopicPartition> partitions) =>
        SeekPartitions(partitions, partition => PartitionPosition.At(partition, OffsetQuery.End));

    /// <summary>
    /// Seeks to the first record at or after a time, or to the end if there is none. Applies to all partitions if none
    /// are given.
    /// </summary>
    /// <inheritdoc cref="SeekToBeginning" path="/remarks"/>
    public void SeekToTime(DateTimeOffset time, params IEnumerable<TopicPartition> partitions) =>
        SeekPartitions(
            partitions, partition => PartitionPosition.At(partition, Math.Max(0, time.ToUnixTimeMilliseconds())));

    /// <summary>
    /// Returns no records of these partitions until <see cref="Resume"/>. They stay assigned, and their fetched records
    /// are kept.
    /// </summary>
    public void Pause(params IEnumerable<TopicPartition> partitions) => SetPaused(partitions, isPaused: true);

    /// <summary>Returns records of paused partitions again.</summary>
    /// <exception cref="InvalidOperationException">This consumer does not read one of the partitions.</exception>
    public void Resume(params IEnumerable<TopicPartition> partitions) => SetPaused(partitions, isPaused: false);

    /// <summary>
    /// The offset of the next record to read from a partition. Null while it is being looked up; it is known at the
    /// latest with the first record.
    /// </summary>
    public long? Position(TopicPartition partition)
    {
        var offset = GetAssignedPosition(partition).ReturnedOffset;
        return offset >= 0 ? offset : null;
    }

    /// <summary>
    /// How many offsets lie between the next record and the end of the partition, as of the last response; null before
    /// there is one.
    /// </summary>
    public long? Lag(TopicPartition partition) => GetAssignedPosition(partition).Lag;

    /// <summary>The offset of the first record of each partition, whether this consumer reads it or not.</summary>
    /// <exception cref="ClientException">A partition is refused, or its leader does not respond in time.</exception>
    public Task<IReadOnlyDictionary<TopicPartition, long>> BeginningOffsetsAsync(
        IEnumerable<TopicPartition> partitions, CancellationToken cancellation = default) =>
        QueryOffsetsAsync(partitions, OffsetQuery.Start, _options.ReadCommitted, cancellation);

    /// <summary>
    /// The end offset of each partition. For a read-committed consumer, this is the last stable offset.
    /// </summary>
    /// <exception cref="ClientException">A partition is refused, or its leader does not respond in time.</exception>
    public Task<IReadOnlyDictionary<TopicPartition, long>> EndOffsetsAsync(
        IEnumerable<TopicPartition> partitions, CancellationToken cancellation = default) =>
        QueryOffsetsAsync(partitions, OffsetQuery.End, _options.ReadCommitted, cancellation);

    /// <summary>For each partition, the first record whose timestamp is at or after the given time.</summary>
    /// <returns>Without partitions that have no such record.</returns>
    /// <exception cref="ClientException">A partition is refused, or its leader does not respond in time.</exception>
    public async Task<IReadOnlyDictionary<TopicPartition, TimedOffset>> OffsetsForTimesAsync(
        IReadOnlyDictionary<TopicPartition, DateTimeOffset> times, CancellationToken cancellation = default)
    {
        var timestamps = times.ToDictionary(time => time.Key, time => Math.Max(0, time.Value.ToUnixTimeMilliseconds()));
        var found = await OffsetQuery.QueryAllAsync(_cluster, timestamps, _options.ReadCommitted, cancellation)
            .ConfigureAwait(false);
        return found.Where(pair => pair.Value.Offset >= 0)
            .ToDictionary(pair => pair.Key,
                pair => new TimedOffset(
                    pair.Value.Offset, FetchedRecordReader<TKey, TValue>.ToDateTime(pair.Value.Timestamp)));
    }

    /// <summary>Commits the processed records if auto-commit is on, and leaves the group.</summary>
    /// <remarks>
    /// The records returned last do not count as processed, because their processing may have failed. To mark them as
    /// processed, read again or commit.
    /// </remarks>
    public ValueTask DisposeAsync()
    {
        _currentFetch?.RecordConsumed();
        return _core.DisposeAsync();
    }

    /// <param name="mayEndEmpty">
    /// Whether to return null if a wait ends without a record, or if a position has advanced without a record.
    /// </param>
    private async ValueTask<ConsumedRecord<TKey, TValue>> WaitForNextAsync(
        bool mayEndEmpty, CancellationToken cancellation)
    {
        for (var hasWaited = false; ; hasWaited = true)
        {
            cancellation.ThrowIfCancellationRequested();
            _core.ThrowIfDisposed();
            if (_serdePreparation is { } preparing)
            {
                _serdePreparation = null;
                await preparing.WaitAsync(cancellation).ConfigureAwait(false);
            }

            // Also advance the processed offset past batches that had no records for the application.
            MarkProcessed();
            while (_core.NeedsStep)
            {
                await _core.StepAsync(cancellation).ConfigureAwait(ServiceThreads.IsCurrent);
                // A rebalance callback may have disposed the consumer.
                _core.ThrowIfDisposed();
            }

            if (TryReadNextRecord(out var record))
            {
                return record;
            }

            if (_serdePreparation is null)
            {
                var mayHaveAdvanced = hasWaited || _unprocessedPositions.Count > 0;
                if (mayEndEmpty && mayHaveAdvanced)
                {
                    return null!;
                }

                await _core.WaitAsync(cancellation).ConfigureAwait(ServiceThreads.IsCurrent);
            }
        }
    }

    /// <returns>False when none is ready, or the next one waits for <see cref="_serdePreparation"/>.</returns>
    private bool TryReadNextRecord(out ConsumedRecord<TKey, TValue> record, bool isFirst = true)
    {
        if (_deferredError is { } deferred)
        {
            _deferredError = null;
            if (deferred.Position is { IsDropped: false } position)
            {
                if (deferred.Error.Code != ErrorCode.CorruptMessage)
                {
                    SkipUnreadableRecord(position, deferred.Error.NextOffset);
                }

                throw deferred.Error;
            }
        }

        while (GetOrTakeFetch(throwPartitionErrors: isFirst) is { } current)
        {
            var position = current.Position;
            if (position.IsDropped)
            {
                ReleaseFetch(current);
            }
            else if (position.IsPaused)
            {
                _currentFetch = null;
                _core.Fetcher.PutBack(current);
            }
            else if (TryReadFromFetch(current, _decodeRecord, out record))
            {
                return _serdePreparation is null;
            }
            else
            {
                ReleaseFetch(current);
            }
        }

        record = null!;
        return false;
    }

    private void SkipUnreadableRecord(PartitionPosition position, long nextOffset)
    {
        position.ReturnedOffset = nextOffset;

        // Set the flag again. A transaction may have cleared it since the batch was returned, and that transaction's
        // offset does not include this record.
        position.HasReturnedRecords = true;
        _unprocessedPositions.Add(position);
    }

    private FetchedRecords? GetOrTakeFetch(bool throwPartitionErrors)
    {
        _currentFetch ??= _core.Fetcher.Take(throwPartitionErrors);
        return _currentFetch;
    }

    private bool TryReadFromFetch<T>(FetchedRecords current, RecordFunc<T> read, out T record)
    {
        var position = current.Position;
        try
        {
            var isRead = current.TryRead(read, out record);
            position.HasReturnedRecords |= isRead;
            if (_serdePreparation is not null)
            {
                current.StepBack();
            }

            return isRead;
        }
        catch (UnreadableRecordException e) when (e.Code == ErrorCode.CorruptMessage)
        {
            // Fetch the batch again, because it may have been damaged in transit.
            ReleaseFetch(current);
            var refetchFrom = new CommittedOffset(current.NextOffset, LeaderEpoch: position.ReturnedEpoch);
            _core.Fetcher.Replace(position, PartitionPosition.CreateReplacement(position, refetchFrom));
            throw;
        }
        catch (UnreadableRecordException)
        {
            // The exception gives the record's bytes to the application, which may produce output from them. So the
            // record counts as returned.
            position.HasReturnedRecords = true;
            throw;
        }
        finally
        {
            position.ReadTopicId = position.TopicId;
            position.ReturnedOffset = current.NextOffset;
            position.ReturnedEpoch = current.LeaderEpoch;
            if (_unprocessedPositions.Count == 0 || _unprocessedPositions[^1] != position)
            {
                _unprocessedPositions.Add(position);
            }
        }
    }

    private void ReleaseFetch(FetchedRecords current)
    {
        _currentFetch = null;
        _core.Fetcher.ReleaseRecords(current);
    }

    private void MarkProcessed()
    {
        foreach (var position in _unprocessedPositions)
        {
            position.MarkProcessed();
        }

        _unprocessedPositions.Clear();
    }

    private ConsumedRecord<TKey, TValue> DecodeRecord(in RecordBatchHeader header, in RecordView record, long offset) =>
        _decoder.Read(_currentFetch!.Position.Partition, header, record, offset, out _serdePreparation);

    private PartitionPosition GetAssignedPosition(TopicPartition partition) =>
        _core.Fetcher.Find(partition)
        ?? throw new InvalidOperationException($"This consumer does not read {partition} now.");

    private void SeekPartitions(
        IEnumerable<TopicPartition> partitions, Func<TopicPartition, PartitionPosition> createPosition)
    {
        IReadOnlyCollection<TopicPartition> targets = partitions.ToList();
        if (targets.Count == 0)
        {
            if (_core.Rebalancer.TrySetInitialPosition(createPosition))
            {
                return;
            }

            targets = Assignment;
        }

        // Throws for a partition that is not assigned, before any position changes.
        var positions = targets.Select(partition => createPosition(GetAssignedPosition(partition).Partition)).ToList();
        _core.Fetcher.SetPositions(positions);
    }

    private void SetPaused(IEnumerable<TopicPartition> partitions, bool isPaused)
    {
        foreach (var partition in partitions)
        {
            // Under the lock, because the fetcher may replace the position meanwhile, and copies this flag.
            _core.Fetcher.RunLocked(() => GetAssignedPosition(partition).IsPaused = isPaused);
        }

        _core.Fetcher.SendFetches();
        _core.WakeReader();
    }

    internal async Task<IReadOnlyDictionary<TopicPartition, long>> QueryOffsetsAsync(
        IEnumerable<TopicPartition> partitions, long timestamp, bool readCommitted, CancellationToken cancellation)
    {
        var timestamps = partitions.Distinct().ToDictionary(partition => partition, _ => timestamp);
        var found =
            await OffsetQuery.QueryAllAsync(_cluster, timestamps, readCommitted, cancellation).ConfigureAwait(false);
        return found.ToDictionary(pair => pair.Key, pair => pair.Value.Offset);
    }
}
