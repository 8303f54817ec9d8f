using Akka.Streams;
using Akka.Streams.Stage;

namespace Milena.Akka.Persistence.Query;

/// <summary>Emits an asynchronous sequence on demand. When the stream ends, a pending read is cancelled and awaited before the disposal.</summary>
internal sealed class EnumerableSource<T> : GraphStage<SourceShape<T>>
{
    private readonly Func<CancellationToken, IAsyncEnumerable<T>> _read;

    public EnumerableSource(Func<CancellationToken, IAsyncEnumerable<T>> read)
    {
        _read = read;
        Shape = new SourceShape<T>(new Outlet<T>("MilenaQuery.out"));
    }

    public override SourceShape<T> Shape { get; }

    protected override GraphStageLogic CreateLogic(Attributes inheritedAttributes) => new Logic(this);

    private sealed class Logic : OutGraphStageLogic
    {
        private readonly CancellationTokenSource _stopping = new();
        private readonly Outlet<T> _outlet;
        private readonly IAsyncEnumerator<T> _elements;
        private readonly Action<Task<bool>> _onMoved;
        private Task _moving = Task.CompletedTask;

        public Logic(EnumerableSource<T> stage)
            : base(stage.Shape)
        {
            _outlet = stage.Shape.Outlet;
            _elements = stage._read(_stopping.Token).GetAsyncEnumerator(_stopping.Token);
            _onMoved = GetAsyncCallback<Task<bool>>(OnMoved);
            SetHandler(_outlet, this);
        }

        public override void OnPull()
        {
            var moving = _elements.MoveNextAsync().AsTask();
            _moving = moving;
            if (moving.IsCompleted)
            {
                OnMoved(moving);
            }
            else
            {
                _ = moving.ContinueWith(_onMoved, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            }
        }

        public override void PostStop() => _ = CloseAsync();

        /// <remarks>What this throws fails the stage.</remarks>
        private void OnMoved(Task<bool> moved)
        {
            if (moved.GetAwaiter().GetResult())
            {
                Push(_outlet, _elements.Current);
            }
            else
            {
                CompleteStage();
            }
        }

        private async Task CloseAsync()
        {
            await _stopping.CancelAsync().ConfigureAwait(false);
            // The read's error has failed the stage already, or comes from this cancellation.
            await _moving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await _elements.DisposeAsync().ConfigureAwait(false);
            _stopping.Dispose();
        }
    }
}
