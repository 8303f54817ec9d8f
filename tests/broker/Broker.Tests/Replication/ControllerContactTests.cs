using Microsoft.Extensions.Time.Testing;
using Milena.Metadata.Image;
using Milena.Replication;
using Milena.Settings;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests how a broker tracks its contact with the metadata quorum. Each observation takes 100 ms.</summary>
public sealed class ControllerContactTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly MetadataStore _metadata = new();
    private readonly ControllerContact _contact;

    public ControllerContactTests() => _contact = new ControllerContact(_metadata, _clock, FailureTimeouts.Default);

    [Fact]
    public void Contact_is_assumed_before_the_first_observation()
    {
        _clock.Advance(TimeSpan.FromHours(1));
        Assert.Equal((false, true), (_contact.IsLost, _contact.IsRecent));
    }

    [Fact]
    public void Contact_is_lost_after_a_second_of_silence_and_restored_immediately_for_the_only_voter()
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
        _contact.Observe(hasLeaderContact: true, committedEnd: 5);
        ObserveContact(true, times: 5);
        _contact.Observe(hasLeaderContact: true, committedEnd: 6);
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
        contact.Observe(hasLeaderContact: true, ageMs: 0, committedEnd: 0);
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
    public void Only_without_a_lease_can_a_pause_hide_that_the_broker_was_fenced()
    {
        ControllerContact[] contacts = [_contact, CreateContactWithSessionOfNineSeconds()];
        Array.ForEach(contacts, contact => contact.Observe(hasLeaderContact: true, ageMs: 0));

        _clock.Advance(TimeSpan.FromSeconds(2));

        Assert.Equal([true, false], contacts.Select(contact => contact.MayBeFencedUnnoticed));
    }

    [Fact]
    public void With_the_built_in_timeouts_a_slow_controller_stops_no_writes()
    {
        _contact.Observe(hasLeaderContact: true, ageMs: 5000);
        Assert.False(_contact.IsLost);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Lost_contact_returns_once_the_missed_metadata_is_applied(bool hasLease)
    {
        var contact = hasLease ? CreateContactWithSessionOfNineSeconds() : _contact;
        contact.Observe(hasLeaderContact: true, ageMs: 0, committedEnd: 0);
        contact.Observe(hasLeaderContact: false);
        _clock.Advance(TimeSpan.FromSeconds(10));

        var snapshotOffer = ContactObservations.CreateStatus(true, ageMs: 0) with { CaughtUpMs = -10_000 };
        contact.ObserveQuorum(() => snapshotOffer);
        Assert.True(contact.IsLost);

        ApplyMetadata(endOffset: 4);
        contact.Observe(hasLeaderContact: true, ageMs: 0, committedEnd: 5);
        Assert.True(contact.IsLost);

        ApplyMetadata(endOffset: 5);
        contact.Observe(hasLeaderContact: true, ageMs: 0, committedEnd: 9);
        Assert.False(contact.IsLost);
    }

    [Fact]
    public void After_a_quick_election_a_slow_metadata_disk_stops_no_writes()
    {
        _contact.Observe(hasLeaderContact: true, ageMs: 400, committedEnd: 0);
        ObserveContact(false, times: 6);

        ObserveResponsesWithoutMetadata(times: 30);

        Assert.False(_contact.IsLost);
    }

    [Fact]
    public void A_response_from_before_a_pause_does_not_end_the_catch_up()
    {
        _contact.Observe(hasLeaderContact: true, ageMs: 0, committedEnd: 0);
        _clock.Advance(TimeSpan.FromSeconds(10));
        _contact.Observe(hasLeaderContact: true, ageMs: 10_000, committedEnd: 0);

        ObserveResponsesWithoutMetadata(times: 12);

        Assert.True(_contact.IsLost);
    }

    [Fact]
    public void A_second_gap_during_the_catch_up_requires_the_metadata_of_that_gap_too()
    {
        var contact = CreateContactWithSessionOfNineSeconds();
        contact.Observe(hasLeaderContact: true, ageMs: 0, committedEnd: 0);
        _clock.Advance(TimeSpan.FromSeconds(10));
        contact.Observe(hasLeaderContact: true, ageMs: 0, committedEnd: 5);
        _clock.Advance(TimeSpan.FromSeconds(10));
        ApplyMetadata(endOffset: 5);

        contact.Observe(hasLeaderContact: true, ageMs: 0, committedEnd: 9);

        Assert.True(contact.IsLost);
    }

    [Fact]
    public void A_pause_after_the_status_was_read_does_not_extend_the_lease()
    {
        var contact = CreateContactWithSessionOfNineSeconds();

        contact.ObserveQuorum(() =>
        {
            var status = ContactObservations.CreateStatus(hasLeaderContact: true, ageMs: 0, committedEnd: 0);
            _clock.Advance(TimeSpan.FromSeconds(10));
            return status;
        });

        Assert.True(contact.IsLost);
    }

    [Fact]
    public void The_session_timeout_determines_when_missing_contact_is_lost()
    {
        var contact = CreateContactWithSessionOfNineSeconds();
        contact.Observe(hasLeaderContact: false);
        _clock.Advance(TimeSpan.FromSeconds(6));
        Assert.False(contact.IsLost);
        _clock.Advance(TimeSpan.FromSeconds(1));
        Assert.True(contact.IsLost);
    }

    private void ObserveResponsesWithoutMetadata(int times)
    {
        for (var i = 0; i < times; i++)
        {
            _contact.Observe(hasLeaderContact: true, ageMs: 0);
            _clock.Advance(TimeSpan.FromMilliseconds(100));
        }
    }

    private void ApplyMetadata(long endOffset) => _metadata.Apply([], endOffset - 1, epoch: 1, isSnapshot: false);

    private ControllerContact CreateContactWithSessionOfNineSeconds()
    {
        var settings = new Dictionary<string, string> { ["broker.session.timeout.ms"] = "9000" };
        return new ControllerContact(_metadata, _clock, new FailureTimeouts(new StaticSettings(settings)));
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
