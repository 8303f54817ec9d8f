using Akka.Streams;
using Akka.Streams.Stage;

namespace Milena.Client.Akka;

/// <summary>Emits the records of an inbox to a stream, one per pull.</summary>
/// <param name="inbox">The inbox to read. This stage must be its only reader.</param>
/// <param name="convert">Converts a record to a stream element.</param>
/// <param name="ended">
/// Called at the end with the error; null if there are no more records, or the stream was cancelled normally.
/// </param>
internal class InboxLogic<TKey, TValue, TOut>(
    SourceShape<TOut> shape,
    RecordInbox<TKey, TValue> inbox,
    Func<PartitionLease, ConsumedRecord<TKey, TValue>, TOut> convert,
    Action<Exception?> ended) : SourceLogic<TOut>(shape, ended)
{
    public override void PreStart()
    {
        inbox.Listen(GetAsyncCallback(OnInboxChanged));
        OnInboxChanged();
    }

    protected override void EmitNext()
    {
        if (inbox.TryTake(out var lease, out var record))
        {
            Push(Out, convert(lease, record));
        }
        else if (inbox.IsAtEnd(out var error))
        {
            End(error);
        }
    }

    private void OnInboxChanged()
    {
        if (IsAvailable(Out))
        {
            EmitNext();
        }
        else if (inbox.IsDropped)
        {
            // Complete the stream without waiting for a pull.
            End(null);
        }
    }
}

/// <summary>A source that reports how it has ended.</summary>
internal abstract class SourceLogic<TOut> : OutGraphStageLogic
{
    private readonly Action<Exception?> _ended;

    // The default reason, which remains if the actor system terminates or a stage throws.
    private Exception? _failure = new OperationCanceledException("The stream was ended from outside.");

    protected SourceLogic(SourceShape<TOut> shape, Action<Exception?> ended)
        : base(shape)
    {
        Out = shape.Outlet;
        _ended = ended;
        SetHandler(Out, this);
    }

    protected Outlet<TOut> Out { get; }

    protected override object LogSource => typeof(MilenaConsumer);

    public override void OnPull() => EmitNext();

    public override void OnDownstreamFinish(Exception cause)
    {
        _failure = cause is SubscriptionWithCancelException.NonFailureCancellation ? null : cause;
        base.OnDownstreamFinish(cause);
    }

    public override void PostStop() => _ended(_failure);

    /// <summary>Called when downstream requests an element.</summary>
    protected abstract void EmitNext();

    protected void End(Exception? failure)
    {
        _failure = failure;
        if (failure is null)
        {
            CompleteStage();
        }
        else
        {
            FailStage(failure);
        }
    }
}
