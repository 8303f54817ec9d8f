using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups;

/// <summary>
/// A classic group client that follows the protocol, and at random changes its subscription, leaves or crashes.
/// </summary>
internal sealed class SimulatedClient(
    GroupHarness harness, Random random, GroupModel model, string group, string? instanceId)
{
    /// <summary>Lower draws make the client leave or change its subscription.</summary>
    private const int FirstRoutineDraw = 2;

    private GroupMemberClient _member = CreateMember(harness, random, group, instanceId);
    private Ticket? _pending;
    private List<string>? _memberIdsToAssign;
    private bool _isStable;

    public string Group => group;

    /// <summary>Whether the client has received an assignment, and has not been told to rejoin since.</summary>
    public bool HasAssignment => _isStable;

    /// <summary>Performs one random action, which may be a crash.</summary>
    public void Act()
    {
        if (random.Next(150) == 0)
        {
            Crash();
        }
        else
        {
            ReceiveOrSend(lowestDraw: 0);
        }
    }

    /// <summary>Performs one action other than crashing, leaving or changing the subscription.</summary>
    public void ActNormally() => ReceiveOrSend(lowestDraw: FirstRoutineDraw);

    private void ReceiveOrSend(int lowestDraw)
    {
        if (_pending is { HasResponse: true } responded)
        {
            _pending = null;
            HandleResponse(responded);
        }
        else if (_pending is null)
        {
            SendNextRequest(lowestDraw);
        }
    }

    /// <summary>Simulates a crash and restart: the client loses its state without leaving the group.</summary>
    public void Crash()
    {
        _member = CreateMember(harness, random, group, instanceId);
        _pending = null;
        _memberIdsToAssign = null;
        _isStable = false;
    }

    private static GroupMemberClient CreateMember(
        GroupHarness harness, Random random, string group, string? instanceId) => new(harness, group, instanceId)
        {
            SessionTimeoutMs = random.Next(6_000, 20_000),
            RebalanceTimeoutMs = random.Next(1_000, 30_000),
            Topics = PickTopics(random),
            Version = instanceId is null && random.Next(5) == 0 ? (short)3 : GroupMemberClient.JoinVersion,
        };

    private static string[] PickTopics(Random random) => random.Next(4) == 0 ? ["orders", "payments"] : ["orders"];

    private void SendNextRequest(int lowestDraw)
    {
        if (_member.Generation < 0)
        {
            _pending = _member.Join();
            return;
        }

        if (!_isStable)
        {
            _pending = _member.Sync(
                [
                    .. (_memberIdsToAssign ?? [])
                        .Select(id => (id, GroupModel.FormatAssignment(id, _member.Generation))),
                ]);
            return;
        }

        switch (random.Next(lowestDraw, 100))
        {
            case 0:
                Reset(_member.Leave());
                break;
            case 1:
                _member.Topics = ["orders", $"topic-{random.Next(3)}"];
                Rejoin();
                break;
            case < 40:
                var partition = random.Next(5);
                var offset = (long)random.Next(1_000_000);
                var error = _member.Commit("orders", partition, offset);
                if (error == ErrorCode.None)
                {
                    model.RecordCommit(group, partition, offset);
                }

                HandleError(error);
                break;
            default:
                HandleError(_member.Heartbeat());
                break;
        }
    }

    private void HandleResponse(Ticket responded)
    {
        if (responded.Response is JoinGroupResponse joined)
        {
            if (joined.ErrorCode == ErrorCode.None)
            {
                _member.ApplyJoinResponse(responded);
                _memberIdsToAssign = joined.SkipAssignment || joined.Leader != joined.MemberId
                    ? null
                    : [.. joined.Members.Select(member => member.MemberId)];
                _isStable = false;
            }
            else if (joined.ErrorCode == ErrorCode.MemberIdRequired)
            {
                _member.MemberId = joined.MemberId;
            }
            else
            {
                HandleError(joined.ErrorCode);
            }
        }
        else if (responded.Response is SyncGroupResponse synced)
        {
            _isStable = synced.ErrorCode == ErrorCode.None;
            HandleError(synced.ErrorCode);
        }
    }

    private void HandleError(ErrorCode error)
    {
        switch (error)
        {
            case ErrorCode.None:
                break;
            case ErrorCode.RebalanceInProgress:
            case ErrorCode.NotCoordinator:
                Rejoin();
                break;
            case ErrorCode.UnknownMemberId:
            case ErrorCode.IllegalGeneration:
            case ErrorCode.GroupIdNotFound:
            case ErrorCode.GroupMaxSizeReached:
            case ErrorCode.FencedInstanceId:
                Reset(error);
                break;
            default:
                Assert.Fail($"A well-behaved client gets {error}.");
                break;
        }
    }

    /// <summary>
    /// Joins the next generation with the current member id.
    /// </summary>
    private void Rejoin()
    {
        _member.Generation = -1;
        _isStable = false;
        _memberIdsToAssign = null;
        _pending = _member.Join();
    }

    private void Reset(ErrorCode error)
    {
        _member.Generation = -1;
        _isStable = false;
        _memberIdsToAssign = null;
        if (error != ErrorCode.IllegalGeneration)
        {
            _member.MemberId = "";
        }
    }
}
