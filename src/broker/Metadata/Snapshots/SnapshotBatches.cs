using System.Buffers.Binary;
using Milena.Metadata.Log;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Snapshots;

/// <summary>
/// A snapshot's bytes, batch by batch: a control batch with the header and the quorum's voters, batches of metadata
/// records, a control batch with the footer.
/// </summary>
/// <remarks>
/// Offsets count within the snapshot, from 0 without gaps; every batch carries the snapshot's epoch. A control record's
/// key is two int16, version 0 and its type; its value is the record of KIP-630. The records are enumerated once, and
/// only one batch is held in memory.
/// </remarks>
public static class SnapshotBatches
{
    /// <summary>
    /// A batch is closed when it has reached this size: small enough to hold in memory many times over.
    /// </summary>
    public const int BatchBytes = 256 << 10;

    private const int KeyBytes = 4;
    private const short KRaftVersion = 1;

    /// <param name="lastContainedTimestampMs">
    /// When the last record that the snapshot contains was written to the log.
    /// </param>
    /// <param name="voters">
    /// The quorum's voters, if any. They are stored because the log that declared them may be deleted (KIP-853).
    /// </param>
    public static IEnumerable<byte[]> Of(
        SnapshotId id, long lastContainedTimestampMs, IEnumerable<IMessage> records, VotersRecord? voters = null)
    {
        var header = (ControlRecordType.SnapshotHeader,
            (IMessage)new SnapshotHeaderRecord { LastContainedLogTimestamp = lastContainedTimestampMs });
        (ControlRecordType, IMessage)[] headerRecords = voters is null
            ? [header]
            : [header, (ControlRecordType.KRaftVersion, new KRaftVersionRecord { KRaftVersion = KRaftVersion }),
                (ControlRecordType.KRaftVoters, voters)];
        yield return BuildControlBatch(id, 0, lastContainedTimestampMs, headerRecords);
        var nextOffset = (long)headerRecords.Length;
        RecordBatchBuilder? batch = null;
        try
        {
            foreach (var record in records)
            {
                batch ??= new RecordBatchBuilder { BaseOffset = nextOffset, LeaderEpoch = id.Epoch };
                batch.Add(lastContainedTimestampMs, null, MetadataRecords.Encode(record));
                if (batch.UncompressedBytes >= BatchBytes)
                {
                    nextOffset += batch.RecordCount;
                    yield return BuildAndReleaseBatch(ref batch);
                }
            }

            if (batch is not null)
            {
                nextOffset += batch.RecordCount;
                yield return BuildAndReleaseBatch(ref batch);
            }
        }
        finally
        {
            batch?.Dispose();
        }

        yield return BuildControlBatch(
            id, nextOffset, lastContainedTimestampMs, (ControlRecordType.SnapshotFooter, new SnapshotFooterRecord()));
    }

    /// <summary>
    /// The type of control record that a key names; null if this version does not know the key's format.
    /// </summary>
    internal static ControlRecordType? TypeOf(ReadOnlySpan<byte> key) =>
        key.Length == KeyBytes ? (ControlRecordType)BinaryPrimitives.ReadInt16BigEndian(key[2..]) : null;

    private static byte[] BuildAndReleaseBatch(ref RecordBatchBuilder? batch)
    {
        using var finished = batch!;
        batch = null;
        return finished.Build();
    }

    /// <remarks>These control records exist only in version 0.</remarks>
    private static byte[] BuildControlBatch(
        SnapshotId id, long offset, long timestampMs, params (ControlRecordType Type, IMessage Record)[] records)
    {
        using var builder = new RecordBatchBuilder { BaseOffset = offset, LeaderEpoch = id.Epoch, IsControl = true };
        foreach (var (type, record) in records)
        {
            var key = new byte[KeyBytes];
            BinaryPrimitives.WriteInt16BigEndian(key.AsSpan(2), (short)type);
            builder.Add(timestampMs, key, MessageBuffer.Encode(record, version: 0));
        }

        return builder.Build();
    }
}
