using Akka.Actor;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;
using Milena.Protocol.Migrations;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// Copies all partitions that this broker follows from one leader, in a loop over its own connection.
/// </summary>
/// <remarks>
/// The fetcher decides nothing. It passes the leader's responses to the replicas' actors, which reject responses for an
/// earlier leader epoch. The next fetch is sent when all partitions of the last one are appended. A partition that
/// fails is paused and does not delay the others.
/// </remarks>
internal sealed class ReplicaFetcher
{
    /// <summary>
    /// The first pause after an error that new metadata may resolve. It doubles up to <c>replica.fetch.backoff.ms</c>.
    /// </summary>
    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// How long the next fetch waits for flushes. Partitions on a slower disk are left out of it, and join a later one.
    /// </summary>
    private static readonly TimeSpan MaxFlushWait = TimeSpan.FromMilliseconds(50);

    /// <summary>The first Fetch version that carries the follower's broker epoch.</summary>
    private const short MinFetchVersion = 15;

    private readonly FetcherContext _context;
    private readonly FollowedPartitions _partitions;
    private readonly CancellationTokenSource _stopped = new();
    private volatile ILeaderConnection? _connection;
    private FollowerSession? _session;
    private int _consecutiveFailures;
    private bool _wasLastResponseEmpty;

    /// <summary>
    /// Tracks the outage that begins when the connection breaks. Null until a fetch on the connection has succeeded, so
    /// that a live leader that rejects all fetches does not count as an outage.
    /// </summary>
    private volatile LeaderOutage? _outage;

    public ReplicaFetcher(int leader, FetcherContext context)
    {
        Leader = leader;
        _context = context;
        _partitions = new FollowedPartitions(context.Time, context.Throttle);
        _ = SupervisedLoop.Restarts((error, _) => ReplicationEvents.LeaderLost(context.Logger, leader, error.Message))
            .Start(RunFetchLoopAsync, _stopped.Token);
    }

    public int Leader { get; }

    public void Add(Replica replica, FetchPosition position, bool isInSync)
    {
        _partitions.Add(new FollowedPartition(replica, position, isInSync));
        _connection?.WakeUp();
    }

    /// <returns>True when no partition is left.</returns>
    public bool Remove(Replica replica) => _partitions.Remove(replica);

    public void ReportLogStart(Replica replica)
    {
        _partitions.IncludeInNextRequest(replica);
        _connection?.WakeUp();
    }

    /// <summary>The throttle's settings have changed: checks again which partitions are held back.</summary>
    public void ThrottleChanged()
    {
        _partitions.ReleaseThrottled();
        _connection?.WakeUp();
    }

    /// <summary>Null unless the connection to the leader has just broken.</summary>
    public LeaderOutage? FindOutage()
    {
        var outage = _outage;
        // Check the socket: a client that lost the same leader may trigger this call before the fetch has failed.
        if (_connection is { IsClosed: true })
        {
            outage?.Begin();
        }

        return outage is { IsOngoing: true } ? outage : null;
    }

    public void Stop() => _stopped.Cancel();

    private async Task RunFetchLoopAsync()
    {
        while (!_stopped.IsCancellationRequested)
        {
            try
            {
                await FetchNextRoundAsync().ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (_stopped.IsCancellationRequested)
            {
                break;
            }
            catch (Exception e)
            {
                // After any failure, the next round starts with a new connection.
                await DisconnectAndBackOffAsync(e).ConfigureAwait(false);
            }
        }

        await DisconnectAsync().ConfigureAwait(false);
    }

    private async Task FetchNextRoundAsync()
    {
        var round = _partitions.PrepareNextRound(all: _connection is null || _session!.IsNew);
        foreach (var followed in round.Unflushed)
        {
            _ = ResumeWhenFlushedAsync(followed);
        }

        if (round.IsIdle)
        {
            await WaitWhileIdleAsync(round.Added, round.UntilNext).ConfigureAwait(false);
            return;
        }

        var connection = _connection ?? await ConnectToLeaderAsync().ConfigureAwait(false);
        var brokerEpoch = _context.Broker(_context.BrokerId)?.Epoch
            ?? throw new IOException("This broker is not registered yet.");
        var maxWait = ChooseMaxWait(round.UntilNext);
        var request = _session!.BuildRequest(round.Changed, round.Gone, brokerEpoch, maxWait);
        request.DiskSyncMs = (int)_context.Logs.SyncTime.TotalMilliseconds;
        var pendingResponse = connection.RequestAsync<FetchResponse>(
            ApiKey.Fetch, request, _context.Settings.SocketTimeout, _stopped.Token);
        if (round.Added.IsCompleted)
        {
            // Something was added while this request was being built, and is missing from it.
            connection.WakeUp();
        }

        var response = await pendingResponse.ConfigureAwait(false);
        _wasLastResponseEmpty = response.Responses.Count == 0;
        var error = _session.HandleResponse(response);
        if (IsFetchSessionError(error))
        {
            // The next round starts a new session.
            return;
        }

        if (error != ErrorCode.None)
        {
            throw new IOException($"The leader returned {error}.");
        }

        _outage ??= new LeaderOutage(Leader, _context.Time);
        await ProcessFetchResponseAsync(response, connection).ConfigureAwait(false);
        _consecutiveFailures = 0;
    }

    /// <param name="untilNext">When the pause of a partition ends. It must not have to wait for a long poll.</param>
    private TimeSpan ChooseMaxWait(TimeSpan untilNext)
    {
        // A replica outside the ISR must go on fetching, because each fetch makes the leader consider it again.
        var maxWait = _wasLastResponseEmpty && _partitions.AreAllInIsr()
            ? IdleFetchWait.Choose(_context.Settings, _context.Time.GetUtcNow())
            : _context.Settings.MaxWait;
        return untilNext < maxWait ? untilNext : maxWait;
    }

    private static bool IsFetchSessionError(ErrorCode error) =>
        error is ErrorCode.FetchSessionIdNotFound or ErrorCode.InvalidFetchSessionEpoch
            or ErrorCode.FetchSessionTopicIdError;

    private static bool IsStaleMetadataError(ErrorCode error) =>
        error is ErrorCode.FencedLeaderEpoch or ErrorCode.UnknownLeaderEpoch or ErrorCode.NotLeaderOrFollower
            or ErrorCode.UnknownTopicId or ErrorCode.UnknownTopicOrPartition;

    private async Task ResumeWhenFlushedAsync(FollowedPartition followed)
    {
        await _context.Logs.FlushRecordsAsync(followed.Replica.Log).ConfigureAwait(false);
        if (followed.Replica.Log.MustFlush)
        {
            // The disk has failed, or the log is closed. The replica's actor will stop following. Back off until then,
            // to avoid a busy loop.
            await Task.Delay(_context.Settings.BackOff, _context.Time, _stopped.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        _partitions.ResumeAfterFlush(followed);
        _connection?.WakeUp();
    }

    private async Task WaitWhileIdleAsync(Task changed, TimeSpan timeout)
    {
        try
        {
            // Nothing can be fetched now. Wait for a change, or until a paused or held-back partition is due.
            if (timeout == TimeSpan.MaxValue)
            {
                await changed.WaitAsync(_stopped.Token).ConfigureAwait(false);
            }
            else
            {
                // Round up, because .NET does not wait for a part of a millisecond, and the fetch loop would spin.
                var wholeMs = TimeSpan.FromMilliseconds(Math.Ceiling(timeout.TotalMilliseconds));
                await changed.WaitAsync(wholeMs, _context.Time, _stopped.Token).ConfigureAwait(false);
            }
        }
        catch (TimeoutException)
        {
            // A paused or held-back partition is due.
            return;
        }
    }

    private async Task<ILeaderConnection> ConnectToLeaderAsync()
    {
        var endPoint = _context.Broker(Leader)?.EndPoint(_context.Settings.ListenerName)
            ?? throw new IOException(
                $"Broker {Leader} is not registered with a listener {_context.Settings.ListenerName}.");
        _connection = await _context.Connector.ConnectAsync(
            Leader, endPoint, _context.Settings.SocketTimeout, _stopped.Token).ConfigureAwait(false);
        if (_connection.VersionOf(ApiKey.Fetch) < MinFetchVersion)
        {
            throw new InvalidDataException(
                $"The leader serves Fetch up to version {_connection.VersionOf(ApiKey.Fetch)}, and followers speak {MinFetchVersion} or later.");
        }

        _outage?.End();
        _outage = null;
        _session = new FollowerSession(_context.BrokerId, _context.Settings);
        return _connection;
    }

    private async Task DisconnectAndBackOffAsync(Exception e)
    {
        _outage?.Begin();
        if (_consecutiveFailures == 0)
        {
            ReplicationEvents.LeaderLost(_context.Logger, Leader, e.Message);
        }

        await DisconnectAsync().ConfigureAwait(false);
        _consecutiveFailures++;
        var backoff = ComputeBackoff(_consecutiveFailures);
        await Task.Delay(backoff, _context.Time, _stopped.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async ValueTask DisconnectAsync()
    {
        if (_connection is { } connection)
        {
            _connection = null;
            await connection.DisposeAsync().ConfigureAwait(false);
        }
    }

    private TimeSpan ComputeBackoff(int failures) =>
        new Backoff(MinBackoff, _context.Settings.BackOff).GetDelay(failures);

    private async Task ProcessFetchResponseAsync(FetchResponse response, ILeaderConnection connection)
    {
        var pendingReplies = new List<(SentPosition Sent, long HighWatermark, Task<FollowResult> Reply)>();
        var outOfRange = new List<SentPosition>();
        foreach (var topic in response.Responses)
        {
            foreach (var data in topic.Partitions)
            {
                if (_session!.FindSentPosition(new FollowedKey(topic.TopicId, data.PartitionIndex)) is not { } sent)
                {
                    continue;
                }

                if (data.ErrorCode == ErrorCode.OffsetOutOfRange)
                {
                    outOfRange.Add(sent);
                }
                else if (data.ErrorCode != ErrorCode.None)
                {
                    PauseAfterError(sent.Followed, data.ErrorCode, message: null);
                }
                else
                {
                    RecordFetchedBytes(sent.Followed, data.Records.Length);
                    pendingReplies.Add((sent, data.HighWatermark, SendToReplica(sent, data)));
                }
            }
        }

        List<Task>? flushes = null;
        foreach (var (sent, highWatermark, reply) in pendingReplies)
        {
            var flush = await ApplyReplicaReplyAsync(sent.Followed, reply).ConfigureAwait(false);
            if (flush is not null)
            {
                flushes ??= [];
                flushes.Add(flush);
            }

            _partitions.SetHighWatermark(sent.Followed, highWatermark);
            ReportLogStartIfChanged(sent);
        }

        if (flushes is not null)
        {
            await Task.WhenAll(flushes)
                .WaitAsync(MaxFlushWait, _context.Time, _stopped.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        foreach (var sent in outOfRange)
        {
            await HandleOffsetOutOfRangeAsync(sent, connection).ConfigureAwait(false);
        }
    }

    /// <summary>A periodic checkpoint can make a start durable, and the replica's actor does not notice that.</summary>
    private void ReportLogStartIfChanged(SentPosition sent)
    {
        if (sent.LogStartOffset < sent.Followed.Replica.Log.PersistedStartOffset)
        {
            _partitions.IncludeInNextRequest(sent.Followed.Replica);
        }
    }

    private void RecordFetchedBytes(FollowedPartition followed, int bytes)
    {
        if (bytes > 0)
        {
            followed.ServedAt = _context.Time.GetTimestamp();
            _context.Throttle.Record(followed.Replica.TopicPartition, bytes);
        }
    }

    /// <summary>Hands the response to the replica's actor, the only one that writes its log.</summary>
    private static Task<FollowResult> SendToReplica(SentPosition sent, FetchResponse.PartitionData data)
    {
        // Continuations run synchronously, so the actor's thread sends the next fetch itself. Waking another thread
        // would cost more than the fetch.
        var reply = new TaskCompletionSource<FollowResult>();
        sent.Followed.Replica.Actor.Tell(CreateReplicaCommand(sent, data, reply), ActorRefs.NoSender);
        return reply.Task;
    }

    private static object CreateReplicaCommand(
        SentPosition sent, FetchResponse.PartitionData data, TaskCompletionSource<FollowResult> reply)
    {
        var replica = sent.Followed.Replica;
        var position = sent.Position;
        if (data.DivergingEpoch.Epoch >= 0)
        {
            return new ReplicaActor.Truncate(position, data.DivergingEpoch.Epoch, data.DivergingEpoch.EndOffset, reply);
        }

        if (FollowerAppends.StartsAboveLeader(replica, position, data.LogStartOffset))
        {
            return new ReplicaActor.StartOver(position, data.LogStartOffset, reply);
        }

        Release05Fetch.ReadOldFields(data);
        if (replica.Log.Compaction.MustAdoptPurgedOffset(data.PurgedOffset))
        {
            return new ReplicaActor.AdoptPurged(position, data.PurgedOffset, data.LogStartOffset, reply);
        }

        var append = new ReplicaActor.AppendFetched(
            position, data.Records.Memory, data.HighWatermark, data.LogStartOffset, reply)
        {
            Age = TimeSpan.FromSeconds(data.AgeSeconds),
        };

        var compactionEnd = new EpochEnd(data.CompactionEndEpoch, data.CompactionEndOffset);
        if (compactionEnd.EndOffset > replica.Log.Compaction.CopiedEnd.EndOffset)
        {
            return new ReplicaActor.AppendCompacted(append, compactionEnd);
        }

        return append;
    }

    /// <summary>
    /// After OFFSET_OUT_OF_RANGE, asks the leader for its log start offset, which decides whether this log must start
    /// again.
    /// </summary>
    private async Task HandleOffsetOutOfRangeAsync(SentPosition sent, ILeaderConnection connection)
    {
        const long earliest = -2;
        var followed = sent.Followed;
        var position = sent.Position;
        var partition = followed.Replica.TopicPartition;
        var request = new ListOffsetsRequest
        {
            ReplicaId = _context.BrokerId,
            Topics =
            [
                new()
                {
                    Name = partition.Topic,
                    Partitions =
                    [
                        new()
                        {
                            PartitionIndex = partition.Partition,
                            CurrentLeaderEpoch = position.LeaderEpoch,
                            Timestamp = earliest,
                        },
                    ],
                },
            ],
        };
        var response =
            await connection.RequestAsync<ListOffsetsResponse>(
                ApiKey.ListOffsets, request, _context.Settings.SocketTimeout, _stopped.Token)
            .ConfigureAwait(false);
        if (response.Topics is not [{ Partitions: [var result] }])
        {
            throw new InvalidDataException("The leader's response has other partitions than the request.");
        }

        if (result.ErrorCode != ErrorCode.None)
        {
            PauseAfterError(followed, result.ErrorCode, message: null);
            return;
        }

        var reply = new TaskCompletionSource<FollowResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        followed.Replica.Actor.Tell(new ReplicaActor.StartOver(position, result.Offset, reply), ActorRefs.NoSender);
        await ApplyReplicaReplyAsync(followed, reply.Task).ConfigureAwait(false);
    }

    /// <returns><see cref="FollowResult.Flushed"/>.</returns>
    private async ValueTask<Task?> ApplyReplicaReplyAsync(FollowedPartition followed, Task<FollowResult> reply)
    {
        if (!reply.IsCompleted)
        {
            // An actor that stops does not respond to the messages left in its mailbox.
            await Task.WhenAny(reply, followed.Replica.Ended).ConfigureAwait(false);
            if (!reply.IsCompleted)
            {
                return null;
            }
        }

        var result = await reply.ConfigureAwait(false);
        if (result.Error != ErrorCode.None)
        {
            PauseAfterError(followed, result.Error, result.Message);
            return null;
        }

        // If the replica follows another leader by now, its actor has moved it to another fetcher, and this position is
        // no longer used.
        followed.Failures = 0;
        if (result.Next is { } next && next != followed.Position)
        {
            followed.Position = next;
            _partitions.ContinueFetching(followed);
        }

        return result.Flushed;
    }

    private void PauseAfterError(FollowedPartition followed, ErrorCode error, string? message)
    {
        followed.Failures++;
        var pause = IsStaleMetadataError(error) ? ComputeBackoff(followed.Failures) : _context.Settings.BackOff;
        followed.DueAt = _context.Time.GetTimestamp() + (long)(pause.TotalSeconds * _context.Time.TimestampFrequency);
        _partitions.Pause(followed);
        ReplicationEvents.FetchFailed(
            _context.Logger, followed.Replica.TopicPartition, Leader, followed.Position.LeaderEpoch,
            followed.Position.Offset, error, message);
    }
}
