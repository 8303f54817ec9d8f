using Milena.Coordinators.Groups;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups.Consumer;

/// <summary>
/// Simulates a KIP-848 client. It revokes partitions before it takes new ones, and reports each change in a heartbeat.
/// </summary>
internal sealed class SimulatedConsumer(GroupHarness harness, string group, string id, string? instanceId = null)
{
    private HashSet<(Guid Topic, int Partition)> _target = [];
    private bool _mustReportOwned;
    private bool _lostResponse;
    private bool _hasSubscriptionChanged;

    /// <summary>The highest epoch that the member had under its id: it must not get a lower one.</summary>
    private int _highestEpoch;

    public string Id { get; private set; } = id;

    public bool IsStatic => instanceId is not null;

    public int Epoch { get; private set; }

    public bool IsMember { get; private set; }

    /// <summary>Partitions that the consumer reads.</summary>
    public HashSet<(Guid Topic, int Partition)> Owned { get; private set; } = [];

    public string[] Topics { get; set; } = ["a"];

    public string? Pattern { get; set; }

    public string? Assignor { get; set; }

    public TimeSpan Interval { get; private set; }

    public DateTimeOffset LastHeartbeatAt { get; private set; }

    /// <summary>The error of the last heartbeat.</summary>
    public ErrorCode Error { get; private set; }

    /// <param name="isResponseLost">If true, the coordinator handles the request, but the response is dropped.</param>
    public ConsumerGroupHeartbeatResponse Heartbeat(bool isResponseLost = false, bool saysAll = false)
    {
        saysAll |= !IsMember || _lostResponse;
        var response = harness.Send(BuildHeartbeat(saysAll), 1).GetResponse<ConsumerGroupHeartbeatResponse>();
        LastHeartbeatAt = harness.Now;
        _lostResponse = isResponseLost;
        if (!isResponseLost)
        {
            ApplyResponse(response);
        }

        return response;
    }

    public void Subscribe(params string[] topics)
    {
        Topics = topics;
        _hasSubscriptionChanged = IsMember;
    }

    /// <summary>Takes one step towards the target assignment: revokes if necessary, otherwise adds.</summary>
    public void Reconcile()
    {
        if (!IsMember || Owned.SetEquals(_target))
        {
            return;
        }

        var retainedPartitions = Owned.Where(_target.Contains).ToHashSet();
        Owned = retainedPartitions.Count < Owned.Count ? retainedPartitions : [.. _target];
        _mustReportOwned = true;
    }

    public ConsumerGroupHeartbeatResponse Leave(int epoch = -1)
    {
        var response = harness.Send(
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = group,
                MemberId = Id,
                MemberEpoch = epoch,
                InstanceId = instanceId,
            },
            1)
            .GetResponse<ConsumerGroupHeartbeatResponse>();
        ResetMembership();
        return response;
    }

    /// <summary>Simulates a crash and restart: the consumer takes a new member id without leaving the group.</summary>
    public void Restart(string newId)
    {
        ResetMembership();
        Id = newId;
        _highestEpoch = 0;
    }

    private ConsumerGroupHeartbeatRequest BuildHeartbeat(bool sendsAllFields)
    {
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = group,
            MemberId = Id,
            MemberEpoch = IsMember ? Epoch : 0,
            InstanceId = instanceId,
            RebalanceTimeoutMs = -1,
            SubscribedTopicNames = null,
            SubscribedTopicRegex = null,
            ServerAssignor = null,
            TopicPartitions = null,
        };
        if (sendsAllFields)
        {
            request.RebalanceTimeoutMs = 30_000;
            request.ServerAssignor = Assignor;
        }

        if (sendsAllFields || _hasSubscriptionChanged)
        {
            request.SubscribedTopicNames = [.. Topics];
            request.SubscribedTopicRegex = Pattern ?? "";
        }

        if (sendsAllFields || _mustReportOwned)
        {
            var ownedByTopic = Owned.GroupBy(entry => entry.Topic)
                .Select(topic => new ConsumerGroupHeartbeatRequest.TopicPartitionsStruct
                {
                    TopicId = topic.Key,
                    Partitions = [.. topic.Select(entry => entry.Partition)],
                });
            request.TopicPartitions = [.. ownedByTopic];
        }

        return request;
    }

    private void ResetMembership()
    {
        IsMember = false;
        Epoch = 0;
        _mustReportOwned = false;
        _lostResponse = false;
        _hasSubscriptionChanged = false;
        Owned = [];
        _target = [];
    }

    private void ApplyResponse(ConsumerGroupHeartbeatResponse response)
    {
        Error = response.ErrorCode;
        if (Error != ErrorCode.None)
        {
            // Fenced, or unknown: the consumer drops what it has and joins again.
            ResetMembership();
            return;
        }

        Assert.True(
            response.MemberEpoch >= _highestEpoch,
            $"EpochsOnlyGrow: {Id} had {_highestEpoch} and gets {response.MemberEpoch}.");
        IsMember = true;
        Epoch = response.MemberEpoch;
        _highestEpoch = response.MemberEpoch;
        _mustReportOwned = false;
        _hasSubscriptionChanged = false;
        Interval = TimeSpan.FromMilliseconds(response.HeartbeatIntervalMs);
        if (response.Assignment is { } assignment)
        {
            _target =
            [
                .. assignment.TopicPartitions.SelectMany(
                    topic => topic.Partitions, (topic, partition) => (topic.TopicId, partition)),
            ];
        }
    }

    /// <summary>Whether the consumer owns exactly its target assignment and has reported that.</summary>
    public bool IsReconciled => IsMember && !_mustReportOwned && !_lostResponse && Owned.SetEquals(_target);

    public static IEnumerable<(Guid Topic, int Partition)> GetAllPartitions(
        MetadataImage cluster, IEnumerable<string> topics) =>
        topics.Select(cluster.FindTopic).OfType<TopicImage>()
            .SelectMany(
                topic => Enumerable.Range(0, topic.Partitions.Length), (topic, partition) => (topic.Id, partition));
}
