using Milena.Storage;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>A broker's threads for blocking work. Each piece of work is one step, after the disk's latency.</summary>
internal sealed class SimulatedThreads(SimulatedProcess process) : IThreadFactory
{
    private static readonly TimeSpan MaxUsualLatency = TimeSpan.FromMilliseconds(2);

    /// <summary>Positive while the disk is slow.</summary>
    public TimeSpan MaxExtraLatency { get; set; }

    public IDiskThreads CreatePool(string name, int maxThreads) => new WorkQueue(this, maxThreads);

    public IWorkThread StartWorkThread(string name) => new WorkQueue(this, maxThreads: 1);

    /// <remarks>A caller that blocks on such a task runs it inline, so it does not block the simulation.</remarks>
    public Task RunOnOwnThread(Action action) => Task.Run(action);

    private void PostAfterLatency(Action action) =>
        process.Post(process.Random.NextDuration(MaxUsualLatency + MaxExtraLatency), action);

    private sealed class WorkQueue(SimulatedThreads threads, int maxThreads) : IDiskThreads, IWorkThread
    {
        private readonly Queue<Action> _waiting = new();
        private readonly List<Action> _started = [];
        private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private bool _isStopping;

        public Task RunAsync(Action action)
        {
            var task = new Task(action, TaskCreationOptions.RunContinuationsAsynchronously);
            Enqueue(() => task.RunSynchronously(TaskScheduler.Default));
            return task;
        }

        public bool Enqueue(Action action)
        {
            if (_isStopping)
            {
                return false;
            }

            _waiting.Enqueue(action);
            StartWaitingActions();
            return true;
        }

        public Task StopAsync()
        {
            _isStopping = true;
            StartWaitingActions();
            return _ended.Task;
        }

        /// <summary>Runs the queued actions at once, because a step cannot wait for other steps.</summary>
        public void Stop()
        {
            _isStopping = true;
            List<Action> remaining = [.. _started, .. _waiting];
            _started.Clear();
            _waiting.Clear();
            remaining.ForEach(action => action());
        }

        public void Dispose() => Stop();

        private void StartWaitingActions()
        {
            while (_started.Count < maxThreads && _waiting.TryDequeue(out var action))
            {
                _started.Add(action);
                threads.PostAfterLatency(() => FinishAction(action));
            }

            if (_isStopping && _started.Count == 0)
            {
                _ended.TrySetResult();
            }
        }

        private void FinishAction(Action action)
        {
            var wasRunByStop = !_started.Contains(action);
            if (wasRunByStop)
            {
                return;
            }

            action();
            _started.Remove(action);
            StartWaitingActions();
        }
    }
}
