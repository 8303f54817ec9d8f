using System.Collections.Concurrent;

namespace Milena.Connect.Runtime;

/// <summary>
/// Measures the rates of this worker's running tasks, and writes them to the status topic, so that every worker can
/// report them.
/// </summary>
internal sealed class TaskRates : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly Lock _publishLock = new();
    private readonly ConcurrentDictionary<JobId, RateMeter> _meters = [];
    private readonly StatusPublisher _publisher;
    private readonly ConnectStore _store;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;

    public TaskRates(StatusPublisher publisher, ConnectStore store, TimeProvider time)
    {
        _publisher = publisher;
        _store = store;
        _time = time;
        _timer = time.CreateTimer(_ => PublishRates(), null, Interval, Interval);
    }

    public void AddRead(TaskSetup task, int records) =>
        GetOrCreateMeter(new JobId(task.Connector, task.Index)).Add(records);

    public void Dispose() => _timer.Dispose();

    private RateMeter GetOrCreateMeter(JobId task) =>
        _meters.GetOrAdd(task, static (_, time) => new RateMeter(time), _time);

    private void PublishRates()
    {
        lock (_publishLock)
        {
            var running = _publisher.RunningTasks.ToHashSet();
            foreach (var task in _meters.Keys.Except(running))
            {
                _meters.TryRemove(task, out _);
                _publisher.Post(TaskRate.CreateRecord(task, rate: null));
            }

            // Compare with the rate in the topic, so that a late write by the task's previous worker is corrected too.
            foreach (var task in running.Where(
                task => _store.Statuses.Find(task.Connector, task.Task)?.Worker == _publisher.Worker))
            {
                if (GetOrCreateMeter(task).Sample() is { } rate && rate != _store.Statuses.FindRate(task))
                {
                    _publisher.Post(TaskRate.CreateRecord(task, new TaskRate(_publisher.Worker, rate)));
                }
            }
        }
    }
}
