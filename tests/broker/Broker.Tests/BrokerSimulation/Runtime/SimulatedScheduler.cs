using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Akka's scheduler, on the clock of the process that creates the actor system.</summary>
internal sealed class SimulatedScheduler(Config config, ILoggingAdapter log) : SchedulerBase(config, log)
{
    private static readonly TimeSpan MaxLateness = TimeSpan.FromMilliseconds(100);

    private readonly SimulatedProcess _process = SimulationLoop.Running!.CurrentProcess;

    public override TimeSpan MonotonicClock => _process.Loop.Now;

    public override TimeSpan HighResMonotonicClock => _process.Loop.Now;

    protected override DateTimeOffset TimeNow => _process.Clock.GetUtcNow();

    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable? cancelable) =>
        ScheduleAction(delay, interval: null, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay,
        TimeSpan interval,
        ICanTell receiver,
        object message,
        IActorRef sender,
        ICancelable? cancelable) =>
        ScheduleAction(initialDelay, interval, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable? cancelable) =>
        ScheduleAction(delay, interval: null, action, cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable? cancelable) =>
        ScheduleAction(delay, interval: null, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable? cancelable) =>
        ScheduleAction(initialDelay, interval, action, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable? cancelable) =>
        ScheduleAction(initialDelay, interval, action.Run, cancelable);

    private void ScheduleAction(TimeSpan delay, TimeSpan? interval, Action action, ICancelable? cancelable) =>
        _process.Post(delay + _process.Random.NextDuration(MaxLateness), () =>
        {
            if (cancelable is { IsCancellationRequested: true })
            {
                return;
            }

            action();
            if (interval is { } next)
            {
                ScheduleAction(next, interval, action, cancelable);
            }
        });
}
