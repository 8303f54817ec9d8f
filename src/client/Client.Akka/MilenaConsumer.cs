using Akka.Streams.Dsl;
using Milena.Model;

namespace Milena.Client.Akka;

/// <summary>Sources of records. They have the names and the shapes of those of Akka.Streams.Kafka.</summary>
/// <remarks>
/// Each materialization is one consumer, one member of its group. A source fails with a <see cref="ClientException"/>
/// when the cluster refuses it, or does not respond in time; wrap it in a <see cref="RestartSource"/> to try again. A
/// record that cannot be read is an <see cref="UnreadableRecordException"/>, which goes to the stream's supervision
/// strategy: resuming skips the record.
/// </remarks>
public static class MilenaConsumer
{
    /// <summary>
    /// Emits records without committing. Either the application stores the offsets
    /// (<see cref="Subscription.OffsetsOnAssign"/>), or reading starts over at each start and whenever a partition is
    /// assigned again.
    /// </summary>
    public static Source<ConsumedRecord<TKey, TValue>, IConsumerControl> PlainSource<TKey, TValue>(
        ConsumerSettings<TKey, TValue> settings, Subscription subscription) =>
        Source.FromGraph(
            new RecordSource<TKey, TValue, ConsumedRecord<TKey, TValue>>(
                settings, subscription, isCommittable: false, static (_, record) => record));

    /// <summary>Emits records with offsets to commit after processing, for at-least-once delivery.</summary>
    public static Source<CommittableMessage<TKey, TValue>, IConsumerControl> CommittableSource<TKey, TValue>(
        ConsumerSettings<TKey, TValue> settings, Subscription subscription) =>
        CommitWithMetadataSource(settings, subscription, static _ => "");

    /// <summary>
    /// Like <see cref="CommittableSource"/>, and commits metadata that is derived from the record with each offset.
    /// </summary>
    public static Source<CommittableMessage<TKey, TValue>, IConsumerControl> CommitWithMetadataSource<TKey, TValue>(
        ConsumerSettings<TKey, TValue> settings,
        Subscription subscription,
        Func<ConsumedRecord<TKey, TValue>, string> metadata) =>
        Source.FromGraph(
            new RecordSource<TKey, TValue, CommittableMessage<TKey, TValue>>(
                settings, subscription, isCommittable: true, CreateCommittableConverter(metadata)));

    /// <summary>
    /// Like <see cref="CommittableSource"/>, with the offset as the context of each record, so that operators see the
    /// records alone. End the stream with <see cref="Committer.SinkWithOffsetContext"/>.
    /// </summary>
    /// <param name="settings">The consumer settings, which must have a group.</param>
    /// <param name="subscription">The topics or partitions to read.</param>
    /// <param name="metadata">Returns the metadata to commit with the record's offset; null for none.</param>
    public static SourceWithContext<ConsumedRecord<TKey, TValue>, ICommittable, IConsumerControl> SourceWithOffsetContext<TKey, TValue>(
        ConsumerSettings<TKey, TValue> settings,
        Subscription subscription,
        Func<ConsumedRecord<TKey, TValue>, string>? metadata = null) =>
        SourceWithContext.FromTuples(CommitWithMetadataSource(settings, subscription, metadata ?? (static _ => ""))
            .Select(static message => (message.Record, message.CommittableOffset)));

    /// <summary>
    /// Emits committed records for <see cref="MilenaProducer.TransactionalSink"/>, which processes each exactly once.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// The settings have no group, or the partitions are assigned manually. Only a group can prevent a partition's
    /// previous owner from committing too.
    /// </exception>
    public static Source<TransactionalMessage<TKey, TValue>, IConsumerControl> TransactionalSource<TKey, TValue>(
        ConsumerSettings<TKey, TValue> settings, Subscription subscription)
    {
        if (settings.Group is null || subscription.Partitions is not null)
        {
            throw new ArgumentException(
                "A transactional source needs a group, and topics or a pattern whose partitions the group assigns.");
        }

        return Source.FromGraph(new RecordSource<TKey, TValue, TransactionalMessage<TKey, TValue>>(
            settings with { Options = settings.Options with { ReadCommitted = true }, IsTransactional = true },
            subscription,
            isCommittable: true,
            static (lease, record) => new(record, new PartitionOffset(lease, record.Offset, record.LeaderEpoch))));
    }

    /// <summary>
    /// Commits each record before emitting it, so that it is processed at most once. This is slow, because every
    /// record needs a separate commit.
    /// </summary>
    public static Source<ConsumedRecord<TKey, TValue>, IConsumerControl> AtMostOnceSource<TKey, TValue>(
        ConsumerSettings<TKey, TValue> settings, Subscription subscription) =>
        CommittableSource(settings, subscription)
            .Via(AsyncFlow.Of<CommittableMessage<TKey, TValue>, ConsumedRecord<TKey, TValue>[]>(1, async message =>
            {
                var offset = (CommittableOffset)message.CommittableOffset;
                var isCommitted = await offset.CommitUnlessRevokedAsync(settings.Client.Options).ConfigureAwait(false);
                return isCommitted ? [message.Record] : [];
            }))
            .SelectMany(static records => records);

    /// <summary>
    /// Emits a source for each partition that is assigned to this consumer. That source completes when the partition
    /// is revoked. No offsets are committed.
    /// </summary>
    /// <remarks>
    /// Each partition's source materializes the control of the whole consumer, because <c>MergeMany</c> needs sources
    /// of one type.
    /// </remarks>
    public static Source<(TopicPartition Partition, Source<ConsumedRecord<TKey, TValue>, IConsumerControl> Records), IConsumerControl>
        PlainPartitionedSource<TKey, TValue>(
            ConsumerSettings<TKey, TValue> settings, Subscription subscription) =>
        Source.FromGraph(new PartitionedSource<TKey, TValue, ConsumedRecord<TKey, TValue>>(
            settings, subscription, isCommittable: false, static (_, record) => record));

    /// <summary>As <see cref="PlainPartitionedSource"/>, with offsets that the application keeps.</summary>
    /// <param name="offsetsOnAssign">Returns the start offsets of newly assigned partitions.</param>
    /// <param name="onRevoke">Called with revoked partitions, after their last record.</param>
    public static Source<(TopicPartition Partition, Source<ConsumedRecord<TKey, TValue>, IConsumerControl> Records), IConsumerControl>
        PlainPartitionedManualOffsetSource<TKey, TValue>(
            ConsumerSettings<TKey, TValue> settings,
            Subscription subscription,
            Func<IReadOnlyCollection<TopicPartition>, Task<IReadOnlyDictionary<TopicPartition, long>>> offsetsOnAssign,
            Func<IReadOnlyCollection<TopicPartition>, Task>? onRevoke = null) =>
        PlainPartitionedSource(settings, subscription with { OffsetsOnAssign = offsetsOnAssign, OnRevoke = onRevoke });

    /// <summary>Like <see cref="PlainPartitionedSource"/>, but emits each record with an offset to commit.</summary>
    public static Source<(TopicPartition Partition, Source<CommittableMessage<TKey, TValue>, IConsumerControl> Records), IConsumerControl>
        CommittablePartitionedSource<TKey, TValue>(
            ConsumerSettings<TKey, TValue> settings, Subscription subscription) =>
        Source.FromGraph(new PartitionedSource<TKey, TValue, CommittableMessage<TKey, TValue>>(
            settings, subscription, isCommittable: true, CreateCommittableConverter<TKey, TValue>(static _ => "")));

    private static Func<PartitionLease, ConsumedRecord<TKey, TValue>, CommittableMessage<TKey, TValue>> CreateCommittableConverter<TKey, TValue>(
        Func<ConsumedRecord<TKey, TValue>, string> metadata) =>
        (lease, record) =>
            new(record, new CommittableOffset(lease, record.Offset, record.LeaderEpoch, metadata(record)));
}
