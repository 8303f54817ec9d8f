using Microsoft.Extensions.Time.Testing;
using Milena.Replication;
using Milena.Settings;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests how a broker tracks its contact with the metadata quorum. Each observation takes 100 ms.</summary>
public sealed class ControllerContactTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly ControllerContact _contact;

    public ControllerContactTests() => _contact = new ControllerContact(_clock);

    [Fact]
    public void Contact_is_assumed_before_the_first_observation()
    {
        _clock.Advance(TimeSpan.FromHours(1));
        Assert.Equal((false, true), (_contact.IsLost, _contact.IsRecent));
    }

    [Fact]
    public void Contact_is_lost_after_a_second_of_silence_and_restored_immediately()
    {
        ObserveContact(true, times: 12);
        Assert.Equal((false, true), (_contact.IsLost, _contact.IsRecent));
        ObserveContact(false, times: 9);
        Assert.False(_contact.IsLost);
        ObserveContact(false, times: 3);
        Assert.True(_contact.IsLost);
        ObserveContact(true, times: 1);
        Assert.False(_contact.IsLost);
    }

    [Fact]
    public void Metadata_is_current_for_only_one_second_after_it_matched_the_committed_offset()
    {
        ObserveContact(true, times: 12);
        Assert.False(_contact.IsCurrent(appliedEnd: 5));
        _contact.ObserveCommitted(endOffset: 5, _clock.GetTimestamp());
        ObserveContact(true, times: 5);
        _contact.ObserveCommitted(endOffset: 6, _clock.GetTimestamp());
        Assert.Equal([false, true, true], CurrentFrom4To6());
        ObserveContact(true, times: 6);
        Assert.Equal([false, false, true], CurrentFrom4To6());
        ObserveContact(true, times: 5);
        Assert.Equal([false, false, false], CurrentFrom4To6());

        List<bool> CurrentFrom4To6() => [_contact.IsCurrent(4), _contact.IsCurrent(5), _contact.IsCurrent(6)];
    }

    [Fact]
    public void Contact_is_not_recent_for_a_second_after_an_interruption()
    {
        ObserveContact(true, times: 2);
        Assert.True(_contact.IsRecent);
        ObserveContact(false, times: 1);
        Assert.False(_contact.IsRecent);
        ObserveContact(true, times: 10);
        Assert.False(_contact.IsRecent);
        ObserveContact(true, times: 2);
        Assert.True(_contact.IsRecent);
    }

    [Fact]
    public void Contact_is_not_recent_for_a_second_after_a_process_stall()
    {
        ObserveContact(true, times: 12);
        _clock.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal((false, false), (_contact.IsLost, _contact.IsRecent));
        ObserveContact(true, times: 10);
        Assert.False(_contact.IsRecent);
        ObserveContact(true, times: 2);
        Assert.True(_contact.IsRecent);
    }

    [Theory]
    [InlineData(5200, false)]
    [InlineData(8600, true)]
    public void With_a_raised_session_a_response_counts_only_if_the_broker_cannot_be_fenced_yet(int ageMs, bool isLost)
    {
        var contact = CreateContactWithSessionOfNineSeconds();

        contact.Observe(hasLeaderContact: true, ageMs);

        Assert.Equal(isLost, contact.IsLost);
        contact.Observe(hasLeaderContact: true, ageMs: 0);
        Assert.False(contact.IsLost);
    }

    [Theory]
    [InlineData(3000L, 5, false)]
    [InlineData(3000L, 6, true)]
    [InlineData(null, 60, false)]
    public void With_a_raised_session_a_pause_of_the_process_can_end_the_lease(long? ageMs, int seconds, bool isLost)
    {
        var contact = CreateContactWithSessionOfNineSeconds();
        contact.Observe(hasLeaderContact: true, ageMs);

        _clock.Advance(TimeSpan.FromSeconds(seconds));

        Assert.Equal(isLost, contact.IsLost);
    }

    [Fact]
    public void With_the_built_in_timeouts_a_slow_controller_stops_no_writes()
    {
        _contact.Observe(hasLeaderContact: true, ageMs: 5000);
        Assert.False(_contact.IsLost);
    }

    private ControllerContact CreateContactWithSessionOfNineSeconds()
    {
        var settings = new Dictionary<string, string> { ["broker.session.timeout.ms"] = "9000" };
        return new ControllerContact(_clock, new FailureTimeouts(new StaticSettings(settings)));
    }

    private void ObserveContact(bool hasLeaderContact, int times)
    {
        for (var i = 0; i < times; i++)
        {
            _contact.Observe(hasLeaderContact);
            _clock.Advance(TimeSpan.FromMilliseconds(100));
        }
    }
}
