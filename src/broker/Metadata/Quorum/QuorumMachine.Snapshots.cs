using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Quorum;

/// <summary>
/// Snapshots: a leader serves its snapshot in pieces; a follower whose log ends below the leader's log start restarts
/// from it (KIP-630).
/// </summary>
/// <remarks>
/// A snapshot replaces the log only once it is durable under its final name, and only if the log does not already
/// contain it: otherwise acknowledged records above the snapshot would be lost. After a crash between the two steps,
/// opening the log applies the same rule.
/// </remarks>
public sealed partial class QuorumMachine
{
    /// <summary>
    /// The download progress of a snapshot. A complete snapshot stays here while it is being frozen, that is, verified
    /// and made durable under its final name.
    /// </summary>
    private sealed class IncomingSnapshot(SnapshotId id)
    {
        private long? _size;

        public SnapshotId Id => id;

        public long Position { get; private set; }

        public bool IsComplete => Position == _size;

        /// <summary>
        /// False for a piece that does not continue the previous one, or that belongs to another file.
        /// </summary>
        public bool TryAcceptChunk(long position, int bytes, long size)
        {
            if (position != Position || bytes <= 0 || bytes > size - position || (_size is { } known && known != size))
            {
                return false;
            }

            Position = position + bytes;
            _size = size;
            return true;
        }
    }

    private IncomingSnapshot? _incoming;
    private RequestSlot _fetchSnapshotSlot = new();

    /// <summary>
    /// Whether the current leader offered the incoming snapshot. Another leader may have other snapshots, or a log that
    /// reaches back far enough.
    /// </summary>
    private bool _isOffered;

    /// <summary>
    /// Also false while a complete snapshot is being frozen; the follower sends ordinary fetches meanwhile.
    /// </summary>
    private bool IsFetchingSnapshot => _isOffered && _incoming is { IsComplete: false };

    /// <summary>
    /// False while a fetched snapshot is being frozen. Retention would find it on the disk and cut the log there,
    /// although the log may end earlier or diverge from it.
    /// </summary>
    public bool MayCutLog => _incoming is not { IsComplete: true };

    /// <summary>This replica has written a snapshot of committed records to its disk.</summary>
    public void SnapshotWritten(SnapshotId snapshot) => _log.SnapshotWritten(snapshot);

    /// <summary>Records that the log prefix below <paramref name="snapshot"/> has been deleted.</summary>
    public void LogCut(SnapshotId snapshot) => _log.CutBelow(snapshot);

    /// <summary>
    /// Completes <see cref="QuorumOutput.FreezeSnapshot"/>: the snapshot is intact, and durable under its final name.
    /// </summary>
    /// <param name="voters">The snapshot's voters; null if it names none.</param>
    public void SnapshotFrozen(SnapshotId snapshot, VoterSet? voters, long nowMs)
    {
        _now = Math.Max(_now, nowMs);
        _incoming = null;
        _isOffered = false;
        if (snapshot.EndOffset <= HighWatermark || _log.Holds(snapshot))
        {
            _log.SnapshotWritten(snapshot);
        }
        else
        {
            ReplaceLogWithSnapshot(snapshot, voters);
        }

        MoveHighWatermark(snapshot.EndOffset);
        _fetchSlot.SetEarliestSendTime(_now);
        RunDueSteps();
    }

    /// <summary>The fetched snapshot was invalid and has been deleted.</summary>
    public void SnapshotRejected(long nowMs)
    {
        _now = Math.Max(_now, nowMs);
        _incoming = null;
        _isOffered = false;
        _fetchSlot.SetEarliestSendTime(_now + _settings.FetchTimeoutMs / 2);
        RunDueSteps();
    }

    private void ReplaceLogWithSnapshot(SnapshotId snapshot, VoterSet? voters)
    {
        if (Role == QuorumRole.Leader)
        {
            throw new InvalidDataException(
                $"This replica leads epoch {Epoch} without the decided records below offset {snapshot.EndOffset}.");
        }

        _log.StartAt(snapshot, voters);
        _outputs.Add(new QuorumOutput.ReplaceLog(snapshot));
        // Discard a fetch in flight: it describes the old log, and its response would be applied to the new one.
        _fetchSlot = new RequestSlot();
    }

    private void AcceptSnapshotOffer(SnapshotId offered)
    {
        if (offered.EndOffset <= HighWatermark)
        {
            throw new InvalidDataException(
                $"The leader {LeaderId} of epoch {Epoch} has nothing but a snapshot up to offset {offered.EndOffset}, "
                + $"where {HighWatermark} is decided.");
        }

        if (_incoming is not { IsComplete: true } && _incoming?.Id != offered)
        {
            DropIncompleteSnapshot();
            _incoming = new IncomingSnapshot(offered);
            _outputs.Add(new QuorumOutput.BeginSnapshot(offered));
        }

        _isOffered = true;
    }

    /// <summary>
    /// Drops an incomplete snapshot. A snapshot that is being frozen is kept; <see cref="SnapshotFrozen"/> later
    /// compares it with the log.
    /// </summary>
    private void DropIncompleteSnapshot()
    {
        if (_incoming is { IsComplete: false } incoming)
        {
            _outputs.Add(new QuorumOutput.DropSnapshot(incoming.Id));
            _incoming = null;
            _isOffered = false;
        }
    }

    private void FetchSnapshotChunk()
    {
        if (IsElectionStateDurable && _fetchSnapshotSlot.IsDue(_now))
        {
            _fetchSentMs = _now;
            SendRequest(_fetchSnapshotSlot, _leader!.Value,
                QuorumMessages.FetchSnapshot(
                    _self.ClusterId, _self.Key, Epoch, _incoming!.Id, _incoming.Position, _settings));
        }
    }

    private void OnFetchSnapshotResponse(QuorumOutput.Send sent, FetchSnapshotResponse? response)
    {
        var isCurrent = _fetchSnapshotSlot.TryEnd(sent.Token, _now + _settings.RetryBackoffMs);
        if (response is not { ErrorCode: ErrorCode.None } || QuorumMessages.Partition(response) is not { } result)
        {
            return;
        }

        var leaderId = result.CurrentLeader.LeaderId;
        var reportedEndpoint = response.NodeEndpoints.Find(endpoint => endpoint.NodeId == leaderId);
        QuorumPeer? reportedLeader = reportedEndpoint is null
            ? null
            : new QuorumPeer(reportedEndpoint.NodeId, reportedEndpoint.Host, reportedEndpoint.Port);
        AdoptEpochAndLeader(result.CurrentLeader.LeaderEpoch, ResolveLeaderAddress(leaderId, reportedLeader));
        if (isCurrent && IsFollowing(leaderId, result.CurrentLeader.LeaderEpoch) && IsFetchingSnapshot)
        {
            AppendSnapshotChunk(result);
        }
    }

    private void AppendSnapshotChunk(FetchSnapshotResponse.PartitionSnapshot response)
    {
        var incoming = _incoming!;
        var piece = response.UnalignedRecords.Memory;
        if (response.ErrorCode != ErrorCode.None
            || incoming.Id != new SnapshotId(response.SnapshotId.EndOffset, response.SnapshotId.Epoch)
            || piece.Length > _settings.FetchMaxBytes
            || !incoming.TryAcceptChunk(response.Position, piece.Length, response.Size))
        {
            // The leader no longer has this snapshot, or the chunk is invalid. The next fetch gets a new offer.
            DropIncompleteSnapshot();
            _fetchSlot.SetEarliestSendTime(_now + _settings.RetryBackoffMs);
            return;
        }

        _outputs.Add(new QuorumOutput.AppendSnapshotPiece(incoming.Id, piece));
        OnLeaderContact();
        _fetchSnapshotSlot.SetEarliestSendTime(_now);
        if (incoming.IsComplete)
        {
            _outputs.Add(new QuorumOutput.FreezeSnapshot(incoming.Id));
            _fetchSlot.SetEarliestSendTime(_now + _settings.FetchMaxWaitMs);
        }
    }

    private void OnFetchSnapshot(long requestId, FetchSnapshotRequest request)
    {
        if (QuorumMessages.Partition(request) is not { } partitionRequest)
        {
            _outputs.Add(new QuorumOutput.Drop(requestId));
            return;
        }

        var snapshot = new SnapshotId(partitionRequest.SnapshotId.EndOffset, partitionRequest.SnapshotId.Epoch);
        var error = partitionRequest.Position < 0
            ? ErrorCode.PositionOutOfRange
            : ValidateFetch(request.ClusterId, request.ReplicaId, partitionRequest.CurrentLeaderEpoch);
        var response = CreateFetchSnapshotResponse(error ?? ErrorCode.None, partitionRequest);
        if (error is not null)
        {
            response.ErrorCode = ToTopLevelError(error.Value);
            RespondWhenDurable(requestId, response);
            return;
        }

        if (request.ReplicaId >= 0)
        {
            var replica = new ReplicaKey(request.ReplicaId, partitionRequest.ReplicaDirectoryId);
            _leadership!.TryRecordFetch(
                replica, _log.Voters.Contains(replica), ackedOffset: null, _log.EndOffset, _now, _settings.MaxReplicas);
        }

        var maxBytes = Math.Clamp(request.MaxBytes, 1, _settings.FetchMaxBytes);
        _outputs.Add(
            new QuorumOutput.RespondWithSnapshot(requestId, response, snapshot, partitionRequest.Position, maxBytes));
    }

    private FetchSnapshotResponse CreateFetchSnapshotResponse(
        ErrorCode error, FetchSnapshotRequest.PartitionSnapshot partitionRequest) => new()
        {
            Topics = [new()
        {
            Name = QuorumMessages.Topic,
            Partitions = [new()
            {
                ErrorCode = error,
                SnapshotId = new()
                {
                    EndOffset = partitionRequest.SnapshotId.EndOffset,
                    Epoch = partitionRequest.SnapshotId.Epoch,
                },
                CurrentLeader = new() { LeaderId = LeaderId ?? -1, LeaderEpoch = Epoch },
                Position = partitionRequest.Position,
                UnalignedRecords = Records.Empty,
            }],
        }],
            NodeEndpoints = GetLeaderAddress() is { } at
                ? [new() { NodeId = at.Id, Host = at.Host, Port = at.Port }]
                : [],
        };
}
