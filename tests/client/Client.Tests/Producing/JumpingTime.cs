namespace Milena.Client.Tests.Producing;

/// <summary>The system's clock, which a test puts forward.</summary>
internal sealed class JumpingTime : TimeProvider
{
    private long _ahead;

    public void Jump(TimeSpan ahead) => Interlocked.Add(ref _ahead, (long)(ahead.TotalSeconds * TimestampFrequency));

    public override long GetTimestamp() => base.GetTimestamp() + Interlocked.Read(ref _ahead);
}
