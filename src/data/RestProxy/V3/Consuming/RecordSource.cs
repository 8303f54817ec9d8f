using Milena.Model;
using Milena.RestProxy.Records;

namespace Milena.RestProxy.V3.Consuming;

/// <summary>Reads a topic for one request, and tracks the client's position.</summary>
/// <remarks>
/// With a consumer group, the records of an event stream are committed only some seconds after they were sent. So if
/// the client or its connection fails, the group reads the undelivered records again. A reconnecting client continues
/// at its own position. The records of a JSON array are committed only after the whole array has been sent.
/// </remarks>
internal sealed class RecordSource : IAsyncDisposable
{
    private static readonly TimeSpan CommitInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PartitionDiscoveryInterval = TimeSpan.FromSeconds(30);

    /// <summary>Limits what a slow client keeps in memory to this buffer and one fetch response.</summary>
    private static readonly ConsumerOptions Options =
        new()
        {
            AutoCommitInterval = TimeSpan.Zero,
            MaxWaitingBytes = 1 << 20,
            MaxBytes = 1 << 20,
            MaxPartitionBytes = 256 << 10,
        };

    private readonly ClusterRequest _request;
    private readonly ReadRequest _read;
    private readonly TimeProvider _time;
    private readonly Consumer<byte[], byte[]> _consumer;
    private readonly bool _isStream;
    private readonly SortedDictionary<int, long> _nextOffsets;

    /// <summary>The client's own position in each partition, used when the group assigns that partition.</summary>
    private readonly Dictionary<int, long> _resumeOffsets;

    /// <summary>The offsets as of the previous periodic commit, which the next one commits.</summary>
    private Dictionary<int, long> _offsetsToCommit = [];
    private long _committedAt;
    private long _partitionsCheckedAt;
    private bool _isClosing;

    private RecordSource(
        ClusterRequest request, ReadRequest read, bool isStream, SortedDictionary<int, long> offsets, TimeProvider time)
    {
        _request = request;
        _read = read;
        _isStream = isStream;
        _nextOffsets = offsets;
        _time = time;
        // Reject new readers while the memory budget is exhausted, because each consumer may exceed it by one batch.
        RequestMemory.Of(request.Http).Reserve(Options.MaxPartitionBytes);
        _resumeOffsets = new Dictionary<int, long>(read.Seen ?? new Dictionary<int, long>());
        // Without a group, an offset out of range belongs to a deleted record, so continue at the earliest one.
        var startsAtEnd = read.Group is not null && read.Start == StartPoint.End;
        var reset = startsAtEnd ? OffsetReset.Latest : OffsetReset.Earliest;
        _consumer = request.Client.CreateConsumer<byte[], byte[]>(read.Group, Options with { OffsetReset = reset });
        _partitionsCheckedAt = time.GetTimestamp();
        _committedAt = _partitionsCheckedAt;
    }

    /// <summary>The next offset to read in each partition.</summary>
    public IReadOnlyDictionary<int, long> NextOffsets => _nextOffsets;

    /// <summary>False until the group has assigned partitions to this member.</summary>
    public bool HasPartitions => _consumer.Assignment.Count > 0;

    /// <param name="isStream">Whether records are sent one by one, and not together at the end.</param>
    /// <exception cref="ClientException">There is no such topic.</exception>
    /// <exception cref="RejectedException">The request names a partition that the topic does not have.</exception>
    public static async Task<RecordSource> OpenAsync(
        ClusterRequest request, ReadRequest read, bool isStream, TimeProvider time)
    {
        var topic = await request.Admin.DescribeTopicAsync(request.Topic, cancellation: request.Cancellation);
        if (read.Group is not null)
        {
            var member = new RecordSource(request, read, isStream, [], time);
            member._consumer.Subscribe(
                [request.Topic],
                new RebalanceCallbacks
                {
                    Assigned = member.OnPartitionsAssignedAsync,
                    Revoked = member.OnPartitionsRevokedAsync,
                    Lost = member.ForgetPartitionsAsync,
                });
            return member;
        }

        var existingPartitions = topic.Partitions.Select(partition => partition.Partition).ToList();
        var partitions = read.Partitions ?? existingPartitions;
        var explicitOffsets = read.Seen ?? read.Start.Offsets;
        var unknownPartitions = partitions.Concat(explicitOffsets?.Keys ?? []).Except(existingPartitions).ToList();
        if (unknownPartitions.Count > 0)
        {
            throw V3Errors.PartitionNotFound(unknownPartitions[0]);
        }

        var offsets = await ResolveStartOffsetsAsync(request, read, partitions);
        var source = new RecordSource(request, read, isStream, offsets, time);
        source._consumer.Assign(
            offsets.ToDictionary(offset => new TopicPartition(request.Topic, offset.Key), offset => offset.Value));
        return source;
    }

    /// <summary>Returns the available records, waiting for the first if necessary.</summary>
    /// <returns>Empty after the timeout.</returns>
    /// <exception cref="ClientException">The topic, a partition or the group can no longer be read.</exception>
    public async ValueTask<IReadOnlyList<ConsumedRecord<byte[], byte[]>>> NextAsync(
        TimeSpan timeout, CancellationToken cancellation)
    {
        await CommitIfDueAsync(cancellation);
        await AssignNewPartitionsIfDueAsync(cancellation);
        using var timer = new CancellationTokenSource(timeout, _time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellation);
        try
        {
            return await _consumer.NextBatchAsync(limit.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return [];
        }
        catch (UnreadableRecordException e)
        {
            // Skip the record, so that the next call continues after it.
            _consumer.Seek(e.Partition, e.NextOffset);
            _nextOffsets[e.Partition.Partition] = e.NextOffset;
            throw;
        }
    }

    /// <summary>Checks that the user may read the record, and advances the client's position past it.</summary>
    /// <exception cref="ClientException">The user may no longer read the topic.</exception>
    public void MarkDelivered(ConsumedRecord<byte[], byte[]> record)
    {
        ReadAccess.Check(_request.Http, record.Topic);
        _nextOffsets[record.Partition] = record.Offset + 1;
    }

    /// <summary>
    /// Commits all records that were sent. Call it when the client has received everything that it asked for.
    /// </summary>
    public Task CompleteAsync(CancellationToken cancellation) => CommitOffsetsAsync(_nextOffsets, cancellation);

    public ValueTask DisposeAsync()
    {
        _isClosing = true;
        return _consumer.DisposeAsync();
    }

    private static async Task<SortedDictionary<int, long>> ResolveStartOffsetsAsync(
        ClusterRequest request, ReadRequest read, IReadOnlyCollection<int> partitions)
    {
        if ((read.Seen ?? read.Start.Offsets) is { } explicitOffsets)
        {
            return new SortedDictionary<int, long>(
                partitions.ToDictionary(
                    partition => partition, partition => explicitOffsets.GetValueOrDefault(partition)));
        }

        var startOffsets = await ListOffsetsAsync(partitions, read.Start.Spec!.Value);
        // If no record has this time or a later one, start at the end of the partition.
        var unresolved = startOffsets.Where(pair => pair.Value is null).Select(pair => pair.Key).ToList();
        var endOffsets = unresolved.Count == 0 ? [] : await ListOffsetsAsync(unresolved, OffsetSpec.Latest);
        return new SortedDictionary<int, long>(
            startOffsets.ToDictionary(pair => pair.Key, pair => pair.Value ?? endOffsets[pair.Key]!.Value));

        async Task<Dictionary<int, long?>> ListOffsetsAsync(IEnumerable<int> partitionIds, OffsetSpec spec)
        {
            var offsets = await request.Admin.ListOffsetsAsync(
                partitionIds.ToDictionary(partition => new TopicPartition(request.Topic, partition), _ => spec),
                cancellation: request.Cancellation);
            offsets.ThrowIfFailed();
            return offsets.Values.ToDictionary(offset => offset.Key.Partition, offset => offset.Value.Offset);
        }
    }

    private async ValueTask CommitIfDueAsync(CancellationToken cancellation)
    {
        if (_read.Group is not null && _isStream && _time.GetElapsedTime(_committedAt) >= CommitInterval)
        {
            await CommitOffsetsAsync(_offsetsToCommit, cancellation);
            _offsetsToCommit = new Dictionary<int, long>(_nextOffsets);
            _committedAt = _time.GetTimestamp();
        }
    }

    private async ValueTask AssignNewPartitionsIfDueAsync(CancellationToken cancellation)
    {
        if (_read is { Group: null, Partitions: null }
            && _time.GetElapsedTime(_partitionsCheckedAt) >= PartitionDiscoveryInterval)
        {
            var topic = await _request.Admin.DescribeTopicAsync(_request.Topic, cancellation: cancellation);
            _partitionsCheckedAt = _time.GetTimestamp();
            foreach (var partition in topic.Partitions)
            {
                if (_nextOffsets.TryAdd(partition.Partition, 0))
                {
                    _consumer.AssignMore(new TopicPartition(_request.Topic, partition.Partition));
                }
            }
        }
    }

    private async Task CommitOffsetsAsync(IReadOnlyDictionary<int, long> offsets, CancellationToken cancellation)
    {
        if (_read.Group is null)
        {
            return;
        }

        var assignedOffsets = offsets.Where(offset => _nextOffsets.ContainsKey(offset.Key))
            .ToDictionary(
                offset => new TopicPartition(_request.Topic, offset.Key), offset => new CommittedOffset(offset.Value));
        if (assignedOffsets.Count == 0)
        {
            return;
        }

        try
        {
            await _consumer.CommitAsync(assignedOffsets, cancellation);
        }
        catch (CommitFailedException)
        {
            // The group is rebalancing. The next member reads these records again.
        }
    }

    /// <summary>
    /// Handles assigned partitions. If the client has read beyond the committed offset, reading continues at the
    /// client's position.
    /// </summary>
    private async Task OnPartitionsAssignedAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        if (_resumeOffsets.Count == 0)
        {
            return;
        }

        var committed = await _consumer.CommittedAsync(partitions, _request.Cancellation);
        foreach (var partition in partitions.Where(partition => _resumeOffsets.ContainsKey(partition.Partition)))
        {
            var resumeOffset = _resumeOffsets[partition.Partition];
            if (!committed.TryGetValue(partition, out var offset) || offset.Offset < resumeOffset)
            {
                _consumer.Seek(partition, resumeOffset);
                if (!_isStream)
                {
                    _nextOffsets[partition.Partition] = resumeOffset;
                }
            }
        }
    }

    private async Task OnPartitionsRevokedAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        if (!_isClosing && _isStream)
        {
            var revokedOffsets = _nextOffsets
                .Where(offset => partitions.Any(partition => partition.Partition == offset.Key))
                .ToDictionary();
            await CommitOffsetsAsync(revokedOffsets, _request.Cancellation);
        }

        await ForgetPartitionsAsync(partitions);
    }

    private Task ForgetPartitionsAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        foreach (var partition in partitions)
        {
            // Forget the offset: another member may read further, and a later commit from this one must not move the
            // group back.
            _offsetsToCommit.Remove(partition.Partition);
            var hadOffset = _nextOffsets.Remove(partition.Partition, out var next);
            if (hadOffset && !_isStream)
            {
                // The array already has these records. Do not add them again if the partition is assigned again.
                _resumeOffsets[partition.Partition] = next;
            }
        }

        return Task.CompletedTask;
    }
}
