using Microsoft.Extensions.Time.Testing;
using Milena.Broker.Fetching;
using Milena.Protocol;

namespace Milena.Broker.Tests.Replication;

/// <summary>Which fetch session a leader evicts when its session cache is full.</summary>
public sealed class FetchSessionEvictionTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly FetchSessions _sessions;

    public FetchSessionEvictionTests() =>
        _sessions = new(slots: 2, TimeSpan.FromHours(1), TimeSpan.Zero, _clock, new Random(1));

    [Fact]
    public void A_follower_evicts_the_least_recently_used_consumer_session()
    {
        var first = BeginSession();
        var second = BeginSession();
        Assert.True(TryFetchInSession(first));
        Assert.NotEqual(0, BeginSession(follower: 2));
        Assert.Equal((true, false), (TryFetchInSession(first), TryFetchInSession(second)));
        Assert.NotEqual(0, BeginSession(follower: 3));
        Assert.False(TryFetchInSession(first));
    }

    [Fact]
    public void An_active_follower_session_is_never_evicted()
    {
        var first = BeginSession(follower: 2);
        var second = BeginSession(follower: 3);
        Assert.Equal((0, 0), (BeginSession(), BeginSession(follower: 4)));
        Assert.Equal((true, true), (TryFetchInSession(first), TryFetchInSession(second)));
    }

    [Fact]
    public void A_consumer_evicts_only_sessions_idle_for_over_two_minutes()
    {
        var first = BeginSession();
        var second = BeginSession(follower: 2);
        _clock.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal(0, BeginSession());
        Assert.True(TryFetchInSession(second));
        _clock.Advance(TimeSpan.FromMilliseconds(1));
        Assert.NotEqual(0, BeginSession());
        Assert.Equal((false, true), (TryFetchInSession(first), TryFetchInSession(second)));
    }

    private readonly Dictionary<int, int> _epochs = [];

    /// <returns>The session's id; 0 for none.</returns>
    private int BeginSession(int? follower = null)
    {
        var id = _sessions.Plan(CreateRequest(0, 0), usesTopicIds: true, follower).SessionId;
        _epochs[id] = 0;
        return id;
    }

    /// <summary>Sends the session's next incremental fetch. Returns false if the session was evicted.</summary>
    private bool TryFetchInSession(int session) =>
        _sessions.Plan(CreateRequest(session, ++_epochs[session]), usesTopicIds: true).Error == Model.ErrorCode.None;

    private static FetchRequest CreateRequest(int session, int epoch) => new()
    {
        SessionId = session,
        SessionEpoch = epoch,
        Topics = epoch > 0
            ? []
            : [new() { TopicId = new Guid(1, 0, 0, new byte[8]), Partitions = [new() { Partition = 0 }] }],
    };
}
