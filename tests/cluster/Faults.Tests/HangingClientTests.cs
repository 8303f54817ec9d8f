using Milena.Faults.Load;
using Milena.Support;

namespace Milena.Faults.Tests;

/// <summary>Tests that a client hanging in its own library isn't blamed on the cluster, but a starved one is.</summary>
public sealed class HangingClientTests
{
    private static readonly TimeSpan ShortTimeout = TimeSpan.FromMilliseconds(200);

    [Fact]
    public void A_consumer_that_read_everything_finishes()
    {
        using var consumer = new Scripted(at: 8);
        consumer.Start();
        Assert.Null(consumer.Finish([7], Wait.Timeout, Wait.Timeout));
        Assert.False(consumer.Hangs);
    }

    [Fact]
    public void A_consumer_that_hangs_after_reading_everything_is_counted_but_not_replaced()
    {
        using var release = new ManualResetEventSlim();
        using var consumer = new Scripted(at: 8, release);
        consumer.Start();
        Assert.Null(consumer.Finish([7], Wait.Timeout, ShortTimeout));
        Assert.True(consumer.Hangs);
        release.Set();
    }

    [Fact]
    public void A_hung_consumer_is_replaced_by_one_that_resumes_at_its_position()
    {
        using var release = new ManualResetEventSlim();
        using var consumer = new Scripted(at: 5, release);
        consumer.Start();
        using var successor = Assert.IsType<Scripted>(consumer.Finish([7], ShortTimeout, ShortTimeout));
        successor.Start();
        Assert.Equal(5, successor.At);
        release.Set();
    }

    [Fact]
    public void A_consumer_that_stops_before_reading_everything_is_reported()
    {
        using var consumer = new Scripted(at: 5);
        consumer.Start();
        var reported = Assert.Throws<TimeoutException>(() => consumer.Finish([7], ShortTimeout, Wait.Timeout));
        Assert.Contains("at 5", reported.Message);
    }

    /// <param name="release">The consumer hangs until this is set. If null, it stops on request.</param>
    private sealed class Scripted(long at, ManualResetEventSlim? release = null) : LoadConsumer("the reader")
    {
        public long At { get; } = at;

        protected override string Progress => $"{At}";

        protected override void Run() => release?.Wait();

        protected override bool HasAll(IReadOnlyList<long> last) => At > last[0];

        protected override LoadConsumer Successor() => new Scripted(At);
    }
}
