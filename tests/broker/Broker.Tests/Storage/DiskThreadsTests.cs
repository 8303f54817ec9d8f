using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

public sealed class DiskThreadsTests
{
    private const int MaxThreads = 3;

    private readonly DiskThreads _threads = new("disk", MaxThreads);

    [Fact]
    public async Task Work_runs_concurrently_up_to_the_thread_limit()
    {
        using var begun = new CountdownEvent(MaxThreads);
        using var end = new ManualResetEventSlim();
        var later = 0;
        var tasks = Enumerable.Range(0, MaxThreads).Select(_ => _threads.RunAsync(() =>
        {
            begun.Signal();
            end.Wait(Wait.Timeout);
        })).ToList();
        Assert.True(begun.Wait(Wait.Timeout));
        tasks.Add(_threads.RunAsync(() => later++));
        Assert.Equal(0, Volatile.Read(ref later));
        end.Set();
        await Task.WhenAll(tasks).InTime();
        Assert.Equal(1, later);
    }

    [Fact]
    public void Stop_drains_the_queue_and_accepts_no_more_work()
    {
        var done = 0;
        for (var i = 0; i < 1000; i++)
        {
            _ = _threads.RunAsync(() => Interlocked.Increment(ref done));
        }

        _threads.Stop();
        Assert.Equal(1000, done);
        var late = _threads.RunAsync(() => done++);
        _threads.Stop();
        Assert.False(late.IsCompleted);
    }

    [Fact]
    public async Task An_exception_reaches_the_caller_and_later_work_still_runs()
    {
        await Assert.ThrowsAsync<IOException>(() => _threads.RunAsync(() => throw new IOException("broken")).InTime());
        var isPooled = true;
        await _threads.RunAsync(() => isPooled = Thread.CurrentThread.IsThreadPoolThread).InTime();
        Assert.False(isPooled);
    }
}
