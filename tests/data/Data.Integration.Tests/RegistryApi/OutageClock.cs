namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>
/// A clock for tests that kill the registry's broker. Timers created while <see cref="IsOutage"/> is set fire almost
/// immediately. Other timers never fire.
/// </summary>
internal sealed class OutageClock : TimeProvider
{
    private static readonly TimeSpan OutageDueTime = TimeSpan.FromMilliseconds(10);

    private volatile bool _isOutage;

    public bool IsOutage
    {
        get => _isOutage;
        set => _isOutage = value;
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        base.CreateTimer(callback, state, _isOutage ? OutageDueTime : Timeout.InfiniteTimeSpan, period);
}
