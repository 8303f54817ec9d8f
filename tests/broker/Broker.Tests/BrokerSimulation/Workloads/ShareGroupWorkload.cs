using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// Two members of a share group that take jobs from one partition. Each job must be delivered, and never again
/// once its acceptance is confirmed.
/// </summary>
/// <remarks>
/// Two members may both get a confirmation: as in Kafka, a late acknowledgement of a finished record succeeds.
/// </remarks>
internal sealed class ShareGroupWorkload(SimulatedCluster cluster, SimulatedPartition partition) : IWorkload
{
    private const string GroupId = "workers";
    private const int MemberCount = 2;
    private const int MaxRecords = 10;
    private const int MaxWaitMs = 300;
    private const sbyte Accept = 1;

    private static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(500);

    /// <summary>After these, a member opens a new session. Its records are delivered again.</summary>
    private static readonly ErrorCode[] SessionErrors =
    [
        ErrorCode.ShareSessionNotFound, ErrorCode.InvalidShareSessionEpoch, ErrorCode.InvalidRecordState,
        ErrorCode.FencedLeaderEpoch, ErrorCode.FencedStateEpoch,
    ];

    private readonly SimulatedClient _client = cluster.CreateClient("share-group");
    private readonly HashSet<long> _produced = [];
    private readonly HashSet<long> _delivered = [];
    private readonly HashSet<long> _accepted = [];
    private bool _hasProducerEnded;

    private bool IsDone => _hasProducerEnded && _delivered.IsSupersetOf(_produced);

    public Task RunAsync() =>
        _client.Process.RunAllAsync([RunProducerAsync, .. Enumerable.Repeat(RunMemberAsync, MemberCount)]);

    /// <summary>The group leaves no data that <see cref="RunAsync"/> has not checked.</summary>
    public Task CheckAsync() => Task.CompletedTask;

    private async Task RunProducerAsync()
    {
        var producer = new IdempotentProducer(_client, partition);
        await _client.RepeatThroughFaultsAsync(
            MaxPause * 2, () => producer.SendBatchesAsync(() => new("job", ""), record => _produced.Add(record.Offset)));
        _hasProducerEnded = true;
    }

    private async Task RunMemberAsync()
    {
        await ReadFromStartAsync();
        var coordinator = _client.RouteToGroupCoordinator(GroupId);
        var leader = _client.RouteToLeader(partition);
        while (!IsDone)
        {
            var memberId = Uuid.ToText(Uuid.New(_client.Random));
            await WaitForAssignmentAsync(coordinator, memberId);
            await RunSessionAsync(leader, memberId);
            await leader.BackOffAsync("the end of a share session");
        }
    }

    private async Task WaitForAssignmentAsync(BrokerRoute coordinator, string memberId)
    {
        var heartbeat = new ShareGroupHeartbeatRequest
        {
            GroupId = GroupId,
            MemberId = memberId,
            SubscribedTopicNames = [partition.Topic],
        };
        while (true)
        {
            var response = await coordinator.SendAsync(
                heartbeat, response => response.ErrorCode, ErrorCode.UnknownMemberId, ErrorCode.FencedMemberEpoch);
            if (response.Assignment is { TopicPartitions.Count: > 0 })
            {
                return;
            }

            heartbeat.MemberEpoch = response.ErrorCode == ErrorCode.None ? response.MemberEpoch : 0;
            await _client.Process.DelayUpToAsync(MaxPause);
        }
    }

    private async Task ReadFromStartAsync()
    {
        const sbyte groupResourceType = 32;
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = groupResourceType,
                    ResourceName = GroupId,
                    Configs = [new() { Name = "share.auto.offset.reset", Value = "earliest" }],
                },
            ],
        };
        await _client.RouteToAnyBroker().SendAsync(request, response => response.Responses[0].ErrorCode);

        // The leader may have an older image than the broker that has responded.
        await _client.Process.DelayAsync(MaxPause);
    }

    /// <summary>Returns at the first error.</summary>
    private async Task RunSessionAsync(BrokerRoute leader, string memberId)
    {
        var epoch = 0;
        while (!IsDone)
        {
            HashSet<long> acceptedBefore = [.. _accepted];
            var fetched = await leader.TrySendAsync(CreateFetch(memberId, epoch), ErrorOf, SessionErrors);
            epoch++;
            if (fetched is null || ErrorOf(fetched) != ErrorCode.None)
            {
                return;
            }

            var results = fetched.Responses.SelectMany(topic => topic.Partitions).ToList();
            results.ForEach(CheckAcquiredRecordsAreSent);
            var ranges = results.SelectMany(result => result.AcquiredRecords).ToList();
            RecordDelivery(ranges.SelectMany(OffsetsOf), acceptedBefore);
            await _client.Process.DelayUpToAsync(MaxPause);
            if (ranges.Count == 0)
            {
                continue;
            }

            var acknowledged =
                await leader.TrySendAsync(CreateAcknowledgement(memberId, epoch, ranges), ErrorOf, SessionErrors);
            epoch++;
            if (acknowledged is null || ErrorOf(acknowledged) != ErrorCode.None)
            {
                return;
            }

            _accepted.UnionWith(ranges.SelectMany(OffsetsOf));
        }
    }

    private void CheckAcquiredRecordsAreSent(ShareFetchResponse.PartitionData result)
    {
        var sent = StoredBatch.ParseAll(result.Records.Memory.Span)
            .SelectMany(batch => batch.Records, (_, record) => record.Offset);
        if (result.AcquiredRecords.SelectMany(OffsetsOf).Except(sent).ToList() is [var missing, ..])
        {
            throw new ViolationException($"Offset {missing} of {partition} was acquired without its record.");
        }
    }

    private void RecordDelivery(IEnumerable<long> offsets, HashSet<long> acceptedBefore)
    {
        foreach (var offset in offsets)
        {
            if (acceptedBefore.Contains(offset))
            {
                throw new ViolationException($"Offset {offset} of {partition} was delivered after its acceptance.");
            }

            _delivered.Add(offset);
        }
    }

    private static IEnumerable<long> OffsetsOf(ShareFetchResponse.AcquiredRecordsStruct range) =>
        Enumerable.Sequence(range.FirstOffset, range.LastOffset, step: 1);

    private static ErrorCode ErrorOf(ShareFetchResponse response) =>
        response.Responses.SelectMany(topic => topic.Partitions).FirstOrDefault()?.ErrorCode ?? response.ErrorCode;

    private static ErrorCode ErrorOf(ShareAcknowledgeResponse response) =>
        response.Responses.SelectMany(topic => topic.Partitions).FirstOrDefault()?.ErrorCode ?? response.ErrorCode;

    private ShareFetchRequest CreateFetch(string memberId, int epoch) => new()
    {
        GroupId = GroupId,
        MemberId = memberId,
        ShareSessionEpoch = epoch,
        MaxWaitMs = MaxWaitMs,
        MinBytes = 1,
        MaxRecords = MaxRecords,
        BatchSize = MaxRecords,
        Topics = [new() { TopicId = partition.TopicId, Partitions = [new() { PartitionIndex = partition.Index }] }],
    };

    private ShareAcknowledgeRequest CreateAcknowledgement(
        string memberId, int epoch, List<ShareFetchResponse.AcquiredRecordsStruct> ranges)
    {
        var batches = ranges.ConvertAll(range => new ShareAcknowledgeRequest.AcknowledgementBatch
        {
            FirstOffset = range.FirstOffset,
            LastOffset = range.LastOffset,
            AcknowledgeTypes = [Accept],
        });
        return new ShareAcknowledgeRequest
        {
            GroupId = GroupId,
            MemberId = memberId,
            ShareSessionEpoch = epoch,
            Topics =
            [
                new()
                {
                    TopicId = partition.TopicId,
                    Partitions = [new() { PartitionIndex = partition.Index, AcknowledgementBatches = batches }],
                },
            ],
        };
    }
}
