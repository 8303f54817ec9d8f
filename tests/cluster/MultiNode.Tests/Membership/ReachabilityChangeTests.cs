using Akka.Actor;
using Akka.Cluster;
using Microsoft.Extensions.Time.Testing;
using Milena.Host.Membership;

namespace Milena.MultiNode.Tests.Membership;

public sealed class ReachabilityChangeTests
{
    private static readonly UniqueAddress First = new(new Address("akka.tcp", "milena", "first", 4053), 1);
    private static readonly UniqueAddress Second = new(new Address("akka.tcp", "milena", "second", 4053), 2);

    private readonly FakeTimeProvider _time = new();
    private readonly ReachabilityChanges _changes;

    public ReachabilityChangeTests() => _changes = new(_time);

    [Theory]
    [InlineData(3, 0)]
    [InlineData(8, 0)]
    [InlineData(10, 1)]
    [InlineData(50, 21)]
    [InlineData(300, 30)]
    public void A_lasting_change_is_published_the_later_the_larger_the_cluster_is(int members, int expectedSeconds) =>
        Assert.Equal(expectedSeconds, FindPublishingSeconds(members, _ => [First])[0]);

    [Fact]
    public void Changes_that_come_and_go_are_not_published_in_a_large_cluster() =>
        Assert.Empty(FindPublishingSeconds(members: 50, second => [second / 10 % 2 == 0 ? First : Second]));

    [Fact]
    public void A_lasting_change_is_published_once_in_each_delay_whatever_the_others_do() =>
        Assert.Equal(
            [21, 43], FindPublishingSeconds(members: 50, second => second % 2 == 0 ? [First] : [First, Second]));

    [Fact]
    public void An_ended_process_is_published_at_once() =>
        Assert.True(_changes.Observe([First], memberCount: 50, hasEnded: member => member == First));

    /// <summary>Observes once a second, for a minute.</summary>
    private List<int> FindPublishingSeconds(int members, Func<int, UniqueAddress[]> findChanged)
    {
        var seconds = new List<int>();
        for (var second = 0; second < 60; second++)
        {
            if (_changes.Observe(findChanged(second), members, hasEnded: _ => false))
            {
                seconds.Add(second);
            }

            _time.Advance(TimeSpan.FromSeconds(1));
        }

        return seconds;
    }
}
