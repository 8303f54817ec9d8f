using Akka.Streams;
using Akka.Streams.Stage;

namespace Milena.Client.Akka;

/// <summary>One source for all partitions.</summary>
/// <param name="isCommittable">Whether the stream commits the records that it has processed.</param>
/// <param name="convert">Converts a record to a stream element.</param>
internal sealed class RecordSource<TKey, TValue, TOut>(
    ConsumerSettings<TKey, TValue> settings, Subscription subscription, bool isCommittable,
    Func<PartitionLease, ConsumedRecord<TKey, TValue>, TOut> convert)
    : GraphStageWithMaterializedValue<SourceShape<TOut>, IConsumerControl>
{
    public override SourceShape<TOut> Shape { get; } = new(new Outlet<TOut>("RecordSource.out"));

    public override ILogicAndMaterializedValue<IConsumerControl> CreateLogicAndMaterializedValue(
        Attributes inheritedAttributes)
    {
        var session = new ConsumerSession<TKey, TValue>(settings, subscription, isCommittable, isPartitioned: false);
        return new LogicAndMaterializedValue<IConsumerControl>(
            new Logic(Shape, session, convert, inheritedAttributes), session);
    }

    private sealed class Logic(
        SourceShape<TOut> shape,
        ConsumerSession<TKey, TValue> session,
        Func<PartitionLease, ConsumedRecord<TKey, TValue>, TOut> convert,
        Attributes attributes)
        : InboxLogic<TKey, TValue, TOut>(shape, session.Inbox, convert, session.End)
    {
        public override void PreStart()
        {
            base.PreStart();
            RunningSources.Of(Materializer).Add(session);
            session.Start(attributes, Log, static (_, _) => { }, session.Inbox.End);
        }
    }
}
