using Milena.Broker.Tests.Coordinators.Groups;
using Milena.Coordinators.Runtime;
using Milena.Coordinators.Share;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Broker.Tests.Coordinators.Share;

public sealed class ShareCoordinatorTests
{
    private static readonly Guid Topic = new("0a0b0c0d-0102-0304-0506-0708090a0b0c");

    private readonly RecordedLog _log = new();
    private readonly CoordinatorEffects _effects = new();
    private readonly ShareSettings _settings = new() { UpdatesPerSnapshot = 3 };
    private readonly DateTimeOffset _now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private ShareCoordinator _coordinator;

    public ShareCoordinatorTests() => _coordinator = new ShareCoordinator(_settings);

    [Fact]
    public void Progress_at_reused_offsets_is_forgotten_but_a_reset_is_kept()
    {
        Initialize(stateEpoch: 1, startOffset: 50);
        Assert.Equal(50, BeginEpoch(1, startOffset: 10).StartOffset);

        Write(leaderEpoch: 1, 60, new StateBatch(62, 69, DeliveryStates.Acknowledged, 1));
        Assert.Equal(69, Assert.Single(BeginEpoch(2, startOffset: 70).StateBatches).LastOffset);
        Assert.Equal(64, Assert.Single(BeginEpoch(3, startOffset: 65).StateBatches).LastOffset);
        Assert.Empty(BeginEpoch(4, startOffset: 55).StateBatches);
        Assert.Equal((1, 55), ReadEpochAndStartOffset());

        ReadShareGroupStateResponse.PartitionResult BeginEpoch(int epoch, long startOffset) =>
            Read(epoch, [new() { LeaderEpoch = 0 }, new() { LeaderEpoch = epoch, StartOffset = startOffset }]);
    }

    [Fact]
    public void A_late_duplicate_initialize_request_does_not_reset_the_state()
    {
        Assert.Equal(ErrorCode.None, Initialize(stateEpoch: 1, startOffset: -1));
        Assert.Equal(ErrorCode.None, Write(leaderEpoch: 0, 100).ErrorCode);
        Assert.Equal(ErrorCode.None, Initialize(stateEpoch: 1, startOffset: -1));
        Assert.Equal((1, 100), ReadEpochAndStartOffset());
    }

    [Fact]
    public void A_late_copy_of_a_release_does_not_undo_an_acceptance()
    {
        Initialize(stateEpoch: 1, startOffset: 0);
        var release = new StateBatch(0, 9, DeliveryStates.Available, 1);
        Write(leaderEpoch: 0, 0, release);
        Write(leaderEpoch: 0, 0, new StateBatch(5, 9, DeliveryStates.Acknowledged, 2));

        Write(leaderEpoch: 0, 0, release);

        Assert.Equal(
            [(0L, DeliveryStates.Available), (5L, DeliveryStates.Acknowledged)],
            Read(leaderEpoch: 0).StateBatches.Select(batch => (batch.FirstOffset, batch.DeliveryState)));
    }

    [Fact]
    public void Share_state_can_be_initialized_written_read_and_deleted()
    {
        Assert.Equal(ErrorCode.InvalidRequest, Write(leaderEpoch: 0, 5).ErrorCode);
        Assert.Equal((0, -1), ReadEpochAndStartOffset());
        Assert.Equal(ErrorCode.None, Initialize(stateEpoch: 1, startOffset: 5));
        for (var round = 0; round < 10; round++)
        {
            Assert.Equal(
                ErrorCode.None,
                Write(leaderEpoch: 2, 5 + round, new StateBatch(7 + round, 9 + round, DeliveryStates.Acknowledged, 1))
                    .ErrorCode);
        }

        var read = Read(leaderEpoch: 3);
        Assert.Equal((ErrorCode.None, 1, 14), (read.ErrorCode, read.StateEpoch, read.StartOffset));
        var batch = Assert.Single(read.StateBatches);
        Assert.Equal(
            new StateBatch(14, 18, DeliveryStates.Acknowledged, 1),
            new(batch.FirstOffset, batch.LastOffset, batch.DeliveryState, batch.DeliveryCount));
        Assert.Equal((1, 14), ReadEpochAndStartOffset());
        // The read with leader epoch 3 has fenced the previous leader.
        Assert.Equal(ErrorCode.FencedLeaderEpoch, Write(leaderEpoch: 2, 15).ErrorCode);
        Assert.Equal(ErrorCode.FencedLeaderEpoch, Read(leaderEpoch: 2).ErrorCode);
        Assert.Equal(ErrorCode.FencedStateEpoch, Initialize(stateEpoch: 0, startOffset: 0));
        SendRequest<DeleteShareGroupStateResponse>(
            new DeleteShareGroupStateRequest
            {
                GroupId = "g",
                Topics = [new() { TopicId = Topic, Partitions = [new() { Partition = 0 }] }],
            });
        Assert.Equal((0, -1), ReadEpochAndStartOffset());
    }

    [Fact]
    [Trait("Set", "Full")]
    public void The_pruned_log_still_restores_the_full_state()
    {
        Initialize(stateEpoch: 0, startOffset: 0);
        for (var offset = 0; offset < 1_100; offset++)
        {
            Write(leaderEpoch: 0, offset);
        }

        _coordinator.TimerFired(new TimerName("share-prune", ""), _now, _effects);
        var call = Assert.IsType<PruneShareLog>(Assert.Single(_effects.Calls));
        ApplyEffects();
        call.LogEnd = _log.Records.Count;
        _coordinator.Returned(call, _now, _effects);
        Assert.Equal(call.LogEnd, Assert.IsType<PruneShareLog>(Assert.Single(_effects.Calls)).Before);
        ApplyEffects();
        var restored = new ShareCoordinator(_settings);
        _log.ReplayInto(restored, call.LogEnd);
        Assert.Equal(_coordinator.Snapshot(), restored.Snapshot());
    }

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 30, nightly: 2_000)];

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Set", "Full")]
    public void Merged_batches_hold_the_last_written_state_of_each_offset(int seed)
    {
        var random = new Random(seed);
        var merged = new List<StateBatch>();
        var expected = new Dictionary<long, (sbyte, short)>();
        var start = 0L;
        for (var round = 0; round < 200; round++)
        {
            var newer = new List<StateBatch>();
            start += random.Next(4);
            for (var offset = start + random.Next(10); newer.Count < random.Next(6); offset = newer[^1].Last + 1
                + random.Next(5))
            {
                newer.Add(
                    new(
                        offset,
                        offset + random.Next(8),
                        random.Next(2) == 0 ? DeliveryStates.Available : DeliveryStates.Archived,
                        (short)random.Next(3)));
            }

            merged = StateBatches.Merge(merged, newer, start);
            foreach (var batch in newer)
            {
                for (var offset = batch.First; offset <= batch.Last; offset++)
                {
                    expected[offset] = (batch.State, batch.DeliveryCount);
                }
            }

            Assert.True(StateBatches.AreInOrder(merged));
            var actual = merged.SelectMany(
                batch =>
                    Enumerable.Range(0, (int)(batch.Last - batch.First) + 1)
                        .Select(index => (batch.First + index, (batch.State, batch.DeliveryCount))));
            Assert.Equal(
                expected.Where(pair => pair.Key >= start)
                    .OrderBy(pair => pair.Key)
                    .Select(pair => (pair.Key, pair.Value)),
                actual);
        }
    }

    [Fact]
    public void A_share_partition_id_round_trips_through_its_coordinator_key()
    {
        var id = new SharePartitionId("a:group", Topic, 12);
        Assert.True(SharePartitionId.TryParse(id.CoordinatorKey, out var read));
        Assert.Equal(id, read);
        Assert.False(SharePartitionId.TryParse("group:1", out _));
    }

    private ErrorCode Initialize(int stateEpoch, long startOffset) =>
        SendRequest<InitializeShareGroupStateResponse>(new InitializeShareGroupStateRequest
        {
            GroupId = "g",
            Topics =
            [
                new()
                {
                    TopicId = Topic,
                    Partitions = [new() { Partition = 0, StateEpoch = stateEpoch, StartOffset = startOffset }],
                },
            ],
        }).Results[0].Partitions[0].ErrorCode;

    private WriteShareGroupStateResponse.PartitionResult Write(
        int leaderEpoch, long startOffset, params StateBatch[] batches) =>
            SendRequest<WriteShareGroupStateResponse>(new WriteShareGroupStateRequest
            {
                GroupId = "g",
                Topics =
            [
                new()
                {
                    TopicId = Topic,
                    Partitions =
                    [
                        new()
                        {
                            Partition = 0,
                            StateEpoch = 1,
                            LeaderEpoch = leaderEpoch,
                            StartOffset = startOffset,
                            StateBatches =
                            [
                                .. batches.Select(
                                    batch => new WriteShareGroupStateRequest.StateBatch
                                    {
                                        FirstOffset = batch.First,
                                        LastOffset = batch.Last,
                                        DeliveryState = batch.State,
                                        DeliveryCount = batch.DeliveryCount
                                    })
                            ],
                        },
                    ],
                },
            ],
            }).Results[0].Partitions[0];

    private ReadShareGroupStateResponse.PartitionResult Read(
        int leaderEpoch, params List<ReadShareGroupStateRequest.EpochStart> starts) =>
        SendRequest<ReadShareGroupStateResponse>(new ReadShareGroupStateRequest
        {
            GroupId = "g",
            Topics =
            [
                new() { TopicId = Topic, Partitions = [new() { LeaderEpoch = leaderEpoch, EpochStarts = starts }] },
            ],
        }).Results[0].Partitions[0];

    private (int StateEpoch, long StartOffset) ReadEpochAndStartOffset()
    {
        var summary = SendRequest<ReadShareGroupStateSummaryResponse>(new ReadShareGroupStateSummaryRequest
        {
            GroupId = "g",
            Topics = [new() { TopicId = Topic, Partitions = [new() { Partition = 0 }] }],
        }).Results[0].Partitions[0];
        return (summary.StateEpoch, summary.StartOffset);
    }

    /// <summary>
    /// Sends a request, then verifies that a new coordinator restores the same state from the log. At every fifth
    /// record, the new coordinator takes over.
    /// </summary>
    private TResponse SendRequest<TResponse>(IRequestMessage request)
        where TResponse : IResponseMessage
    {
        _coordinator.Handle(new CoordinatorRequest(request, 1, "", "", new object()), _now, _effects);
        var response = Assert.Single(_effects.Replies).Response;
        ApplyEffects();
        var successor = new ShareCoordinator(_settings);
        _log.ReplayInto(successor);
        Assert.Equal(0, successor.MalformedRecords);
        Assert.Equal(_coordinator.Snapshot(), successor.Snapshot());
        _coordinator = _log.Records.Count % 5 == 0 ? successor : _coordinator;
        return (TResponse)response;
    }

    private void ApplyEffects()
    {
        if (_effects.Appends)
        {
            _log.Append(_effects.Records, _now);
        }

        _effects.Clear();
    }
}
