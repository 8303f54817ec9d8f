using Milena.Coordinators.Share;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Broker.Sharing;

/// <summary>
/// Persists the state of one share partition at its share coordinator. One write runs at a time; changes made meanwhile
/// go together into the next write.
/// </summary>
/// <remarks><see cref="ScheduleWrite"/> and <see cref="WhenIdle"/> are called with the owner's lock held.</remarks>
/// <param name="take">Takes the changes since the last write; returns null if there are none.</param>
internal sealed class ShareStateWriter(
    SharedPartition owner, ShareStates states, TimeProvider time, Func<Task<ShareChange?>> take)
{
    private static readonly Backoff RetryBackoff = new(TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(500));

    /// <summary>
    /// How long transient errors are retried. It is enough for a coordinator failover, and clients would not wait
    /// longer.
    /// </summary>
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(15);

    private readonly Lock _gate = new();
    private int _stateEpoch;
    private TaskCompletionSource<ErrorCode>? _nextWrite;
    private bool _isWriting;

    /// <summary>
    /// The error of a failed write. Its changes are lost, so nothing after it may be written or confirmed.
    /// </summary>
    private ErrorCode _failure;

    /// <summary>Writes all changes made so far.</summary>
    public Task<ErrorCode> ScheduleWrite()
    {
        lock (_gate)
        {
            _nextWrite ??= new TaskCompletionSource<ErrorCode>(TaskCreationOptions.RunContinuationsAsynchronously);
            var written = _nextWrite.Task;
            if (!_isWriting)
            {
                _isWriting = true;
                _ = Task.Run(RunWriteLoopAsync);
            }

            return written;
        }
    }

    public Task WhenIdle()
    {
        lock (_gate)
        {
            return _isWriting ? ScheduleWrite() : Task.CompletedTask;
        }
    }

    /// <returns>
    /// FENCED_LEADER_EPOCH if a later leader has read the state, which this broker may not know yet.
    /// UNKNOWN_SERVER_ERROR if the coordinator has no state, because reading again would not help.
    /// </returns>
    public async Task<(ErrorCode Error, long StartOffset, IReadOnlyList<StateBatch> Batches)> ReadAsync()
    {
        var epochStarts = owner.Replica.Log.LeaderEpochs.Starts.Select(
            start => new ReadShareGroupStateRequest.EpochStart
            {
                LeaderEpoch = start.Epoch,
                StartOffset = start.StartOffset,
            });
        var partition = new ReadShareGroupStateRequest.PartitionData
        {
            Partition = owner.Id.Partition,
            LeaderEpoch = owner.LeaderEpoch,
            EpochStarts = [.. epochStarts],
        };
        var request = new ReadShareGroupStateRequest
        {
            GroupId = owner.Id.Group,
            Topics = [new() { TopicId = owner.Id.TopicId, Partitions = [partition] }],
        };
        ReadShareGroupStateResponse.PartitionResult? state = null;
        var error = await SendWithRetriesAsync(request, response =>
        {
            state = response.Results[0].Partitions[0];
            return state.ErrorCode;
        });
        if (error != ErrorCode.None)
        {
            var consumerError = error == ErrorCode.InvalidRequest ? ErrorCode.UnknownServerError : error;
            return (consumerError, StartOffset: 0, Batches: []);
        }

        _stateEpoch = state!.StateEpoch;
        var batches = state.StateBatches.ConvertAll(
            batch => new StateBatch(batch.FirstOffset, batch.LastOffset, batch.DeliveryState, batch.DeliveryCount));
        return (error, state.StartOffset, batches);
    }

    public async Task<ErrorCode> WriteAsync(ShareChange change)
    {
        var batches = change.Batches.Select(batch => new WriteShareGroupStateRequest.StateBatch
        {
            FirstOffset = batch.First,
            LastOffset = batch.Last,
            DeliveryState = batch.State,
            DeliveryCount = batch.DeliveryCount
        });
        var partition = new WriteShareGroupStateRequest.PartitionData
        {
            Partition = owner.Id.Partition,
            StateEpoch = _stateEpoch,
            LeaderEpoch = owner.LeaderEpoch,
            StartOffset = change.StartOffset,
            DeliveryCompleteCount = change.CompleteCount,
            StateBatches = [.. batches],
        };
        var request = new WriteShareGroupStateRequest
        {
            GroupId = owner.Id.Group,
            Topics = [new() { TopicId = owner.Id.TopicId, Partitions = [partition] }],
        };
        var error = await SendWithRetriesAsync(request, response => response.Results[0].Partitions[0].ErrorCode);

        // Another leader has read the state, an administrator has reset it, or the group is gone. Make the client
        // refresh its metadata.
        var isStale = error is ErrorCode.FencedLeaderEpoch or ErrorCode.FencedStateEpoch or ErrorCode.InvalidRequest;
        return isStale ? ErrorCode.NotLeaderOrFollower : error;
    }

    private async Task RunWriteLoopAsync()
    {
        while (true)
        {
            TaskCompletionSource<ErrorCode>? written;
            lock (_gate)
            {
                // Swap before the changes are taken: later changes belong to the next write.
                written = _nextWrite;
                _nextWrite = null;
                if (written is null)
                {
                    _isWriting = false;
                    return;
                }
            }

            if (_failure == ErrorCode.None)
            {
                _failure = await WriteChangesAsync();
                if (_failure != ErrorCode.None)
                {
                    owner.End(_failure);
                }
            }

            written.SetResult(_failure);
        }
    }

    private async Task<ErrorCode> WriteChangesAsync()
    {
        try
        {
            var change = await take();
            if (change is null)
            {
                return ErrorCode.None;
            }

            return await WriteAsync(change);
        }
        catch (Exception e)
        {
            // Return an error instead of throwing, because consumers wait for the result.
            return owner.ReportFailure(e);
        }
    }

    /// <summary>Sends a request to the current share coordinator, and retries transient errors with backoff.</summary>
    private async Task<ErrorCode> SendWithRetriesAsync<TResponse>(
        IRequestMessage<TResponse> request, Func<TResponse, ErrorCode> errorOf)
        where TResponse : class, IResponseMessage
    {
        var started = time.GetTimestamp();
        for (var attempt = 1L; ; attempt++)
        {
            var result = await states.RequestAsync(owner.Id, request, CancellationToken.None);
            var error = result.Response is TResponse response ? errorOf(response) : result.Error;
            if (!ShareStates.IsTransient(error))
            {
                return error;
            }

            if (!owner.IsLeading)
            {
                return ErrorCode.NotLeaderOrFollower;
            }

            if (time.GetElapsedTime(started) > RetryTimeout)
            {
                return ErrorCode.CoordinatorNotAvailable;
            }

            await Task.Delay(RetryBackoff.GetDelay(attempt), time);
        }
    }
}
