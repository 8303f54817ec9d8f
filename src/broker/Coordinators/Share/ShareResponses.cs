using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Share;

/// <summary>The share coordinator's request checks and read-only responses.</summary>
internal sealed class ShareResponses(IReadOnlyDictionary<SharePartitionId, ShareState> states)
{
    private const int UnknownCount = -1;

    /// <summary>The error for a request whose records do not fit into one batch.</summary>
    public static (ErrorCode Error, string? Message) BatchFullError { get; } =
        (ErrorCode.CoordinatorLoadInProgress,
            "The request is too large to be done at once. Ask again for what is left.");

    private static (ErrorCode Error, string? Message) NoError => (ErrorCode.None, null);

    public static (ErrorCode Error, string? Message) CheckPartition(in SharePartitionId id)
    {
        if (id.TopicId == Guid.Empty)
        {
            return (ErrorCode.InvalidRequest, "The topic has no id.");
        }

        if (id.Partition < 0)
        {
            return (ErrorCode.InvalidRequest, $"There is no partition {id.Partition}.");
        }

        return NoError;
    }

    /// <summary>Whether a partition's leader may read the state.</summary>
    public static (ErrorCode Error, string? Message) CheckReader(
        in SharePartitionId id, ShareState? state, int leaderEpoch)
    {
        var result = CheckPartition(id);
        if (result.Error != ErrorCode.None)
        {
            return result;
        }

        if (state is null)
        {
            return (ErrorCode.InvalidRequest,
                "The share partition has no state. Its group's coordinator makes one when the group subscribes to the topic.");
        }

        if (state.LeaderEpoch > leaderEpoch)
        {
            return (ErrorCode.FencedLeaderEpoch,
                $"A leader of epoch {state.LeaderEpoch} has read the state, which is later than {leaderEpoch}.");
        }

        return NoError;
    }

    public static (ErrorCode Error, string? Message) CheckWrite(
        in SharePartitionId id,
        ShareState? state,
        WriteShareGroupStateRequest.PartitionData request,
        IReadOnlyList<StateBatch> batches)
    {
        var result = CheckReader(id, state, request.LeaderEpoch);
        if (result.Error != ErrorCode.None)
        {
            return result;
        }

        if (state!.StateEpoch > request.StateEpoch)
        {
            return (ErrorCode.FencedStateEpoch,
                $"The state has epoch {state.StateEpoch}, which is later than {request.StateEpoch}.");
        }

        if (!StateBatches.AreInOrder(batches))
        {
            return (ErrorCode.InvalidRequest,
                "The state batches are not in the order of their offsets, or name a state that is not written down.");
        }

        return NoError;
    }

    /// <summary>
    /// Reports a group's progress to administrators. A partition without state gets default values, not an error.
    /// </summary>
    public ReadShareGroupStateSummaryResponse Summarize(ReadShareGroupStateSummaryRequest request) => new()
    {
        Results = request.Topics.ConvertAll(topic => new ReadShareGroupStateSummaryResponse.ReadStateSummaryResult
        {
            TopicId = topic.TopicId,
            Partitions = topic.Partitions.ConvertAll(
                partition => Summarize(new SharePartitionId(request.GroupId, topic.TopicId, partition.Partition))),
        }),
    };

    private ReadShareGroupStateSummaryResponse.PartitionResult Summarize(in SharePartitionId id)
    {
        var (error, message) = CheckPartition(id);
        var state = states.GetValueOrDefault(id);
        return new()
        {
            Partition = id.Partition,
            ErrorCode = error,
            ErrorMessage = message,
            StateEpoch = state?.StateEpoch ?? 0,
            LeaderEpoch = state?.LeaderEpoch ?? 0,
            StartOffset = state?.StartOffset ?? ShareState.NoStartOffset,
            DeliveryCompleteCount = state?.CompleteCount ?? UnknownCount,
        };
    }
}
