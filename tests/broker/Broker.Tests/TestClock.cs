using Microsoft.Extensions.Time.Testing;
using Milena.Support;

namespace Milena.Broker.Tests;

/// <summary>Helpers for using a fake clock in Unix milliseconds, the unit of record timestamps.</summary>
internal static class TestClock
{
    /// <summary>The default timestamp of <see cref="Support.Batches"/>.</summary>
    public const long StartMs = Batches.DefaultTimestampMs;

    public static FakeTimeProvider Create(long nowMs = StartMs) => new(DateTimeOffset.FromUnixTimeMilliseconds(nowMs));

    extension(FakeTimeProvider time)
    {
        public long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

        public void AdvanceMs(long milliseconds) => time.Advance(TimeSpan.FromMilliseconds(milliseconds));
    }
}
