using Milena.Coordinators.Groups.Assigned;
using Milena.Coordinators.Runtime;
using Milena.Coordinators.Share;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Sharing;

internal enum ShareStateAction
{
    /// <summary>Creates the state of a partition that the group is about to consume, unless it exists.</summary>
    Begin,

    /// <summary>
    /// Recreates a state that was lost. The group's settings decide its start offset.
    /// </summary>
    Restore,

    /// <summary>Resets a state to a given start offset.</summary>
    Reset,

    Delete,
}

/// <summary>A call from a group coordinator to the share coordinators.</summary>
/// <param name="stateEpoch">Must be later than the epoch of any existing state.</param>
internal sealed class ShareStateCall(
    string groupId,
    ShareStateAction action,
    int stateEpoch,
    IReadOnlyList<(PartitionId Partition, long StartOffset)> partitions)
{
    public string GroupId => groupId;

    public ShareStateAction Action => action;

    public int StateEpoch => stateEpoch;

    public IReadOnlyList<(PartitionId Partition, long StartOffset)> Partitions => partitions;

    /// <summary>The errors of the partitions that failed. Set when the call has finished.</summary>
    public IReadOnlyDictionary<PartitionId, ErrorCode> Errors { get; set; } = new Dictionary<PartitionId, ErrorCode>();

    public ErrorCode ErrorOf(PartitionId partition) => Errors.GetValueOrDefault(partition);
}

/// <summary>
/// The running calls of one group coordinator to the share coordinators, at most one per group, and the clients that
/// wait for them.
/// </summary>
internal sealed class ShareWork
{
    private readonly Dictionary<ShareStateCall, (object ReplyTo, Func<ErrorCode?, IResponseMessage> Response)> _waitingClients = [];
    private readonly HashSet<string> _busyGroups = new(StringComparer.Ordinal);

    public bool IsBusy(string groupId) => _busyGroups.Contains(groupId);

    public void StartCall(ShareStateCall call, in Step step)
    {
        _busyGroups.Add(call.GroupId);
        step.Effects.Calls.Add(call);
    }

    /// <summary>Starts a call, and responds to the client when the call has finished.</summary>
    /// <param name="response">
    /// Builds the response. Its argument is null when the call has finished, or the error to report instead.
    /// </param>
    public void StartCallForClient(
        ShareStateCall call, object replyTo, Func<ErrorCode?, IResponseMessage> response, in Step step)
    {
        StartCall(call, step);
        _waitingClients.Add(call, (replyTo, response));
    }

    public void CompleteCall(ShareStateCall call, in Step step)
    {
        _busyGroups.Remove(call.GroupId);
        if (_waitingClients.Remove(call, out var client))
        {
            step.Effects.Reply(client.ReplyTo, client.Response(null));
        }
    }

    public void Unload(in Step step)
    {
        foreach (var (replyTo, response) in _waitingClients.Values)
        {
            step.Effects.Reply(replyTo, response(ErrorCode.NotCoordinator));
        }

        _waitingClients.Clear();
    }
}

/// <summary>
/// Sends the calls of share group coordinators to the share coordinators, which may be on any broker.
/// </summary>
public sealed class ShareStateCalls(ShareStates states, TimeProvider time) : ICoordinatorCalls
{
    private static readonly Backoff RetryBackoff = new(TimeSpan.FromMilliseconds(20), TimeSpan.FromSeconds(1));

    /// <summary>How long temporary errors are retried. Clients wait about this long for a response.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    public async Task RunAsync(object call, int leaderEpoch, CancellationToken dropped)
    {
        var stateCall = (ShareStateCall)call;
        var tasks = stateCall.Partitions.Select(async entry =>
        {
            var error = await RunForPartitionAsync(stateCall, entry.Partition, entry.StartOffset, dropped)
                .ConfigureAwait(false);
            return (entry.Partition, Error: error);
        });
        var results = await Task.WhenAll(tasks).ConfigureAwait(false);
        stateCall.Errors = results
            .Where(result => result.Error != ErrorCode.None)
            .ToDictionary(result => result.Partition, result => result.Error);
    }

    private async Task<ErrorCode> RunForPartitionAsync(
        ShareStateCall call, PartitionId partition, long startOffset, CancellationToken cancellation)
    {
        var id = new SharePartitionId(call.GroupId, partition.Topic, partition.Partition);
        if (call.Action == ShareStateAction.Delete)
        {
            return await DeleteStateAsync(id, cancellation).ConfigureAwait(false);
        }

        // Read the epoch of any earlier state first: a leader that still holds that state must be fenced.
        var (error, former) = await ReadSummaryAsync(id, cancellation).ConfigureAwait(false);
        if (error != ErrorCode.None)
        {
            return error;
        }

        var isReset = call.Action == ShareStateAction.Reset;
        var hasStartOffset = former!.StartOffset >= 0;
        if (hasStartOffset && !isReset)
        {
            return ErrorCode.None;
        }

        // State epochs start above 0; a missing state is reported with epoch 0.
        if (call.Action == ShareStateAction.Restore && former.StateEpoch > 0)
        {
            return ErrorCode.None;
        }

        var minEpoch = isReset ? former.StateEpoch + 1 : former.StateEpoch;
        var epoch = Math.Max(call.StateEpoch, minEpoch);
        return await InitializeStateAsync(id, epoch, startOffset, cancellation).ConfigureAwait(false);
    }

    private Task<ErrorCode> DeleteStateAsync(SharePartitionId id, CancellationToken cancellation)
    {
        var request = new DeleteShareGroupStateRequest
        {
            GroupId = id.Group,
            Topics = [new() { TopicId = id.TopicId, Partitions = [new() { Partition = id.Partition }] }]
        };
        return SendWithRetriesAsync(id, request, response => response.Results[0].Partitions[0].ErrorCode, cancellation);
    }

    private async Task<(ErrorCode Error, ReadShareGroupStateSummaryResponse.PartitionResult? Summary)> ReadSummaryAsync(
        SharePartitionId id, CancellationToken cancellation)
    {
        var request = new ReadShareGroupStateSummaryRequest
        {
            GroupId = id.Group,
            Topics = [new() { TopicId = id.TopicId, Partitions = [new() { Partition = id.Partition }] }]
        };
        ReadShareGroupStateSummaryResponse.PartitionResult? summary = null;
        var error = await SendWithRetriesAsync(id, request, CaptureSummary, cancellation).ConfigureAwait(false);
        return (error, summary);

        ErrorCode CaptureSummary(ReadShareGroupStateSummaryResponse response)
        {
            summary = response.Results[0].Partitions[0];
            return summary.ErrorCode;
        }
    }

    private Task<ErrorCode> InitializeStateAsync(
        SharePartitionId id, int epoch, long startOffset, CancellationToken cancellation)
    {
        var request = new InitializeShareGroupStateRequest
        {
            GroupId = id.Group,
            Topics = [new()
            {
                TopicId = id.TopicId,
                Partitions = [new() { Partition = id.Partition, StateEpoch = epoch, StartOffset = startOffset }]
            }],
        };
        return SendWithRetriesAsync(id, request, response => response.Results[0].Partitions[0].ErrorCode, cancellation);
    }

    private async Task<ErrorCode> SendWithRetriesAsync<TResponse>(
        SharePartitionId id,
        IRequestMessage<TResponse> request,
        Func<TResponse, ErrorCode> getError,
        CancellationToken cancellation)
        where TResponse : class, IResponseMessage
    {
        var started = time.GetTimestamp();
        for (var attempt = 1L; ; attempt++)
        {
            var result = await states.RequestAsync(id, request, cancellation).ConfigureAwait(false);
            var error = result.Response is TResponse response ? getError(response) : result.Error;
            if (!ShareStates.IsTransient(error) || time.GetElapsedTime(started) > Timeout)
            {
                return error;
            }

            await Task.Delay(RetryBackoff.GetDelay(attempt), time, cancellation).ConfigureAwait(false);
        }
    }
}
