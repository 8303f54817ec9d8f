using Milena.Platform;

namespace Milena.Foundation.Tests.Platform;

public sealed class BackoffTests
{
    [Theory]
    [InlineData(0, 100)]
    [InlineData(1, 100)]
    [InlineData(4, 800)]
    [InlineData(5, 1000)]
    [InlineData(long.MaxValue, 1000)]
    public void The_delay_doubles_up_to_the_maximum(long failures, int delayMs)
    {
        var backoff = new Backoff(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(1));

        Assert.Equal(TimeSpan.FromMilliseconds(delayMs), backoff.GetDelay(failures));
        Assert.InRange((backoff with { Jitter = 0.2 }).GetDelay(failures).TotalMilliseconds / delayMs, 0.79, 1.21);
    }
}
