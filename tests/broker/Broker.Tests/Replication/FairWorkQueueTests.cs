using Milena.Threading;

namespace Milena.Broker.Tests.Replication;

public sealed class FairWorkQueueTests
{
    private const int Burst = 1000;

    private readonly Queue<IThreadPoolWorkItem> _pool = new();
    private readonly List<int> _done = [];

    [Fact]
    public void Other_thread_pool_work_overtakes_a_burst_and_the_burst_keeps_its_order()
    {
        var queue = new FairWorkQueue(_pool.Enqueue);
        foreach (var index in Enumerable.Range(0, Burst))
        {
            queue.Queue(new Work(() => _done.Add(index)));
        }

        var doneAtHeartbeat = -1;
        _pool.Enqueue(new Work(() => doneAtHeartbeat = _done.Count));

        RunPool();

        Assert.Equal(FairWorkQueue.MaxInPool, doneAtHeartbeat);
        Assert.Equal(Enumerable.Range(0, Burst), _done);
    }

    [Fact]
    public void Items_that_are_still_running_do_not_block_queued_items()
    {
        var queue = new FairWorkQueue(_pool.Enqueue);
        var indexes = Enumerable.Range(0, 2 * FairWorkQueue.MaxInPool);
        foreach (var index in indexes)
        {
            queue.Queue(new Work(() =>
            {
                RunPool();
                _done.Add(index);
            }));
        }

        RunPool();

        Assert.Equal(indexes.Reverse(), _done);
    }

    private void RunPool()
    {
        while (_pool.TryDequeue(out var work))
        {
            work.Execute();
        }
    }

    private sealed class Work(Action action) : IThreadPoolWorkItem
    {
        public void Execute() => action();
    }
}
