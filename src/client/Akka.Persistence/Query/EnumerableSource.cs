using Akka.Streams;
using Akka.Streams.Stage;

namespace Milena.Akka.Persistence.Query;

/// <summary>
/// Emits an asynchronous sequence on demand. When the stream ends, a pending read is cancelled and awaited before the
/// disposal.
/// </summary>
/// <remarks>
/// It reads one element ahead, because Akka's queries complete after their last element without more demand.
/// </remarks>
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
        private readonly Action<Task<bool>> _onReadCompleted;
        private Task _currentRead = Task.CompletedTask;
        private Task<bool>? _completedRead;

        public Logic(EnumerableSource<T> stage)
            : base(stage.Shape)
        {
            _outlet = stage.Shape.Outlet;
            _elements = stage._read(_stopping.Token).GetAsyncEnumerator(_stopping.Token);
            _onReadCompleted = GetAsyncCallback<Task<bool>>(OnReadCompleted);
            SetHandler(_outlet, this);
        }

        public override void PreStart() => StartNextRead();

        public override void OnPull()
        {
            if (_completedRead is { } read)
            {
                _completedRead = null;
                // Rethrow a read error, which fails the stage. This happens only on demand, so that the failure does
                // not reach downstream while the previous element is still being processed.
                read.GetAwaiter().GetResult();
                Push(_outlet, _elements.Current);
                StartNextRead();
            }
        }

        public override void PostStop() => _ = CloseAsync();

        private void StartNextRead()
        {
            var read = _elements.MoveNextAsync().AsTask();
            _currentRead = read;
            if (read.IsCompleted)
            {
                OnReadCompleted(read);
            }
            else
            {
                _ = read.ContinueWith(
                    _onReadCompleted,
                    CancellationToken.None,
                    TaskContinuationOptions.ExecuteSynchronously,
                    TaskScheduler.Default);
            }
        }

        private void OnReadCompleted(Task<bool> read)
        {
            if (read is { IsCompletedSuccessfully: true, Result: false })
            {
                CompleteStage();
                return;
            }

            _completedRead = read;
            if (IsAvailable(_outlet))
            {
                OnPull();
            }
        }

        private async Task CloseAsync()
        {
            await _stopping.CancelAsync().ConfigureAwait(false);
            // The read's error has failed the stage already, or concerns an element that is no longer wanted.
            await _currentRead.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await _elements.DisposeAsync().ConfigureAwait(false);
            _stopping.Dispose();
        }
    }
}
