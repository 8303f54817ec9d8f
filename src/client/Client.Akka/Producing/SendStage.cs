using Akka.Streams;
using Akka.Streams.Stage;
using Akka.Streams.Supervision;

namespace Milena.Client.Akka;

/// <summary>Sends the records of each message, and emits the messages in their order.</summary>
/// <remarks>
/// Only the oldest message is awaited. Records are acknowledged in batches, so the following messages are usually
/// complete too. <c>SelectAsync</c> would wake the stream for each one, at three times the CPU time.
/// </remarks>
/// <param name="parallelism">The maximum number of messages in flight.</param>
internal sealed class SendStage<TKey, TValue, TPassThrough>(
    int parallelism, Func<ProducerRecord<TKey, TValue>, ValueTask<RecordPosition>> send)
    : GraphStage<FlowShape<ProducerMessage<TKey, TValue, TPassThrough>, ProducerResult<TKey, TValue, TPassThrough>>>
{
    private readonly Inlet<ProducerMessage<TKey, TValue, TPassThrough>> _in = new("Send.in");
    private readonly Outlet<ProducerResult<TKey, TValue, TPassThrough>> _out = new("Send.out");

    public override FlowShape<ProducerMessage<TKey, TValue, TPassThrough>, ProducerResult<TKey, TValue, TPassThrough>> Shape => new(_in, _out);

    protected override GraphStageLogic CreateLogic(Attributes inheritedAttributes) =>
        new Logic(this, parallelism, send, inheritedAttributes.GetDecider());

    private sealed class Logic : GraphStageLogic
    {
        private readonly SendStage<TKey, TValue, TPassThrough> _stage;
        private readonly int _parallelism;
        private readonly Func<ProducerRecord<TKey, TValue>, ValueTask<RecordPosition>> _send;
        private readonly Decider _decider;
        private readonly Queue<Sending> _inFlight = new();
        private Action _wake = static () => { };
        private bool _isWaiting;

        public Logic(
            SendStage<TKey, TValue, TPassThrough> stage, int parallelism,
            Func<ProducerRecord<TKey, TValue>, ValueTask<RecordPosition>> send, Decider decider)
            : base(stage.Shape)
        {
            _stage = stage;
            _parallelism = parallelism;
            _send = send;
            _decider = decider;
            SetHandler(stage._in, OnPush, onUpstreamFinish: EmitAcknowledgedAndPull);
            SetHandler(stage._out, onPull: EmitAcknowledgedAndPull);
        }

        public override void PreStart()
        {
            _wake = GetAsyncCallback(() =>
            {
                _isWaiting = false;
                EmitAcknowledgedAndPull();
            });
            Pull(_stage._in);
        }

        private void OnPush()
        {
            _inFlight.Enqueue(new Sending(Grab(_stage._in), _send));
            EmitAcknowledgedAndPull();
        }

        private void EmitAcknowledgedAndPull()
        {
            while (!_isWaiting && IsAvailable(_stage._out) && _inFlight.TryPeek(out var first))
            {
                if (first.IsInProgress(_wake))
                {
                    _isWaiting = true;
                    break;
                }

                _inFlight.Dequeue();
                if (first.Error is null)
                {
                    Push(_stage._out, first.Result);
                }
                else if (_decider(first.Error) == Directive.Stop)
                {
                    FailStage(first.Error);
                    return;
                }
            }

            if (IsClosed(_stage._in))
            {
                if (_inFlight.Count == 0)
                {
                    CompleteStage();
                }
            }
            else if (_inFlight.Count < _parallelism && !HasBeenPulled(_stage._in))
            {
                Pull(_stage._in);
            }
        }
    }

    /// <summary>A message whose records are on their way.</summary>
    private sealed class Sending
    {
        private readonly ProducerMessage<TKey, TValue, TPassThrough> _message;
        private readonly ValueTask<RecordPosition>[] _sendTasks;
        private readonly RecordPosition[] _positions;
        private int _completedCount;

        public Sending(
            ProducerMessage<TKey, TValue, TPassThrough> message,
            Func<ProducerRecord<TKey, TValue>, ValueTask<RecordPosition>> send)
        {
            _message = message;
            _sendTasks = new ValueTask<RecordPosition>[message.Records.Count];
            _positions = new RecordPosition[message.Records.Count];
            for (var i = 0; i < _sendTasks.Length; i++)
            {
                try
                {
                    _sendTasks[i] = send(message.Records[i]);
                }
                catch (Exception e)
                {
                    // The producer itself refused the record. Report the error in order, like a broker's rejection.
                    _sendTasks[i] = ValueTask.FromException<RecordPosition>(e);
                }
            }
        }

        /// <summary>Why a record could not be sent.</summary>
        public Exception? Error { get; private set; }

        public ProducerResult<TKey, TValue, TPassThrough> Result => new(_message, _positions);

        /// <summary>Collects the results of completed sends, and returns whether a send is still pending.</summary>
        /// <param name="wake">
        /// Called once when the pending send completes. The caller should then call this method again.
        /// </param>
        public bool IsInProgress(Action wake)
        {
            for (; _completedCount < _sendTasks.Length && Error is null; _completedCount++)
            {
                var awaiter = _sendTasks[_completedCount].ConfigureAwait(false).GetAwaiter();
                if (!awaiter.IsCompleted)
                {
                    awaiter.UnsafeOnCompleted(wake);
                    return true;
                }

                try
                {
                    _positions[_completedCount] = awaiter.GetResult();
                }
                catch (Exception e)
                {
                    Error = e;
                }
            }

            return false;
        }
    }
}
