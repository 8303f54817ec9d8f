using Milena.Coordinators.Groups.Assigned;
using Milena.Coordinators.Runtime;
using Milena.Coordinators.Share;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Sharing;

internal enum ShareStateAction
{
    /// <summary>Makes the state of a partition that the group is about to consume, unless there is one.</summary>
    Begin,

    /// <summary>Makes a state again that was made before and is missing. The group's settings decide where it begins.</summary>
    Restore,

    /// <summary>Sets a state anew, from an offset on.</summary>
    Reset,

    Delete,
}

/// <summary>What a group's coordinator wants of the share coordinators.</summary>
/// <param name="stateEpoch">Later than that of any state that there is.</param>
internal sealed class ShareStateCall(string groupId, ShareStateAction action, int stateEpoch, IReadOnlyList<(PartitionId Partition, long StartOffset)> partitions)
{
    public string GroupId => groupId;

    public ShareStateAction Action => action;

    public int StateEpoch => stateEpoch;

    public IReadOnlyList<(PartitionId Partition, long StartOffset)> Partitions => partitions;

    /// <summary>Set when it is done: why some partitions could not be.</summary>
    public IReadOnlyDictionary<PartitionId, ErrorCode> Errors { get; set; } = new Dictionary<PartitionId, ErrorCode>();

    public ErrorCode ErrorOf(PartitionId partition) => Errors.GetValueOrDefault(partition);
}

/// <summary>What is under way at the share coordinators for the groups of one coordinator, one thing a group at a time; and the clients that wait for it.</summary>
internal sealed class ShareWork
{
    private readonly Dictionary<ShareStateCall, (object ReplyTo, Func<ErrorCode?, IResponseMessage> Answer)> _waiting = [];
    private readonly HashSet<string> _busy = new(StringComparer.Ordinal);

    public bool IsBusy(string groupId) => _busy.Contains(groupId);

    public void Begin(ShareStateCall call, in Step step)
    {
        _busy.Add(call.GroupId);
        step.Effects.Calls.Add(call);
    }

    /// <param name="answer">The answer when it is done; or, given an error, in its place.</param>
    public void Begin(ShareStateCall call, object replyTo, Func<ErrorCode?, IResponseMessage> answer, in Step step)
    {
        Begin(call, step);
        _waiting.Add(call, (replyTo, answer));
    }

    public void Ended(ShareStateCall call, in Step step)
    {
        _busy.Remove(call.GroupId);
        if (_waiting.Remove(call, out var client))
        {
            step.Effects.Reply(client.ReplyTo, client.Answer(null));
        }
    }

    public void Unload(in Step step)
    {
        foreach (var (replyTo, answer) in _waiting.Values)
        {
            step.Effects.Reply(replyTo, answer(ErrorCode.NotCoordinator));
        }

        _waiting.Clear();
    }
}

/// <summary>Does what the coordinators of share groups want of the share coordinators, which may be on any broker.</summary>
public sealed class ShareStateCalls(ShareStates states, TimeProvider time) : ICoordinatorCalls
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    /// <summary>Clients wait about that long for an answer.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    public async Task RunAsync(object call, int leaderEpoch, CancellationToken dropped)
    {
        var work = (ShareStateCall)call;
        var errors = await Task.WhenAll(work.Partitions.Select(async one => (one.Partition, Error: await DoAsync(work, one.Partition, one.StartOffset, dropped).ConfigureAwait(false)))).ConfigureAwait(false);
        work.Errors = errors.Where(one => one.Error != ErrorCode.None).ToDictionary(one => one.Partition, one => one.Error);
    }

    private async Task<ErrorCode> DoAsync(ShareStateCall work, PartitionId partition, long startOffset, CancellationToken dropped)
    {
        var id = new SharePartitionId(work.GroupId, partition.Topic, partition.Partition);
        if (work.Action == ShareStateAction.Delete)
        {
            return await AskAsync<DeleteShareGroupStateResponse>(
                id,
                ApiKey.DeleteShareGroupState,
                new DeleteShareGroupStateRequest { GroupId = id.Group, Topics = [new() { TopicId = id.TopicId, Partitions = [new() { Partition = id.Partition }] }] },
                response => response.Results[0].Partitions[0].ErrorCode,
                dropped).ConfigureAwait(false);
        }

        // A state may be left of another time; a leader that still has that must not write any more.
        ReadShareGroupStateSummaryResponse.PartitionResult? former = null;
        var error = await AskAsync<ReadShareGroupStateSummaryResponse>(
            id,
            ApiKey.ReadShareGroupStateSummary,
            new ReadShareGroupStateSummaryRequest { GroupId = id.Group, Topics = [new() { TopicId = id.TopicId, Partitions = [new() { Partition = id.Partition }] }] },
            response => (former = response.Results[0].Partitions[0]).ErrorCode,
            dropped).ConfigureAwait(false);
        // The epochs of states begin above 0, which is the answer for a missing one.
        if (error != ErrorCode.None
            || (work.Action != ShareStateAction.Reset && former!.StartOffset >= 0)
            || (work.Action == ShareStateAction.Restore && former!.StateEpoch > 0))
        {
            return error;
        }

        var epoch = Math.Max(work.StateEpoch, former!.StateEpoch + (work.Action == ShareStateAction.Reset ? 1 : 0));
        return await AskAsync<InitializeShareGroupStateResponse>(
            id,
            ApiKey.InitializeShareGroupState,
            new InitializeShareGroupStateRequest
            {
                GroupId = id.Group,
                Topics = [new() { TopicId = id.TopicId, Partitions = [new() { Partition = id.Partition, StateEpoch = epoch, StartOffset = startOffset }] }],
            },
            response => response.Results[0].Partitions[0].ErrorCode,
            dropped).ConfigureAwait(false);
    }

    private async Task<ErrorCode> AskAsync<TResponse>(SharePartitionId id, ApiKey key, IRequestMessage request, Func<TResponse, ErrorCode> errorOf, CancellationToken dropped)
        where TResponse : class, IResponseMessage
    {
        var started = time.GetTimestamp();
        for (var pause = FirstPause; ; pause = pause * 2 < LongestPause ? pause * 2 : LongestPause)
        {
            var answer = await states.AskAsync<TResponse>(id, key, request, dropped).ConfigureAwait(false);
            var error = answer.Response is TResponse response ? errorOf(response) : answer.Error;
            if (!ShareStates.IsPassing(error) || time.GetElapsedTime(started) > Patience)
            {
                return error;
            }

            await Task.Delay(pause, time, dropped).ConfigureAwait(false);
        }
    }
}
