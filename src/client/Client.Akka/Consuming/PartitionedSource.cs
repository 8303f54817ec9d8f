using Akka.Streams;
using Akka.Streams.Dsl;
using Akka.Streams.Stage;
using Milena.Model;

namespace Milena.Client.Akka;

/// <summary>Emits one source per assigned partition. Each completes when its partition is revoked.</summary>
/// <remarks>
/// If a partition's stream is cancelled without an error, a new source is emitted that continues with the next record.
/// If one stream fails, all streams fail, because a new source would skip the record that failed.
/// </remarks>
/// <param name="isCommittable">Whether the streams commit the records that they have processed.</param>
/// <param name="convert">Converts a record to a stream element.</param>
internal sealed class PartitionedSource<TKey, TValue, TOut>(
    ConsumerSettings<TKey, TValue> settings, Subscription subscription, bool isCommittable,
    Func<PartitionLease, ConsumedRecord<TKey, TValue>, TOut> convert)
    : GraphStageWithMaterializedValue<SourceShape<(TopicPartition Partition, Source<TOut, IConsumerControl> Records)>, IConsumerControl>
{
    public override SourceShape<(TopicPartition Partition, Source<TOut, IConsumerControl> Records)> Shape { get; } =
        new(new Outlet<(TopicPartition Partition, Source<TOut, IConsumerControl> Records)>("PartitionedSource.out"));

    public override ILogicAndMaterializedValue<IConsumerControl> CreateLogicAndMaterializedValue(
        Attributes inheritedAttributes)
    {
        var session = new ConsumerSession<TKey, TValue>(settings, subscription, isCommittable, isPartitioned: true);
        return new LogicAndMaterializedValue<IConsumerControl>(
            new Logic(Shape, session, convert, inheritedAttributes), session);
    }

    private sealed class Logic(
        SourceShape<(TopicPartition Partition, Source<TOut, IConsumerControl> Records)> shape,
        ConsumerSession<TKey, TValue> session,
        Func<PartitionLease, ConsumedRecord<TKey, TValue>, TOut> convert,
        Attributes attributes)
        : SourceLogic<(TopicPartition Partition, Source<TOut, IConsumerControl> Records)>(shape, session.End)
    {
        private readonly Queue<(PartitionLease Lease, RecordInbox<TKey, TValue> Inbox)> _partitionsToEmit = [];

        public override void PreStart()
        {
            var opened = GetAsyncCallback<(PartitionLease Lease, RecordInbox<TKey, TValue> Inbox)>(OnOpened);
            RunningSources.Of(Materializer).Add(session);
            session.Start(attributes, Log, (lease, inbox) => opened((lease, inbox)), GetAsyncCallback<Exception?>(End));
        }

        protected override void EmitNext()
        {
            while (_partitionsToEmit.TryDequeue(out var partition))
            {
                if (!partition.Lease.IsEnding)
                {
                    Push(Out, (partition.Lease.Partition, CreatePartitionSource(partition.Lease, partition.Inbox)));
                    return;
                }
            }
        }

        private void OnOpened((PartitionLease Lease, RecordInbox<TKey, TValue> Inbox) partition)
        {
            _partitionsToEmit.Enqueue(partition);
            if (IsAvailable(Out))
            {
                EmitNext();
            }
        }

        private Source<TOut, IConsumerControl> CreatePartitionSource(
            PartitionLease lease, RecordInbox<TKey, TValue> inbox)
        {
            var ended = GetAsyncCallback<Exception?>(failure =>
            {
                if (failure is not null)
                {
                    End(failure);
                }
                else if (!lease.IsEnding)
                {
                    OnOpened((lease, inbox));
                }
            });
            return Source.FromGraph(new OnePartition(inbox, convert, ended, session));
        }
    }

    private sealed class OnePartition(
        RecordInbox<TKey, TValue> inbox,
        Func<PartitionLease, ConsumedRecord<TKey, TValue>, TOut> convert,
        Action<Exception?> ended,
        IConsumerControl control)
        : GraphStageWithMaterializedValue<SourceShape<TOut>, IConsumerControl>
    {
        public override SourceShape<TOut> Shape { get; } = new(new Outlet<TOut>("OnePartition.out"));

        public override ILogicAndMaterializedValue<IConsumerControl> CreateLogicAndMaterializedValue(
            Attributes inheritedAttributes) =>
            new LogicAndMaterializedValue<IConsumerControl>(
                new InboxLogic<TKey, TValue, TOut>(Shape, inbox, convert, ended), control);
    }
}
