using Milena.Faults.Load;
using Milena.Support;

namespace Milena.Faults.Tests;

/// <summary>Tests that a client hanging in its own library isn't blamed on the cluster, but a starved one is.</summary>
public sealed class HangingClientTests
{
    private static readonly TimeSpan Soon = TimeSpan.FromMilliseconds(200);

    [Fact]
    public void One_that_has_all_ends()
    {
        using var consumer = new Scripted(at: 8);
        consumer.Start();
        Assert.Null(consumer.Finish([7], Wait.Timeout, Wait.Timeout));
        Assert.False(consumer.Hangs);
    }

    [Fact]
    public void One_that_hangs_when_it_has_all_needs_no_other_and_is_counted()
    {
        using var release = new ManualResetEventSlim();
        using var consumer = new Scripted(at: 8, release);
        consumer.Start();
        Assert.Null(consumer.Finish([7], Wait.Timeout, Soon));
        Assert.True(consumer.Hangs);
        release.Set();
    }

    [Fact]
    public void One_that_hangs_is_followed_by_another_that_goes_on_from_where_it_was()
    {
        using var release = new ManualResetEventSlim();
        using var consumer = new Scripted(at: 5, release);
        consumer.Start();
        using var successor = Assert.IsType<Scripted>(consumer.Finish([7], Soon, Soon));
        successor.Start();
        Assert.Equal(5, successor.At);
        release.Set();
    }

    [Fact]
    public void One_that_ends_and_does_not_have_all_is_reported_as_such()
    {
        using var consumer = new Scripted(at: 5);
        consumer.Start();
        var reported = Assert.Throws<TimeoutException>(() => consumer.Finish([7], Soon, Wait.Timeout));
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
