namespace Milena.Replication.Tests;

/// <summary>The system's clock, ahead by <see cref="Shift"/>.</summary>
internal sealed class ShiftedTime : TimeProvider
{
    public TimeSpan Shift { get; set; }

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Shift;
}
