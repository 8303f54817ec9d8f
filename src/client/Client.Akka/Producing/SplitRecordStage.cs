using Akka.Streams;
using Akka.Streams.Stage;

namespace Milena.Client.Akka;

/// <summary>
/// Holds back the message of a record that had two messages in an earlier stream, until it is known to be the only one.
/// </summary>
/// <remarks>
/// Such a stream fails at that record after each restart, until its program is stopped. A commit of the first message
/// would each time write it again, and a stop before the second message would lose that.
/// </remarks>
internal sealed class SplitRecordStage<TKey, TValue> : GraphStage<
    FlowShape<ProducerMessage<TKey, TValue, PartitionOffset>, ProducerMessage<TKey, TValue, PartitionOffset>>>
{
    private readonly Inlet<ProducerMessage<TKey, TValue, PartitionOffset>> _in = new("SplitRecord.in");
    private readonly Outlet<ProducerMessage<TKey, TValue, PartitionOffset>> _out = new("SplitRecord.out");

    public override FlowShape<
        ProducerMessage<TKey, TValue, PartitionOffset>, ProducerMessage<TKey, TValue, PartitionOffset>> Shape =>
        new(_in, _out);

    protected override GraphStageLogic CreateLogic(Attributes inheritedAttributes) => new Logic(this);

    private sealed class Logic : TimerGraphStageLogic
    {
        private readonly SplitRecordStage<TKey, TValue> _stage;
        private readonly Dictionary<PartitionLease, ProducerMessage<TKey, TValue, PartitionOffset>> _held = [];
        private readonly Queue<ProducerMessage<TKey, TValue, PartitionOffset>> _ready = [];

        public Logic(SplitRecordStage<TKey, TValue> stage)
            : base(stage.Shape)
        {
            _stage = stage;
            SetHandler(stage._in, OnPush, OnUpstreamFinish);
            SetHandler(stage._out, onPull: PushOrPull);
        }

        protected override void OnTimer(object timerKey)
        {
            ReleaseMessage((PartitionLease)timerKey);
            PushOrPull();
        }

        private void OnPush()
        {
            var message = Grab(_stage._in);
            var input = message.PassThrough;
            if (input.Lease.SplitRecord is not { IsReleased: false } split || split.Offset != input.Offset)
            {
                ReleaseMessage(input.Lease);
                _ready.Enqueue(message);
            }
            else if (_held.TryAdd(input.Lease, message))
            {
                ScheduleOnce(input.Lease, split.MaxWait);
            }
            else
            {
                var error = input.CreateOutOfOrderError(endOffset: input.Offset + 1);
                input.Lease.Committer.Abandon(error);
                FailStage(error);
                return;
            }

            PushOrPull();
        }

        private void OnUpstreamFinish()
        {
            _held.Keys.ToList().ForEach(ReleaseMessage);
            PushOrPull();
        }

        private void ReleaseMessage(PartitionLease lease)
        {
            if (_held.Remove(lease, out var message))
            {
                // A second message must now reach the writer at once, which moves the group back.
                lease.SplitRecord!.IsReleased = true;
                CancelTimer(lease);
                _ready.Enqueue(message);
            }
        }

        private void PushOrPull()
        {
            if (IsAvailable(_stage._out) && _ready.TryDequeue(out var message))
            {
                Push(_stage._out, message);
            }

            if (_ready.Count > 0)
            {
                return;
            }

            if (IsClosed(_stage._in))
            {
                CompleteStage();
            }
            else if (IsAvailable(_stage._out) && !HasBeenPulled(_stage._in))
            {
                Pull(_stage._in);
            }
        }
    }
}
