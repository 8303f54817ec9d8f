using Milena.Model;

namespace Milena.Client.Akka;

/// <summary>A marker for processed records that can be committed.</summary>
public interface ICommittable
{
    /// <summary>The offset of the last processed record in each partition.</summary>
    IReadOnlyCollection<CommittableOffset> Offsets { get; }

    /// <summary>Commits now. For many records, a <see cref="Committer"/> costs the cluster less.</summary>
    /// <remarks>
    /// Offsets of partitions that were revoked meanwhile are skipped. The next reader of such a partition gets the
    /// records again.
    /// </remarks>
    /// <exception cref="ClientException">The group does not respond, or refuses.</exception>
    Task CommitAsync(CancellationToken cancellation = default);
}

/// <summary>A record, and what to commit when it is processed.</summary>
public sealed record CommittableMessage<TKey, TValue>(
    ConsumedRecord<TKey, TValue> Record, ICommittable CommittableOffset);

/// <summary>The place of one record in its partition.</summary>
public sealed record CommittableOffset : ICommittable
{
    internal CommittableOffset(PartitionLease lease, long offset, int leaderEpoch, string metadata)
    {
        Lease = lease;
        PreviousEndOffset = lease.PreviousEndOffset;
        Offset = offset;
        LeaderEpoch = leaderEpoch;
        Metadata = metadata;
    }

    /// <summary>The partition that the record was read from.</summary>
    public TopicPartition Partition => Lease.Partition;

    /// <summary>The offset of the record itself. The group resumes after it.</summary>
    public long Offset { get; }

    /// <summary>The metadata that is committed with the offset.</summary>
    public string Metadata { get; }

    /// <inheritdoc/>
    public IReadOnlyCollection<CommittableOffset> Offsets => [this];

    internal PartitionLease Lease { get; }

    private bool IsCommitted => Lease.CommittedEndOffset > Offset;

    private int LeaderEpoch { get; }

    private long PreviousEndOffset { get; }

    /// <inheritdoc/>
    public Task CommitAsync(CancellationToken cancellation = default)
    {
        MarkProcessed();
        return Lease.Committer.CommitAsync([Lease], cancellation);
    }

    /// <summary>Repeats a commit that the group refuses, as it does during a rebalance.</summary>
    /// <returns>False if the partition is lost, so that its next reader gets the record.</returns>
    internal async Task<bool> CommitUnlessRevokedAsync(ClientOptions options)
    {
        await CommitAsync().ConfigureAwait(false);
        while (!IsCommitted && Lease.Committer.IsHeld(Lease))
        {
            await Task.Delay(options.RetryBackoffMax, options.Time).ConfigureAwait(false);
            await CommitAsync().ConfigureAwait(false);
        }

        return IsCommitted;
    }

    /// <summary>
    /// Marks the record as processed. Its offset is then committed at the latest when the partition is revoked or the
    /// source ends.
    /// </summary>
    internal void MarkProcessed() =>
        Lease.MarkProcessed(new CommittedOffset(Offset + 1, Metadata, LeaderEpoch), PreviousEndOffset);
}

/// <summary>Offsets that are committed together.</summary>
public sealed class CommittableOffsetBatch : ICommittable
{
    private readonly Dictionary<PartitionLease, CommittableOffset> _latest = [];

    private CommittableOffsetBatch()
    {
    }

    /// <inheritdoc/>
    public IReadOnlyCollection<CommittableOffset> Offsets => _latest.Values;

    /// <summary>Joins offsets and batches into one batch, which keeps the highest offset of each partition.</summary>
    public static ICommittable Of(IEnumerable<ICommittable> committables)
    {
        var batch = new CommittableOffsetBatch();
        foreach (var offset in committables.SelectMany(committable => committable.Offsets))
        {
            if (!batch._latest.TryGetValue(offset.Lease, out var other) || other.Offset < offset.Offset)
            {
                batch._latest[offset.Lease] = offset;
            }
        }

        return batch;
    }

    /// <inheritdoc/>
    public Task CommitAsync(CancellationToken cancellation = default)
    {
        foreach (var offset in Offsets)
        {
            offset.MarkProcessed();
        }

        // A batch may come from merged streams, so commit each partition through its own consumer.
        return Task.WhenAll(
            _latest.Keys.GroupBy(lease => lease.Committer)
                .Select(group => group.Key.CommitAsync([.. group], cancellation)));
    }
}
