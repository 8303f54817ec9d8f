using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Network;
using Milena.Platform;
using Milena.Protocol;
using Milena.Support;
using Milena.Wire;

namespace Milena.Foundation.Tests.Platform;

public sealed class ServiceThreadsTests
{
    private static bool IsOnServiceThread =>
        Thread.CurrentThread is { Name: ServiceThreadPool.ThreadName, IsThreadPoolThread: false };

    [Fact]
    public async Task Work_stays_on_service_threads_and_keeps_async_locals_across_awaits()
    {
        var local = new AsyncLocal<int> { Value = 7 };
        await ServiceThreads.Run(async () =>
        {
            Assert.False(await Task.Run(() => IsOnServiceThread));
            await Task.Yield();
            Assert.True(IsOnServiceThread);
            Assert.Equal(7, local.Value);
            Assert.True(await ServiceThreads.Inherited.Run(() => Task.FromResult(IsOnServiceThread)));
        }).InTime();

        Assert.False(await ServiceThreads.Inherited.Run(() => Task.FromResult(IsOnServiceThread)));
    }

    [Fact]
    public async Task Blocked_work_does_not_keep_other_work_waiting()
    {
        using var barrier = new Barrier(Environment.ProcessorCount + 40);

        var reachedBarrier = await Task.WhenAll(
            Enumerable.Range(0, barrier.ParticipantCount).Select(_ => ServiceThreads.Run(WaitAtBarrier)));

        Assert.DoesNotContain(false, reachedBarrier);

        bool WaitAtBarrier() => barrier.SignalAndWait(Wait.Timeout);
    }

    [Fact]
    public async Task No_work_is_lost_while_workers_fall_idle_and_wake()
    {
        var count = 0;
        await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => Task.Run(async () =>
        {
            for (var i = 0; i < 500; i++)
            {
                await ServiceThreads.Run(() => Interlocked.Increment(ref count));
            }
        }))).InTime();

        Assert.Equal(4000, count);
    }

    [Fact]
    public async Task A_loop_restarts_on_its_scheduler()
    {
        var runs = new List<bool>();
        await SupervisedLoop.Restarts((_, _) => { })
            .On(ServiceThreads.Scheduler)
            .Start(FailOnce, CancellationToken.None)
            .InTime();

        Assert.Equal([true, true], runs);

        Task FailOnce()
        {
            runs.Add(IsOnServiceThread);
            if (runs.Count == 1)
            {
                throw new IOException();
            }

            return Task.CompletedTask;
        }
    }

    [Fact]
    public async Task The_requests_of_a_service_reach_the_broker_in_order_and_on_the_thread_pool()
    {
        var broker = new RecordingDispatcher();
        using var listener = new InProcessListener("TEST", "localhost", 9092, broker, Task.Run, NullLogger.Instance);
        listener.Open();
        await using ITransport transport = new InProcessTransport(listener);
        await using var connection = await transport.ConnectAsync("localhost", 9092, "test", Wait.Timeout, default);
        var numbers = Enumerable.Range(0, 100).ToList();

        await ServiceThreads.Run(() => Task.WhenAll(
            numbers.Select(
                number => connection.TellAsync(
                    ApiKey.Heartbeat, new HeartbeatRequest { GenerationId = number }, default)))).InTime();

        Assert.Equal(numbers.Select(number => (number, true)), broker.Calls);
    }

    private sealed class RecordingDispatcher : IRequestDispatcher
    {
        public ConcurrentQueue<(int Number, bool IsOnPool)> Calls { get; } = new();

        public bool Serves(short apiKey, short apiVersion) => true;

        public bool MayOverlap(short earlierApiKey, short laterApiKey) => true;

        public ValueTask<IResponseMessage?> DispatchAsync(RequestContext context, IRequestMessage request)
        {
            Calls.Enqueue((((HeartbeatRequest)request).GenerationId, Thread.CurrentThread.IsThreadPoolThread));
            return ValueTask.FromResult<IResponseMessage?>(new HeartbeatResponse());
        }

        public IResponseMessage UnsupportedApiVersions() => new ApiVersionsResponse();
    }
}
