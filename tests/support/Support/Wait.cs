using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Milena.Support;

/// <summary>The one timeout of all tests, the ways to wait for an event, and the one way to poll.</summary>
/// <remarks>
/// A test waits for events, with <c>InTime</c> and <c>WhenAsync</c>. <c>Until</c> polls what cannot announce a change.
/// </remarks>
public static class Wait
{
    /// <summary>
    /// How long any wait may take. It only ends a test that has failed, so it is generous enough for an overloaded
    /// machine.
    /// </summary>
    public static TimeSpan Timeout { get; } = ReadTimeout();

    /// <summary>A token that is cancelled after <see cref="Timeout"/>.</summary>
    public static CancellationToken Token() => new CancellationTokenSource(Timeout).Token;

    /// <exception cref="TimeoutException">The task did not end within <see cref="Timeout"/>.</exception>
    public static async Task InTime(this Task task, [CallerArgumentExpression(nameof(task))] string? what = null)
    {
        await task.WaitAsync(Timeout)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (!task.IsCompleted)
        {
            throw CreateTimeoutError(what);
        }

        await task;
    }

    /// <inheritdoc cref="InTime(Task, string?)"/>
    public static async Task<T> InTime<T>(
        this Task<T> task, [CallerArgumentExpression(nameof(task))] string? what = null)
    {
        await ((Task)task).InTime(what);
        return await task;
    }

    /// <summary>Reads a value now and after each change, until it is the expected one.</summary>
    /// <param name="nextChange">
    /// Gives a task that completes when the value may have changed. It is called before each read.
    /// </param>
    /// <param name="describe">Says what a value lacks, for the timeout's message.</param>
    /// <exception cref="TimeoutException">
    /// No value within <see cref="Timeout"/> was the expected one. The message has the last.
    /// </exception>
    public static async Task<T> WhenAsync<T>(
        Func<Task> nextChange, Func<Task<T>> read, Func<T, bool> isExpected, Func<T, string>? describe = null,
        [CallerArgumentExpression(nameof(isExpected))] string? expected = null)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        while (true)
        {
            var change = nextChange();
            var value = await read();
            if (isExpected(value))
            {
                return value;
            }

            await change.WaitAsync(timeout.Token)
                .ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (timeout.IsCancellationRequested)
            {
                throw CreateTimeoutError($"{expected}\n{(describe is null ? value : describe(value))}");
            }

            await change;
        }
    }

    /// <summary>Checks a condition now and after each change, until it holds.</summary>
    /// <param name="nextChange">
    /// Gives a task that completes when the condition may have changed. It is called before each check.
    /// </param>
    /// <param name="describe">Says what is there instead, for the timeout's message.</param>
    public static Task WhenAsync(
        Func<Task> nextChange, Func<Task<bool>> condition, Func<string>? describe = null,
        [CallerArgumentExpression(nameof(condition))] string? expected = null) =>
        WhenAsync(nextChange, condition, holds => holds, _ => describe?.Invoke() ?? "", expected);

    /// <inheritdoc cref="WhenAsync(Func{Task}, Func{Task{bool}}, Func{string}?, string?)"/>
    public static Task WhenAsync(
        Func<Task> nextChange, Func<bool> condition, Func<string>? describe = null,
        [CallerArgumentExpression(nameof(condition))] string? expected = null) =>
        WhenAsync(nextChange, () => Task.FromResult(condition()), describe, expected);

    /// <summary>Reads a value again and again, until it is the expected one.</summary>
    /// <param name="describe">Says what a value lacks, for the timeout's message.</param>
    /// <exception cref="TimeoutException">
    /// No value within <see cref="Timeout"/> was the expected one. The message has the last.
    /// </exception>
    public static async Task<T> UntilAsync<T>(
        Func<Task<T>> read, Func<T, bool> isExpected, Func<T, string>? describe = null,
        [CallerArgumentExpression(nameof(isExpected))] string? expected = null)
    {
        var began = Stopwatch.StartNew();
        while (true)
        {
            var value = await read();
            if (isExpected(value))
            {
                return value;
            }

            if (began.Elapsed > Timeout)
            {
                throw CreateTimeoutError($"{expected}\n{(describe is null ? value : describe(value))}");
            }

            await Task.Delay(GetPollInterval(began.Elapsed));
        }
    }

    /// <param name="describe">Says what is there instead, for the timeout's message.</param>
    public static Task UntilAsync(
        Func<Task<bool>> condition,
        Func<string>? describe = null,
        [CallerArgumentExpression(nameof(condition))] string? expected = null) =>
        UntilAsync(condition, holds => holds, _ => describe?.Invoke() ?? "", expected);

    /// <inheritdoc cref="UntilAsync(Func{Task{bool}}, Func{string}?, string?)"/>
    public static Task UntilAsync(
        Func<bool> condition,
        Func<string>? describe = null,
        [CallerArgumentExpression(nameof(condition))] string? expected = null) =>
        UntilAsync(() => Task.FromResult(condition()), describe, expected);

    /// <inheritdoc cref="UntilAsync(Func{Task{bool}}, Func{string}?, string?)"/>
    public static void Until(
        Func<bool> condition,
        Func<string>? describe = null,
        [CallerArgumentExpression(nameof(condition))] string? expected = null) =>
        Until(condition, Timeout, () => $"{expected}\n{describe?.Invoke()}");

    /// <summary>For a fault campaign, whose limits are part of what it checks.</summary>
    /// <exception cref="TimeoutException">The condition did not hold within <paramref name="limit"/>.</exception>
    public static void Until(Func<bool> condition, TimeSpan limit, Func<string> expected)
    {
        if (!TryUntil(condition, limit))
        {
            throw new TimeoutException($"Not within {limit}: {expected()}");
        }
    }

    /// <summary>For a fault campaign, which goes on after a limit is missed.</summary>
    /// <returns>False if the condition did not hold within <paramref name="limit"/>.</returns>
    public static bool TryUntil(Func<bool> condition, TimeSpan limit)
    {
        var began = Stopwatch.StartNew();
        while (!condition())
        {
            if (began.Elapsed > limit)
            {
                return false;
            }

            Thread.Sleep(GetPollInterval(began.Elapsed));
        }

        return true;
    }

    private static TimeSpan ReadTimeout()
    {
        if (int.TryParse(Environment.GetEnvironmentVariable("WAIT_SECONDS"), out var seconds))
        {
            return TimeSpan.FromSeconds(seconds);
        }

        return TimeSpan.FromMinutes(TestProfile.IsNightly ? 10 : 3);
    }

    /// <summary>A long wait asks less often, and leaves the CPU to what it waits for.</summary>
    private static TimeSpan GetPollInterval(TimeSpan waited) =>
        TimeSpan.FromMilliseconds(Math.Clamp(waited.TotalMilliseconds / 20, 20, 100));

    private static TimeoutException CreateTimeoutError(string? what) => new($"Not within {Timeout}: {what}");
}
