using Akka.Streams;
using Akka.Streams.Stage;

namespace Milena.Client.Akka;

internal sealed class CommitterStage(CommitterSettings settings) : GraphStage<FlowShape<ICommittable, ICommittable>>
{
    private readonly Inlet<ICommittable> _in = new("Committer.in");
    private readonly Outlet<ICommittable> _out = new("Committer.out");

    public override FlowShape<ICommittable, ICommittable> Shape => new(_in, _out);

    protected override GraphStageLogic CreateLogic(Attributes inheritedAttributes) => new Logic(this, settings);

    private sealed class Logic : TimerGraphStageLogic
    {
        private const string CommitTimerKey = "due";

        private readonly CommitterStage _stage;
        private readonly CommitterSettings _settings;
        private readonly List<ICommittable> _collected = [];
        private Action<(ICommittable Batch, Exception? Error)> _onCommitted = static _ => { };
        private bool _isDue;
        private bool _isCommitting;
        private ICommittable? _committedBatch;

        public Logic(CommitterStage stage, CommitterSettings settings)
            : base(stage.Shape)
        {
            _stage = stage;
            _settings = settings;
            SetHandler(stage._in, OnPush, onUpstreamFinish: CommitIfDue);
            SetHandler(stage._out, onPull: EmitCommittedBatch);
        }

        public override void PreStart()
        {
            _onCommitted = GetAsyncCallback<(ICommittable Batch, Exception? Error)>(OnCommitted);
            Pull(_stage._in);
        }

        protected override void OnTimer(object timerKey)
        {
            _isDue = true;
            CommitIfDue();
        }

        private void OnPush()
        {
            var committable = Grab(_stage._in);
            foreach (var offset in committable.Offsets)
            {
                offset.MarkProcessed();
            }

            if (_collected.Count == 0)
            {
                ScheduleOnce(CommitTimerKey, _settings.MaxInterval);
            }

            _collected.Add(committable);
            CommitIfDue();
            PullIfBatchHasRoom();
        }

        /// <summary>Commits if a commit is due, and the previous batch was committed and emitted.</summary>
        private void CommitIfDue()
        {
            if (_isCommitting || _committedBatch is not null)
            {
                return;
            }

            if (_collected.Count == 0)
            {
                if (IsClosed(_stage._in))
                {
                    CompleteStage();
                }
            }
            else if (_isDue || _collected.Count >= _settings.MaxBatch || IsClosed(_stage._in))
            {
                var batch = CommittableOffsetBatch.Of(_collected);
                _collected.Clear();
                CancelTimer(CommitTimerKey);
                _isDue = false;
                _isCommitting = true;
                _ = CommitAsync(batch);
            }
        }

        private async Task CommitAsync(ICommittable batch)
        {
            try
            {
                await batch.CommitAsync().ConfigureAwait(false);
                _onCommitted((batch, null));
            }
            catch (Exception e)
            {
                _onCommitted((batch, e));
            }
        }

        private void OnCommitted((ICommittable Batch, Exception? Error) result)
        {
            _isCommitting = false;
            if (result.Error is not null)
            {
                FailStage(result.Error);
                return;
            }

            _committedBatch = result.Batch;
            if (IsAvailable(_stage._out))
            {
                EmitCommittedBatch();
            }
        }

        private void EmitCommittedBatch()
        {
            if (_committedBatch is { } batch)
            {
                _committedBatch = null;
                Push(_stage._out, batch);
                CommitIfDue();
                PullIfBatchHasRoom();
            }
        }

        private void PullIfBatchHasRoom()
        {
            if (_collected.Count < _settings.MaxBatch && !IsClosed(_stage._in) && !HasBeenPulled(_stage._in))
            {
                Pull(_stage._in);
            }
        }
    }
}
