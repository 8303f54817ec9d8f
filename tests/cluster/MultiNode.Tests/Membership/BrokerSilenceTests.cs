using Milena.Host.Membership;
using Milena.Metadata.Quorum;
using Milena.Settings;

namespace Milena.MultiNode.Tests.Membership;

public sealed class BrokerSilenceTests
{
    private const int StepMs = 100;
    private const int Suspect = 2;

    private readonly Dictionary<int, long> _lastFetches = Enumerable.Range(2, 20).ToDictionary(id => id, _ => -1L);
    private BrokerSilences _silences = new(FailureTimeouts.Default);
    private long _nowMs = 1_000_000;
    private int _quorumExtensionMs;

    [Theory]
    [InlineData(1, 0, 1500)]
    [InlineData(1, 2000, 3500)]
    [InlineData(3, 0, 3500)]
    [InlineData(20, 8000, 9500)]
    [InlineData(20, 30_000, 31_500)]
    public void Silence_counts_for_less_while_the_quorum_or_other_brokers_are_slow(
        int silentBrokers, int quorumExtensionMs, int expectedMs)
    {
        _quorumExtensionMs = quorumExtensionMs;
        Observe(StepMs, isFetching: _ => true);
        Assert.Equal(expectedMs, MeasureExpiry(isFetching: id => id >= Suspect + silentBrokers, isLost: true));
    }

    [Fact]
    public void A_stall_of_the_leader_is_no_silence_of_the_brokers()
    {
        Observe(StepMs, isFetching: _ => true);
        Observe(afterMs: 60_000, isFetching: _ => false);
        Assert.All(_lastFetches.Keys, id => Assert.Null(_silences.FindOverdueTime(id, () => true)));
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1500)]
    public void A_broker_that_a_new_leader_has_never_heard_gets_a_session_unless_Akka_has_lost_it(
        bool isLost, int expectedMs)
    {
        Observe(StepMs, isFetching: id => id != Suspect);
        Assert.Equal(expectedMs, MeasureExpiry(isFetching: id => id != Suspect, isLost));
    }

    [Fact]
    public void A_new_leader_waits_for_the_lease_of_a_broker_that_Akka_has_lost()
    {
        var settings = new Dictionary<string, string> { ["broker.session.timeout.ms"] = "6000" };
        _silences = new BrokerSilences(new FailureTimeouts(new StaticSettings(settings)));
        Observe(StepMs, isFetching: id => id != Suspect);
        Assert.Equal(6000, MeasureExpiry(isFetching: id => id != Suspect, isLost: true));
    }

    private long MeasureExpiry(Func<int, bool> isFetching, bool isLost)
    {
        var startMs = _nowMs;
        while (_silences.FindOverdueTime(Suspect, () => isLost) is null && _nowMs < startMs + 60_000)
        {
            Observe(StepMs, isFetching);
        }

        return _nowMs - startMs;
    }

    private void Observe(int afterMs, Func<int, bool> isFetching)
    {
        _nowMs += afterMs;
        foreach (var id in _lastFetches.Keys.Where(isFetching).ToList())
        {
            _lastFetches[id] = _nowMs;
        }

        var replicas = _lastFetches.Select(
            fetch => new ReplicaStatus(new ReplicaKey(fetch.Key, Guid.Empty), false, 0, fetch.Value, fetch.Value));
        var status = new QuorumStatus(
            QuorumRole.Leader, 1, 1, null, true, true, true, VoterSet.Empty, 0, 0, 0, _nowMs, [.. replicas])
        {
            TimeoutExtensionMs = _quorumExtensionMs,
        };
        _silences.Observe(status, _lastFetches.Keys.ToHashSet());
    }
}
