using System.Threading.Channels;
using Microsoft.Extensions.Time.Testing;
using Milena.Settings;
using Milena.Support;

namespace Milena.MultiNode.Tests;

/// <summary>
/// A fake clock that tells when a loop has begun a pause, so that a test advances it only after the timer is set.
/// </summary>
internal sealed class PausingClock : FakeTimeProvider
{
    private readonly Channel<TimeSpan> _pauses = Channel.CreateUnbounded<TimeSpan>();

    /// <summary>For a controller client beside this clock: its requests time out by the real one.</summary>
    public static FailureTimeouts LongRequests { get; } =
        new(new StaticSettings([new("controller.quorum.request.timeout.ms", $"{Wait.Timeout.TotalMilliseconds}")]));

    /// <summary>Completes with the length of the oldest pause that no earlier call has returned.</summary>
    public Task<TimeSpan> NextPauseAsync() => _pauses.Reader.ReadAsync().AsTask().InTime("a pause begins");

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = base.CreateTimer(callback, state, dueTime, period);
        if (dueTime != Timeout.InfiniteTimeSpan)
        {
            _pauses.Writer.TryWrite(dueTime);
        }

        return timer;
    }
}
