using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Quorum;

/// <summary>An action that the machine requests. The driver performs exactly these actions, in order.</summary>
public closed record QuorumOutput
{
    private QuorumOutput()
    {
    }

    /// <summary>
    /// Ends in exactly one call of <see cref="QuorumMachine.OnResponse"/>: with the response, or with null when there
    /// was none in time.
    /// </summary>
    public sealed record Send(long Token, QuorumPeer To, IRequestMessage Request) : QuorumOutput;

    public sealed record Respond(long RequestId, IResponseMessage Response) : QuorumOutput;

    /// <summary>
    /// Like <see cref="Respond"/>, but the driver first fills in the records from the log as it is now.
    /// </summary>
    public sealed record RespondWithRecords(long RequestId, FetchResponse Response, long FromOffset, int MaxBytes)
        : QuorumOutput;

    /// <summary>Like <see cref="Respond"/>, but the driver first calls <see cref="Fill"/>.</summary>
    public sealed record RespondWithSnapshot(
        long RequestId, FetchSnapshotResponse Response, SnapshotId Snapshot, long Position, int MaxBytes)
        : QuorumOutput
    {
        /// <param name="size">The size of the whole snapshot; null if it does not exist.</param>
        /// <param name="piece">The snapshot's bytes at <see cref="Position"/>; empty past its end.</param>
        public FetchSnapshotResponse Fill(long? size, byte[] piece)
        {
            var partition = Response.Topics[0].Partitions[0];
            partition.ErrorCode = (size, piece) switch
            {
                (null, _) => ErrorCode.SnapshotNotFound,
                (_, []) => ErrorCode.PositionOutOfRange,
                _ => ErrorCode.None,
            };
            partition.Size = size ?? 0;
            partition.UnalignedRecords = new Records(piece);
            return Response;
        }
    }

    /// <summary>
    /// The request is invalid, or there are too many. It gets no response, and the driver should close its connection.
    /// </summary>
    public sealed record Drop(long RequestId) : QuorumOutput;

    /// <summary>
    /// Append whole batches, with offsets and epochs set. Flush them soon, then call
    /// <see cref="QuorumMachine.Flushed"/>.
    /// </summary>
    public sealed record Append(ReadOnlyMemory<byte> Batches) : QuorumOutput;

    public sealed record Truncate(long Offset) : QuorumOutput;

    /// <summary>
    /// Pieces of a snapshot follow. An earlier snapshot that was neither frozen nor dropped is discarded.
    /// </summary>
    public sealed record BeginSnapshot(SnapshotId Snapshot) : QuorumOutput;

    public sealed record AppendSnapshotPiece(SnapshotId Snapshot, ReadOnlyMemory<byte> Piece) : QuorumOutput;

    /// <summary>
    /// All pieces have arrived. Check the bytes, make them durable under their final name and call
    /// <see cref="QuorumMachine.SnapshotFrozen"/>; or delete them and call
    /// <see cref="QuorumMachine.SnapshotRejected"/>.
    /// </summary>
    public sealed record FreezeSnapshot(SnapshotId Snapshot) : QuorumOutput;

    public sealed record DropSnapshot(SnapshotId Snapshot) : QuorumOutput;

    /// <summary>
    /// Empty the log and restart it at the end of a frozen snapshot. The listener gets the snapshot's image instead of
    /// the records.
    /// </summary>
    public sealed record ReplaceLog(SnapshotId Snapshot) : QuorumOutput;

    /// <summary>
    /// Write the state, then call <see cref="QuorumMachine.ElectionStateWritten"/>. Of several pending states, only the
    /// last must be written.
    /// </summary>
    public sealed record WriteElectionState(long Version, ElectionState State) : QuorumOutput;

    /// <summary>
    /// All records below the offset are committed. The offset never decreases while the process runs.
    /// </summary>
    public sealed record HighWatermarkMoved(long Offset) : QuorumOutput;

    /// <summary>This replica leads, and the high watermark covers all that earlier leaders committed.</summary>
    public sealed record BecameLeader(int Epoch) : QuorumOutput;

    public sealed record LostLeadership(int Epoch) : QuorumOutput;
}
