namespace Milena.Platform;

/// <summary>Exponential backoff: a delay that doubles with each failure, up to a maximum.</summary>
internal sealed record Backoff(TimeSpan First, TimeSpan Max)
{
    /// <summary>Enough for one tick to exceed any maximum.</summary>
    private const int MaxDoublings = 63;

    /// <summary>The share by which a delay varies at random in both directions, such as 0.2.</summary>
    public double Jitter { get; init; }

    /// <summary>The clock of <see cref="WaitAsync"/>.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <param name="failures">The number of consecutive failures so far. Less than 1 counts as 1.</param>
    public TimeSpan GetDelay(long failures)
    {
        var doublings = (int)Math.Clamp(failures - 1, 0, MaxDoublings);
        var ticks = Math.ScaleB(First.Ticks, doublings);
        var delay = ticks < Max.Ticks ? TimeSpan.FromTicks((long)ticks) : Max;
        return Jitter == 0 ? delay : delay * (1 - Jitter + (2 * Jitter * Random.Shared.NextDouble()));
    }

    /// <inheritdoc cref="GetDelay"/>
    public Task WaitAsync(long failures, CancellationToken cancellation) =>
        Task.Delay(GetDelay(failures), Time, cancellation);
}
