using System.Threading.Channels;
using Microsoft.Extensions.Time.Testing;
using Milena.Settings;
using Milena.Support;

namespace Milena.MultiNode.Tests;

/// <summary>
/// A fake clock that signals when the code under test starts a delay (a pause), so that a test advances the time only
/// after the timer exists.
/// </summary>
internal sealed class PausingClock : FakeTimeProvider
{
    private readonly Channel<TimeSpan> _pauses = Channel.CreateUnbounded<TimeSpan>();

    /// <summary>
    /// Long timeouts for a controller client, whose requests time out by the real clock and not this one.
    /// </summary>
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
