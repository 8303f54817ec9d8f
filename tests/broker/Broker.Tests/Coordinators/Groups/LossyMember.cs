using Milena.Broker.Tests.Coordinators.Groups.Consumer;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups;

/// <summary>
/// A member of a consumer, share or streams group that reads one topic, and whose responses may be late or lost.
/// </summary>
/// <remarks>
/// It does no more than the protocol requires: it reports its partitions only when they have changed, until that is
/// acknowledged. After a timeout, some members send all fields, as Java's client does; the others send the same fields
/// again, as librdkafka does.
/// </remarks>
internal sealed class LossyMember(GroupHarness harness, string protocol, string id, Random random)
{
    public const string Group = "group";
    public const string Topic = "in";

    private const int RebalanceTimeoutMs = 3_600_000;

    /// <summary>Limits consecutive lost responses, so that the 45 s session does not time out.</summary>
    private const int MaxLossesInARow = 3;

    private readonly bool _sendsAllAfterTimeout = random.Next(3) == 0;
    private HashSet<int> _target = [];
    private int _epoch;
    private int _losses;
    private bool _mustSendAll;
    private bool _mustReport;
    private DateTimeOffset _nextHeartbeat;
    private DateTimeOffset _revokedAt;
    private (Response Response, DateTimeOffset ArrivesAt, HashSet<int> OwnedThen)? _inFlight;

    public sealed record Response(ErrorCode Error, int Epoch, int IntervalMs, IEnumerable<int>? Assignment);

    public HashSet<int> Owned { get; private set; } = [];

    public bool HasEpoch(int epoch) => _epoch == epoch && Owned.SetEquals(_target);

    /// <summary>Receives a response, applies the assignment and sends a heartbeat, each only if it is due.</summary>
    public void Run(double lossRate)
    {
        if (_inFlight is { } inFlight && inFlight.ArrivesAt <= harness.Now)
        {
            _inFlight = null;
            _mustReport &= !Owned.SetEquals(inFlight.OwnedThen);
            Receive(inFlight.Response);
        }

        if (!Owned.SetEquals(_target) && _revokedAt <= harness.Now)
        {
            Owned = _target;
            _mustReport = true;
        }

        if (_inFlight is null && _nextHeartbeat <= harness.Now)
        {
            Send(lossRate);
        }
    }

    public void Reconnect()
    {
        _inFlight = null;
        _mustSendAll = true;
    }

    public void Leave()
    {
        _epoch = -1;
        Assert.Equal(ErrorCode.None, Heartbeat().Error);
    }

    public Response Heartbeat()
    {
        var sendsAll = _epoch == 0 || (_epoch > 0 && _mustSendAll);
        List<int>? owned = sendsAll || _mustReport ? [.. Owned] : null;
        return protocol switch
        {
            "consumer" => ConsumerHeartbeat(sendsAll, owned),
            "share" => ShareHeartbeat(sendsAll),
            _ => StreamsHeartbeat(owned),
        };
    }

    public override string ToString() =>
        $"{id} at {_epoch} owns [{string.Join(',', Owned)}] of [{string.Join(',', _target)}]";

    private void Send(double lossRate)
    {
        var response = Heartbeat();
        Assert.True(response.Error == ErrorCode.None, $"NoMemberIsFenced: {this} gets {response.Error}");
        if (_losses < MaxLossesInARow && random.NextDouble() < lossRate)
        {
            _losses++;
            _mustSendAll |= _sendsAllAfterTimeout;
            _nextHeartbeat = harness.Now.AddMilliseconds(random.Next(5_000));
            return;
        }

        _losses = 0;
        _inFlight = (response, harness.Now.AddMilliseconds(random.NextDouble() < lossRate ? random.Next(4_000) : 0),
            Owned);
    }

    private void Receive(Response response)
    {
        Assert.True(response.Epoch >= _epoch, $"EpochsOnlyGrow: {this} gets {response.Epoch}");
        _epoch = response.Epoch;
        _mustSendAll = false;
        _nextHeartbeat = harness.Now.AddMilliseconds(random.Next(response.IntervalMs));
        if (response.Assignment is { } assignment && !_target.SetEquals(assignment))
        {
            _target = [.. assignment];
            _revokedAt = harness.Now.AddMilliseconds(Owned.IsSubsetOf(_target) ? 0 : random.Next(3_000));
        }
    }

    private Response ConsumerHeartbeat(bool sendsAll, List<int>? owned)
    {
        var rebalanceTimeoutMs = sendsAll ? RebalanceTimeoutMs : -1;
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = Group,
            MemberId = id,
            MemberEpoch = _epoch,
            RebalanceTimeoutMs = rebalanceTimeoutMs,
            SubscribedTopicNames = sendsAll ? [Topic] : null,
            TopicPartitions = owned switch
            {
                null => null,
                [] => [],
                _ => [new() { TopicId = TestCluster.IdOf(Topic), Partitions = owned }],
            },
        };
        var response = harness.Send(request, 1).GetResponse<ConsumerGroupHeartbeatResponse>();
        var assignment = response.Assignment?.TopicPartitions.SelectMany(topic => topic.Partitions);
        return new Response(response.ErrorCode, response.MemberEpoch, response.HeartbeatIntervalMs, assignment);
    }

    private Response ShareHeartbeat(bool sendsAll)
    {
        var request = new ShareGroupHeartbeatRequest
        {
            GroupId = Group,
            MemberId = id,
            MemberEpoch = _epoch,
            SubscribedTopicNames = sendsAll ? [Topic] : null,
        };
        var response = harness.Send(request, 1).GetResponse<ShareGroupHeartbeatResponse>();
        var assignment = response.Assignment?.TopicPartitions.SelectMany(topic => topic.Partitions);
        return new Response(response.ErrorCode, response.MemberEpoch, response.HeartbeatIntervalMs, assignment);
    }

    private Response StreamsHeartbeat(List<int>? owned)
    {
        var request = new StreamsGroupHeartbeatRequest { GroupId = Group, MemberId = id, MemberEpoch = _epoch };
        if (_epoch == 0)
        {
            request.Topology = new() { Subtopologies = [new() { SubtopologyId = "0", SourceTopics = [Topic] }] };
            request.ProcessId = id;
            request.RebalanceTimeoutMs = RebalanceTimeoutMs;
        }

        if (owned is not null)
        {
            request.ActiveTasks = owned.Count == 0 ? [] : [new() { SubtopologyId = "0", Partitions = owned }];
            request.StandbyTasks = [];
            request.WarmupTasks = [];
        }

        var response = harness.Send(request, 0).GetResponse<StreamsGroupHeartbeatResponse>();
        var assignment = response.ActiveTasks?.SelectMany(tasks => tasks.Partitions);
        return new Response(response.ErrorCode, response.MemberEpoch, response.HeartbeatIntervalMs, assignment);
    }
}
