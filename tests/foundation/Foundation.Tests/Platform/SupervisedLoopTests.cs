using Microsoft.Extensions.Time.Testing;
using Milena.Platform;
using Milena.Support;

namespace Milena.Foundation.Tests.Platform;

public sealed class SupervisedLoopTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly List<Exception> _logged = [];
    private readonly List<Exception> _reported = [];
    private readonly SkippingTime _time = new();
    private int _runs;

    /// <summary>Where the loop runs: on the thread pool, in the caller's context, or on a dedicated thread.</summary>
    public static TheoryData<string> Ways() => ["pool", "caller", "thread"];

    private SupervisedLoop RestartingLoop =>
        SupervisedLoop.Restarts((error, _) => _logged.Add(error)).WithBackoff(Second, 5 * Second, _time);

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task The_restart_backoff_doubles_up_to_its_maximum_and_resets_after_a_long_run(string way)
    {
        await RunAsync(way, RestartingLoop, () =>
        {
            // The first seven runs fail. The sixth lasts long enough to reset the backoff.
            _time.Advance(_runs == 6 ? 11 * Second : TimeSpan.Zero);
            FailIf(_runs <= 7);
        });

        Assert.Equal([1, 2, 4, 5, 5, 1, 2], _time.Pauses.Select(pause => pause.TotalSeconds));
        Assert.Equal((8, 7), (_runs, _logged.Count));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_non_restarting_loop_reports_its_failure_once(string way)
    {
        await RunAsync(way, SupervisedLoop.Ends(_reported.Add), () => FailIf(true));

        Assert.IsType<IOException>(Assert.Single(_reported));
        Assert.Equal(1, _runs);
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task An_unrelated_cancellation_restarts_the_loop_and_a_fatal_error_ends_it(string way)
    {
        var loop = RestartingLoop.Unless(error => error is IOException, _reported.Add);
        await RunAsync(way, loop, () => throw (_runs == 1 ? new OperationCanceledException() : new IOException()));

        Assert.IsType<OperationCanceledException>(Assert.Single(_logged));
        Assert.IsType<IOException>(Assert.Single(_reported));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_loop_that_is_stopped_before_it_starts_runs_once_and_has_not_failed(string way)
    {
        var stopped = new CancellationToken(canceled: true);
        await RunAsync(way, RestartingLoop, stopped.ThrowIfCancellationRequested, stopped);

        Assert.Equal((1, 0), (_runs, _logged.Count));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Stopping_interrupts_the_backoff(string way)
    {
        using var stopping = new CancellationTokenSource();
        var failed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var loop = SupervisedLoop.Restarts((_, _) => failed.SetResult())
            .WithBackoff(TimeSpan.FromDays(1), TimeSpan.FromDays(1));
        var running = RunAsync(way, loop, () => FailIf(true), stopping.Token);
        await failed.Task.InTime();
        await stopping.CancelAsync();
        await running;

        Assert.Equal(1, _runs);
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_loop_restarts_even_if_its_logging_callback_throws(string way)
    {
        await RunAsync(
            way,
            SupervisedLoop.Restarts((_, _) => throw new IOException()).WithBackoff(Second, Second, _time),
            () => FailIf(_runs < 3));

        Assert.Equal(3, _runs);
    }

    [Fact]
    public async Task A_blocking_loop_keeps_its_own_thread_across_failures()
    {
        var threads = new HashSet<(string? Name, int Id)>();
        await RunAsync("thread", RestartingLoop, () =>
        {
            threads.Add((Thread.CurrentThread.Name, Environment.CurrentManagedThreadId));
            FailIf(_runs < 3);
        });

        Assert.Equal("milena.test", Assert.Single(threads).Name);
    }

    private static void FailIf(bool fails)
    {
        if (fails)
        {
            throw new IOException();
        }
    }

    private Task RunAsync(string way, SupervisedLoop loop, Action body, CancellationToken stopping = default)
    {
        var running = way switch
        {
            "pool" => loop.Start(CountAsync, stopping),
            "caller" => loop.RunAsync(CountAsync, stopping),
            _ => loop.StartThread("milena.test", Count, stopping),
        };
        return running.InTime();

        void Count()
        {
            _runs++;
            body();
        }

        async Task CountAsync()
        {
            await Task.Yield();
            Count();
        }
    }

    /// <summary>Records the delay of each timer and fires the timer immediately.</summary>
    private sealed class SkippingTime : FakeTimeProvider
    {
        public List<TimeSpan> Pauses { get; } = [];

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Pauses.Add(dueTime);
            return System.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
