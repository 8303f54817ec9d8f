using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace Milena.Client.Tests.Plans;

/// <summary>Runs Akka's timers on a plan's clock. Akka creates it from the configuration.</summary>
internal sealed class VirtualScheduler(Config config, ILoggingAdapter log) : SchedulerBase(config, log)
{
    private TimeProvider _clock = TimeProvider.System;

    public override TimeSpan MonotonicClock => _clock.GetElapsedTime(0);

    public override TimeSpan HighResMonotonicClock => MonotonicClock;

    protected override DateTimeOffset TimeNow => _clock.GetUtcNow();

    public static ActorSystem CreateActorSystem(VirtualClock clock)
    {
        using var hold = clock.Hold();
        var system = ActorSystem.Create("plan", $"""
            akka.loglevel = OFF
            akka.scheduler.implementation = "{typeof(VirtualScheduler).AssemblyQualifiedName}"
            """);
        ((VirtualScheduler)system.Scheduler)._clock = clock;
        return system;
    }

    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable? cancelable) =>
        InternalScheduleOnce(delay, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender,
        ICancelable? cancelable) =>
        InternalScheduleRepeatedly(initialDelay, interval, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable? cancelable) =>
        InternalScheduleOnce(delay, action.Run, cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable? cancelable) =>
        InternalScheduleRepeatedly(delay, Timeout.InfiniteTimeSpan, action, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable? cancelable) =>
        InternalScheduleRepeatedly(initialDelay, interval, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable? cancelable)
    {
        var timer = _clock.CreateTimer(_ => action(), state: null, initialDelay, interval);
        cancelable?.Token.Register(timer.Dispose);
    }
}
