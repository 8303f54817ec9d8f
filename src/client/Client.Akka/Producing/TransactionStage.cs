using Akka.Event;
using Akka.Streams;
using Akka.Streams.Stage;

namespace Milena.Client.Akka;

/// <summary>
/// Writes one batch of messages at a time with a <see cref="TransactionWriter{TKey, TValue}"/>, and emits the committed
/// ones.
/// </summary>
/// <remarks>
/// Every error fails the stage, whatever the supervision strategy says: the next commit would skip the records of a
/// failed batch.
/// </remarks>
internal sealed class TransactionStage<TKey, TValue>(Func<TransactionWriter<TKey, TValue>> createWriter)
    : GraphStage<FlowShape<IEnumerable<ProducerMessage<TKey, TValue, PartitionOffset>>, List<ProducerResult<TKey, TValue, PartitionOffset>>>>
{
    private readonly Inlet<IEnumerable<ProducerMessage<TKey, TValue, PartitionOffset>>> _in = new("Transaction.in");
    private readonly Outlet<List<ProducerResult<TKey, TValue, PartitionOffset>>> _out = new("Transaction.out");

    public override FlowShape<IEnumerable<ProducerMessage<TKey, TValue, PartitionOffset>>, List<ProducerResult<TKey, TValue, PartitionOffset>>>
        Shape => new(_in, _out);

    protected override GraphStageLogic CreateLogic(Attributes inheritedAttributes) => new Logic(this, createWriter());

    private sealed class Logic : GraphStageLogic
    {
        private readonly TransactionStage<TKey, TValue> _stage;
        private readonly TransactionWriter<TKey, TValue> _writer;
        private Action _onWritten = static () => { };
        private Task<List<ProducerResult<TKey, TValue, PartitionOffset>>>? _pendingWrite;

        public Logic(TransactionStage<TKey, TValue> stage, TransactionWriter<TKey, TValue> writer)
            : base(stage.Shape)
        {
            _stage = stage;
            _writer = writer;
            SetHandler(stage._in, OnPush, onUpstreamFinish: CompleteIfDone);
            SetHandler(stage._out, onPull: () => Pull(stage._in));
        }

        public override void PreStart() => _onWritten = GetAsyncCallback(OnWritten);

        public override void PostStop() => _ = CloseAsync(Log);

        private void OnPush()
        {
            var messages = Grab(_stage._in);
            _pendingWrite = Task.Run(() => _writer.WriteAsync(messages));
            _pendingWrite.ConfigureAwait(false).GetAwaiter().OnCompleted(_onWritten);
        }

        private void OnWritten()
        {
            var written = _pendingWrite!;
            _pendingWrite = null;
            // An exception in a callback fails the stage.
            Push(_stage._out, written.GetAwaiter().GetResult());
            CompleteIfDone();
        }

        private void CompleteIfDone()
        {
            if (_pendingWrite is null && IsClosed(_stage._in))
            {
                CompleteStage();
            }
        }

        private async Task CloseAsync(ILoggingAdapter log)
        {
            try
            {
                await using var writer = _writer;
                if (_pendingWrite is { } pendingWrite)
                {
                    await pendingWrite.ConfigureAwait(false);
                }
            }
            catch (Exception e)
            {
                log.Warning("A transaction has failed after the end of its stream: {0}", e.Message);
            }
        }
    }
}
