namespace Milena.Streams.Integration.Tests;

/// <summary>The pauses before another attempt pass sooner.</summary>
internal sealed class Haste : TimeProvider
{
    private const int Factor = 10;

    public override long GetTimestamp() => System.GetTimestamp() * Factor;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        System.CreateTimer(callback, state, Sooner(dueTime), Sooner(period));

    private static TimeSpan Sooner(TimeSpan time) => time > TimeSpan.Zero ? time / Factor : time;
}
