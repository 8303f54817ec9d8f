using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Snapshots;
using Milena.Metrics;
using Milena.Platform;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Metadata.Quorum;

/// <summary>The configuration with which a replica starts.</summary>
/// <param name="FirstVoters">
/// The voters until the log declares some; the same set on each of them. Empty for a replica that joins an existing
/// quorum.
/// </param>
/// <param name="Bootstrap">Addresses to ask for the leader while no voters are known.</param>
public sealed record QuorumConfiguration(
    QuorumIdentity Self, VoterSet FirstVoters, ImmutableArray<QuorumPeer> Bootstrap, QuorumSettings Settings);

/// <summary>
/// The metadata log of a quorum of any size: drives a <see cref="QuorumMachine"/> with a real disk, clock and network.
/// </summary>
/// <remarks>
/// A lock guards the machine and the log, and no append blocks under it: appends go to the page cache,
/// <see cref="QuorumDisk"/>'s thread waits for the disk, <see cref="CommittedFeed"/>'s thread calls the listener, and
/// requests run as tasks. Each reports back when it is done. An actor's handler may therefore append. After a disk
/// error or a corrupt log the replica stops and serves no requests; its process must open it again.
/// </remarks>
public sealed class ReplicatedMetadataLog : IMetadataLog
{
    private readonly Lock _lock = new();
    private readonly QuorumConfiguration _configuration;
    private readonly QuorumLog _log;
    private readonly QuorumMachine _machine;
    private readonly IQuorumTransport _transport;
    private readonly LogEnvironment _environment;
    private readonly long _startedMs;
    private readonly long _startedAt;
    private readonly QuorumDisk _disk;
    private readonly ITimer _timer;
    private readonly Dictionary<long, TaskCompletionSource<IResponseMessage?>> _requests = [];
    private readonly List<Task> _endEpochSends = [];
    private readonly ChangeSignal _changed = new();

    /// <summary>
    /// The batches that this leader has appended and not yet committed: the end offset of each, and when it was
    /// appended.
    /// </summary>
    private readonly Queue<(long EndOffset, long At)> _uncommitted = [];
    private CommittedFeed? _feed;
    private QuorumRole _loggedRole = QuorumRole.Unattached;
    private int _loggedEpoch = -1;
    private long _lastRequestId;
    private long _tickDueMs = long.MaxValue;
    private SnapshotPart? _incomingSnapshot;
    private Snapshot? _frozenSnapshot;
    private Task _freezing = Task.CompletedTask;
    private IReadOnlyList<ReplicaKey> _reportedReplaced = [];
    private Exception? _failure;
    private bool _stopped;

    private ReplicatedMetadataLog(
        QuorumConfiguration configuration,
        QuorumLog log,
        IQuorumTransport transport,
        LogEnvironment environment,
        Random random)
    {
        _configuration = configuration;
        _log = log;
        _transport = transport;
        _environment = environment;
        _startedMs = environment.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        _startedAt = environment.Clock.GetTimestamp();
        CommitTimes = new Durations(environment.Clock);
        _machine = new QuorumMachine(
            configuration.Self, configuration.Settings, log.Outline(configuration.FirstVoters), log.ReadElectionState(),
            configuration.Bootstrap, random, NowMs);
        log.BeginCheckpoints(_machine.Log.ExtentOf(configuration.Self.Key));
        _disk = new QuorumDisk(
            log,
            version => DriveMachine(machine => machine.ElectionStateWritten(version, NowMs)),
            (generation, offset) => DriveMachine(machine => machine.Flushed(generation, offset, NowMs)),
            StopAfterFailure);
        transport.Rejected += peer => DriveMachine(machine => machine.OnPeerDown(peer, NowMs));
        _timer = OwnThreadTimer.Create(environment.Clock, () => DriveMachine(machine => machine.Tick(NowMs)));
    }

    public long EndOffset
    {
        get
        {
            lock (_lock)
            {
                return _machine.Log.EndOffset;
            }
        }
    }

    public long BytesSinceSnapshot => _feed?.BytesSinceSnapshot ?? 0;

    /// <summary>
    /// How long the batches that this replica appended as the leader took until a majority had them on disk.
    /// </summary>
    public Durations CommitTimes { get; }

    public QuorumStatus Status
    {
        get
        {
            lock (_lock)
            {
                var machine = _machine;
                var now = NowMs;
                var replicas = machine.Replicas(now);
                return new QuorumStatus(
                    machine.Role,
                    machine.Epoch,
                    machine.LeaderId,
                    machine.Leader,
                    machine.HasLeaderContactAt(now),
                    machine.IsVoter,
                    machine.HasVoted,
                    machine.Log.Voters,
                    machine.HighWatermark,
                    machine.Log.StartOffset,
                    machine.Log.EndOffset,
                    now,
                    replicas)
                {
                    HasLostRecords = machine.Log.Lost is not null,
                    ContactAgeMs = machine.GetContactAgeMs(now),
                    CaughtUpMs = machine.CaughtUpMs(now),
                    TimeoutExtensionMs = machine.TimeoutExtensionMs,
                    Replaced = machine.Role == QuorumRole.Leader
                        ? QuorumStatus.ReplacedAmong(replicas)
                        : [.. _reportedReplaced.Where(machine.Log.Voters.Contains)],
                };
            }
        }
    }

    /// <summary>The error that stopped this replica; null while it runs.</summary>
    public Exception? Failure
    {
        get
        {
            lock (_lock)
            {
                return _failure;
            }
        }
    }

    /// <summary>
    /// The wall-clock time at the start plus monotonic time since, so that setting the system clock cannot cause an
    /// election.
    /// </summary>
    private long NowMs => _startedMs + (long)_environment.Clock.GetElapsedTime(_startedAt).TotalMilliseconds;

    private (QuorumRole Role, int Epoch, int? LeaderId, VoterSet Voters) Membership =>
        (_machine.Role, _machine.Epoch, _machine.LeaderId, _machine.Log.Voters);

    /// <param name="log">The new instance takes ownership of the log and of the transport.</param>
    /// <exception cref="InvalidDataException">The election state or the log cannot be read.</exception>
    public static ReplicatedMetadataLog Open(
        QuorumConfiguration configuration,
        QuorumLog log,
        IQuorumTransport transport,
        LogEnvironment environment,
        Random random) =>
        new(configuration, log, transport, environment, random);

    /// <summary>The newest snapshot that this replica has written, fetched or found at its start.</summary>
    internal SnapshotId? NewestSnapshot
    {
        get
        {
            lock (_lock)
            {
                return _machine.Log.Snapshot;
            }
        }
    }

    /// <summary>
    /// Completes when the role, the epoch, the leader or the voters have changed, or when this replica has failed.
    /// </summary>
    internal Task NextChange() => _changed.Next();

    /// <summary>Runs a check while the log cannot change. If it throws, this replica stops.</summary>
    /// <remarks>Does nothing while records are uncommitted: a snapshot could not replace them.</remarks>
    internal void CheckFiles(Action check) => DriveMachine(machine =>
    {
        if (machine.HighWatermark >= machine.Log.EndOffset)
        {
            check();
        }
    });

    public void Start(IMetadataLogListener listener)
    {
        _feed = new CommittedFeed(_log, listener, _environment.Threads, StopAfterFailure);
        if (_log.TakeRestored() is { } restored)
        {
            _feed.EnqueueSnapshot(restored);
        }

        _disk.Start(_environment.Threads);
        _transport.Serve((request, _) => ReceiveAsync(request));
        DriveMachine(machine => machine.Tick(NowMs));
    }

    public long Append(int epoch, IReadOnlyList<IMessage> records)
    {
        // Encode outside the lock, so that heartbeats are not delayed: a batch may have a record for every partition.
        var batch = MetadataRecords.ToBatch(records, NowMs);
        var lacksSpace = _log.LacksSpaceFor(batch.Length);
        lock (_lock)
        {
            // A failed write stops this replica, which lets another voter lead. A sole voter has no successor, so it
            // rejects the append instead and keeps serving its existing metadata.
            if (lacksSpace && _machine.Log.Voters.Count == 1)
            {
                throw new MetadataDiskFullException();
            }

            long? offset = null;
            DriveMachine(machine =>
            {
                offset = machine.Append(epoch, batch, NowMs);
                if (offset is not null)
                {
                    _uncommitted.Enqueue((machine.Log.EndOffset, _environment.Clock.GetTimestamp()));
                }
            });
            return _failure switch
            {
                null => offset ?? throw new NotControllerException(
                    $"This replica does not lead the metadata quorum in epoch {epoch}; it is {_machine.Role} in epoch {_machine.Epoch}."),
                LogIOException failure => throw failure,
                var failure => throw new NotControllerException(
                    $"This replica of the metadata quorum has stopped: {failure.Message}"),
            };
        }
    }

    public void WriteSnapshot(MetadataImage image)
    {
        VoterSet? voters;
        lock (_lock)
        {
            voters = _machine.Log.VotersAt(image.Offset);
        }

        var written = _log.WriteSnapshot(image, voters?.ToRecord());
        lock (_lock)
        {
            if (_stopped || _failure is not null)
            {
                return;
            }

            _log.Roll();
            if (written is { } snapshot)
            {
                _machine.SnapshotWritten(snapshot);
            }
        }

        while (TryDropOldestSnapshot())
        {
            _log.SyncDropped();
        }

        _feed!.SnapshotWritten(image.Offset + 1);
    }

    /// <summary>
    /// Handles a request to this replica: from another replica, or from an administrator to describe the quorum or
    /// change its voters.
    /// </summary>
    /// <returns>
    /// Null if there is no response: the quorum does not serve this request, or the replica has stopped.
    /// </returns>
    public async Task<IResponseMessage?> RequestAsync(IRequestMessage request, CancellationToken stopping) =>
        await ReceiveAsync(request).WaitAsync(stopping);

    /// <summary>Sends an administrator's request to the quorum's leader, on this node or another.</summary>
    /// <exception cref="NotControllerException">
    /// No leader is known, or the known one no longer leads. Nothing was done.
    /// </exception>
    /// <exception cref="TimeoutException">No response arrived. The request may still take effect.</exception>
    public async Task<TResponse> QueryLeaderAsync<TResponse>(IRequestMessage request, TimeSpan timeout)
        where TResponse : class, IResponseMessage
    {
        var status = Status;
        var response = status switch
        {
            { Role: QuorumRole.Leader } =>
                await RequestAsync(request, CancellationToken.None).WaitAsync(timeout, _environment.Clock),
            { Leader: { } leader } => await _transport.SendAsync(leader, request, timeout),
            _ => throw new NotControllerException("No leader of the metadata quorum is known."),
        };
        return response as TResponse
            ?? throw new TimeoutException($"The leader of the metadata quorum, {status.LeaderId}, does not respond.");
    }

    /// <summary>
    /// Updates <see cref="QuorumStatus.Replaced"/> on a follower by asking the leader. Without a response the old value
    /// stays.
    /// </summary>
    public async Task RequestReplacedAsync(TimeSpan timeout)
    {
        try
        {
            var response = await QueryLeaderAsync<DescribeQuorumResponse>(QuorumDescription.Request(), timeout);
            if (QuorumDescription.ReplicasOf(response) is { } replicas)
            {
                lock (_lock)
                {
                    _reportedReplaced = QuorumStatus.ReplacedAmong(replicas);
                }
            }
        }
        catch (Exception e) when (e is NotControllerException or TimeoutException)
        {
            // There is no leader at the moment, or it is out of reach.
        }
    }

    /// <inheritdoc cref="QuorumMachine.AddressOf"/>
    public QuorumPeer AddressOf(Voter voter)
    {
        lock (_lock)
        {
            return _machine.AddressOf(voter);
        }
    }

    /// <summary>Sends a <see cref="QuorumProbe"/>.</summary>
    /// <param name="directoryId">The directory that the peer is expected to have; empty for any.</param>
    public async Task<ProbeResult> ProbeAsync(QuorumPeer peer, Guid directoryId)
    {
        var self = _configuration.Self;
        var addressee = new ReplicaKey(peer.Id, directoryId);
        int senderId;
        LogLineage lineage;
        lock (_lock)
        {
            senderId = _machine.IsVoter ? self.Key.Id : -1;
            lineage = _machine.Log.Lineage;
        }

        var probe = QuorumProbe.CreateRequest(self.ClusterId, addressee, senderId, self.Endpoints, lineage);
        var timeout = TimeSpan.FromMilliseconds(_configuration.Settings.RequestTimeoutMs);
        return QuorumProbe.ReadResult(await _transport.SendAsync(peer, probe, timeout));
    }

    /// <summary>Hands over leadership if this replica leads, then flushes and closes the log.</summary>
    public async ValueTask DisposeAsync()
    {
        DriveMachine(machine => machine.ResignLeadership(NowMs));
        Task[] endEpochSends;
        lock (_lock)
        {
            endEpochSends = [.. _endEpochSends];
        }

        // This wait is bounded: each request has a timeout.
        await Task.WhenAll(endEpochSends);
        await StopAsync();
        _log.Close();
    }

    /// <summary>Stops as a crash would: nothing more is written, flushed or sent.</summary>
    public async ValueTask AbandonAsync()
    {
        await StopAsync();
        _log.Dispose();
    }

    /// <remarks>Not async: the transport blocks on the task, which must complete without the thread pool.</remarks>
    private Task<IResponseMessage?> ReceiveAsync(IRequestMessage request)
    {
        lock (_lock)
        {
            if (_stopped || _failure is not null)
            {
                return Task.FromResult<IResponseMessage?>(null);
            }

            if (request is DescribeQuorumRequest describe)
            {
                return Task.FromResult<IResponseMessage?>(QuorumDescription.Of(Status, describe));
            }

            var id = ++_lastRequestId;
            var reply = new TaskCompletionSource<IResponseMessage?>(TaskCreationOptions.RunContinuationsAsynchronously);
            _requests.Add(id, reply);
            DriveMachine(machine => machine.Receive(id, request, NowMs));
            return reply.Task;
        }
    }

    private bool TryDropOldestSnapshot()
    {
        lock (_lock)
        {
            if (_stopped || _failure is not null || !_machine.MayCutLog)
            {
                return false;
            }

            if (_log.TryDropOldest() is not { } first)
            {
                return false;
            }

            _machine.LogCut(first);
            return true;
        }
    }

    private async Task StopAsync()
    {
        lock (_lock)
        {
            if (_stopped)
            {
                return;
            }

            _stopped = true;
            foreach (var reply in _requests.Values)
            {
                reply.TrySetResult(null);
            }

            _requests.Clear();
        }

        await _timer.DisposeAsync();
        await _transport.DisposeAsync();
        await _disk.StopAsync();
        await _freezing;
        _incomingSnapshot?.Dispose();
        if (_feed is { } feed)
        {
            await feed.StopAsync();
        }
    }

    /// <summary>The only way into the machine: applies one input, then performs the resulting actions.</summary>
    private void DriveMachine(Action<QuorumMachine> input)
    {
        lock (_lock)
        {
            if (_stopped || _failure is not null)
            {
                return;
            }

            var wasRepairing = _machine.Log.Lost is not null;
            var before = Membership;
            try
            {
                ReportLateness();
                input(_machine);
                foreach (var output in _machine.Drain())
                {
                    PerformOutput(output);
                }

                ContinueAfterInput(wasRepairing);
            }
            catch (Exception e)
            {
                // Stop after a bug as after a disk failure: a replica in an unknown state must not vote or acknowledge.
                StopAfterFailure(e);
                return;
            }

            if (Membership != before)
            {
                _changed.Notify();
            }
        }
    }

    private void ContinueAfterInput(bool wasRepairing)
    {
        var log = _machine.Log;
        if (log.FlushedOffset < log.EndOffset)
        {
            _disk.Flush(log.Generation, log.EndOffset, log.ExtentOf(_configuration.Self.Key));
        }

        if (wasRepairing && log.Lost is null)
        {
            QuorumEvents.Repaired(_environment.Logger, log.FlushedOffset);
        }

        LogRoleChange();
        ScheduleTick(_machine.NextDeadlineMs);
    }

    private void ReportLateness()
    {
        var now = NowMs;
        if (now > _tickDueMs)
        {
            _machine.RecordLateness(now - _tickDueMs, now);
        }
    }

    private void ScheduleTick(long deadlineMs)
    {
        _tickDueMs = deadlineMs;
        var delay = deadlineMs == long.MaxValue
            ? Timeout.InfiniteTimeSpan
            : TimeSpan.FromMilliseconds(Math.Max(0, deadlineMs - NowMs));
        _timer.Change(delay, Timeout.InfiniteTimeSpan);
    }

    private void LogRoleChange()
    {
        if ((_loggedRole, _loggedEpoch) != (_machine.Role, _machine.Epoch))
        {
            _loggedRole = _machine.Role;
            _loggedEpoch = _machine.Epoch;
            QuorumEvents.RoleChanged(
                _environment.Logger,
                _configuration.Self.Key,
                _machine.Role,
                _machine.Epoch,
                _machine.LeaderId,
                _machine.Log.EndOffset);
        }
    }

    private void PerformOutput(QuorumOutput output)
    {
        switch (output)
        {
            case QuorumOutput.Send send:
                SendInBackground(send);
                break;
            case QuorumOutput.Respond response:
                CompleteRequest(response.RequestId, response.Response);
                break;
            case QuorumOutput.RespondWithRecords response:
                var bytes = _log.Read(response.FromOffset, _machine.Log.EndOffset, response.MaxBytes);
                response.Response.Responses[0].Partitions[0].Records = new Records(bytes);
                CompleteRequest(response.RequestId, response.Response);
                break;
            case QuorumOutput.RespondWithSnapshot response:
                if (response.Position == 0 && response.Snapshot == _machine.Log.Snapshot)
                {
                    _log.VerifySnapshot(response.Snapshot);
                }

                var (size, piece) = _log.ReadSnapshot(response.Snapshot, response.Position, response.MaxBytes);
                CompleteRequest(response.RequestId, response.Fill(size, piece));
                break;
            case QuorumOutput.Drop drop:
                CompleteRequest(drop.RequestId, null);
                break;
            case QuorumOutput.Append append:
                _log.Append(append.Batches.Span);
                break;
            case QuorumOutput.Truncate truncate:
                QuorumEvents.Truncated(_environment.Logger, _configuration.Self.Key, truncate.Offset, _machine.Epoch);
                WriteExtentBeforeTruncation();
                _log.TruncateTo(truncate.Offset);
                break;
            case QuorumOutput.BeginSnapshot begin:
                QuorumEvents.FetchingSnapshot(
                    _environment.Logger, _configuration.Self.Key, begin.Snapshot.FileName, _machine.Epoch);
                _incomingSnapshot = _log.BeginSnapshot(begin.Snapshot);
                break;
            case QuorumOutput.AppendSnapshotPiece append:
                _incomingSnapshot!.Append(append.Piece.Span);
                break;
            case QuorumOutput.DropSnapshot:
                _incomingSnapshot!.Dispose();
                _incomingSnapshot = null;
                break;
            case QuorumOutput.FreezeSnapshot:
                var part = _incomingSnapshot!;
                _incomingSnapshot = null;
                _freezing = _environment.Threads.RunOnOwnThread(() => FreezeFetchedSnapshot(part));
                break;
            case QuorumOutput.ReplaceLog replace:
                QuorumEvents.GoesOnFromSnapshot(
                    _environment.Logger, _configuration.Self.Key, replace.Snapshot.FileName, _machine.Epoch);
                _feed!.EnqueueSnapshot(_frozenSnapshot!);
                WriteExtentBeforeTruncation();
                _log.ResetTo(replace.Snapshot);
                break;
            case QuorumOutput.WriteElectionState write:
                _disk.Write(write.Version, write.State);
                break;
            case QuorumOutput.HighWatermarkMoved moved:
                while (_uncommitted.TryPeek(out var oldest) && oldest.EndOffset <= moved.Offset)
                {
                    CommitTimes.Add(_environment.Clock.GetElapsedTime(_uncommitted.Dequeue().At));
                }

                _feed!.EnqueueHighWatermark(moved.Offset);
                break;
            case QuorumOutput.BecameLeader became:
                _feed!.BecameLeader(became.Epoch);
                break;
            case QuorumOutput.LostLeadership:
                _uncommitted.Clear();
                _feed!.LostLeadership(cause: null);
                break;
        }
    }

    /// <summary>Stores the extent that the log will have after the truncation, and waits for the disk.</summary>
    /// <remarks>
    /// With the old extent, a restart would take the removed records for lost. The replica would then be no candidate,
    /// and refuse its vote to a voter that lacks them.
    /// </remarks>
    private void WriteExtentBeforeTruncation() =>
        _disk.WriteExtent(_machine.Log.Generation, _machine.Log.ExtentOf(_configuration.Self.Key));

    /// <summary>
    /// Validates a fetched snapshot, then makes it durable. Runs on its own thread, because it waits for the disk.
    /// </summary>
    private void FreezeFetchedSnapshot(SnapshotPart part)
    {
        using (part)
        {
            try
            {
                if (!part.TryRead(out var snapshot, out var problem))
                {
                    QuorumEvents.SnapshotRefused(
                        _environment.Logger, _configuration.Self.Key, part.Id.FileName, problem);
                    DriveMachine(machine => machine.SnapshotRejected(NowMs));
                    return;
                }

                var voters = QuorumLog.VotersOf(snapshot);
                part.Freeze();
                lock (_lock)
                {
                    _frozenSnapshot = snapshot;
                    DriveMachine(machine => machine.SnapshotFrozen(snapshot.Id, voters, NowMs));
                    _frozenSnapshot = null;
                }
            }
            catch (Exception e)
            {
                // The disk failed, or this version cannot read the image. The replica cannot continue without the
                // snapshot.
                StopAfterFailure(e);
            }
        }
    }

    private void CompleteRequest(long requestId, IResponseMessage? response)
    {
        if (_requests.Remove(requestId, out var reply))
        {
            reply.SetResult(response);
        }
    }

    private void SendInBackground(QuorumOutput.Send send)
    {
        var sending = SendAndReportAsync(send, TimeSpan.FromMilliseconds(_machine.GetTimeoutMs(send)));
        if (send.Request is EndQuorumEpochRequest)
        {
            _endEpochSends.RemoveAll(task => task.IsCompleted);
            _endEpochSends.Add(sending);
        }
    }

    private async Task SendAndReportAsync(QuorumOutput.Send send, TimeSpan timeout)
    {
        // Always yield, so that a quick response cannot re-enter the machine while its outputs are processed.
        var response = await _transport.SendAsync(send.To, send.Request, timeout)
            .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        DriveMachine(machine => machine.OnResponse(send, response, NowMs));
    }

    private void StopAfterFailure(Exception cause)
    {
        lock (_lock)
        {
            if (_failure is not null || _stopped)
            {
                return;
            }

            _failure = cause;

            // A failed disk is logged once, for its whole directory. A former member ends with a message of its own.
            if (cause is not (LogIOException or FormerMemberException) || MetadataDamagedException.IsCauseOf(cause))
            {
                QuorumEvents.Failed(_environment.Logger, _configuration.Self.Key, _machine.Epoch, cause);
            }

            foreach (var reply in _requests.Values)
            {
                reply.TrySetResult(null);
            }

            _requests.Clear();
            _feed?.LostLeadership(cause);
            _changed.Notify();
        }
    }
}
