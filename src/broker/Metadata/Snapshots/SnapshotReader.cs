using System.Diagnostics.CodeAnalysis;
using Milena.Metadata.Log;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Metadata.Snapshots;

/// <summary>A snapshot that was read from its header to its footer.</summary>
/// <param name="LastContainedTimestampMs">When the last record that it contains was written to the log.</param>
/// <param name="Voters">The quorum's voters; null if the snapshot names none.</param>
public sealed record Snapshot(
    SnapshotId Id, long LastContainedTimestampMs, IReadOnlyList<IMessage> Records, VotersRecord? Voters);

/// <summary>
/// Reads and validates a snapshot: CRCs, offsets, header and footer are checked before any record is returned.
/// </summary>
/// <remarks>Control records other than header, footer and voters are skipped. An instance reads one snapshot.</remarks>
public sealed class SnapshotReader
{
    private readonly List<IMessage> _records = [];
    private long _nextOffset;
    private long? _timestampMs;
    private VotersRecord? _voters;
    private bool _hasReadFooter;
    private bool _skipsData;

    /// <param name="problem">If the result is false: one sentence on how the file is torn or corrupt.</param>
    /// <exception cref="InvalidDataException">
    /// The bytes are intact, and a record in them is one that this version does not know.
    /// </exception>
    public static bool TryRead(
        IDiskFile file, long length, SnapshotId id, [NotNullWhen(true)] out Snapshot? snapshot, out string problem) =>
        TryRead(new SnapshotReader(), file, length, id, out snapshot, out problem);

    /// <summary>
    /// Validates the snapshot's bytes without decoding its metadata records, which saves time and memory.
    /// </summary>
    public static bool IsIntact(IDiskFile file, long length, SnapshotId id, out string problem) =>
        TryRead(new SnapshotReader { _skipsData = true }, file, length, id, out _, out problem);

    private static bool TryRead(
        SnapshotReader reader,
        IDiskFile file,
        long length,
        SnapshotId id,
        [NotNullWhen(true)] out Snapshot? snapshot,
        out string problem)
    {
        snapshot = null;
        for (long position = 0; position < length;)
        {
            if (!TryReadBatch(file, position, length, out var header, out var batch, out problem))
            {
                return false;
            }

            var batchProblem = reader.ConsumeBatch(header, batch);
            if (batchProblem is null && header.LeaderEpoch != id.Epoch)
            {
                batchProblem = "is of another epoch than the name says";
            }

            if (batchProblem is not null)
            {
                problem = $"The batch at byte {position} {batchProblem}.";
                return false;
            }

            position += batch.Length;
        }

        if (!reader._hasReadFooter)
        {
            problem = "It has no footer: it was not written to its end.";
            return false;
        }

        problem = "";
        snapshot = new Snapshot(id, reader._timestampMs!.Value, reader._records, reader._voters);
        return true;
    }

    /// <summary>
    /// The time of the last record that a snapshot contains, from its header alone; null when that is damaged.
    /// </summary>
    public static long? TryReadTimestamp(IDiskFile file, long length)
    {
        var reader = new SnapshotReader();
        return TryReadBatch(file, 0, length, out var header, out var batch, out _)
            && reader.ConsumeBatch(header, batch) is null
            ? reader._timestampMs
            : null;
    }

    private static bool TryReadBatch(
        IDiskFile file, long position, long length, out RecordBatchHeader header, out byte[] batch, out string problem)
    {
        batch = [];
        Span<byte> head = stackalloc byte[RecordBatchHeader.Size];
        if (file.Read(position, head) < head.Length
            || RecordBatchHeader.TryRead(head, out header) != ErrorCode.None
            || header.SizeInBytes > length - position)
        {
            header = default;
            problem = $"There is no whole batch at byte {position}.";
            return false;
        }

        batch = new byte[header.SizeInBytes];
        var intact = file.Read(position, batch) == batch.Length && RecordBatchHeader.ComputeCrc(batch) == header.Crc;
        problem = intact ? "" : $"The batch at byte {position} does not match its CRC.";
        return intact;
    }

    /// <returns>Null if the batch is valid at this position, otherwise what is wrong with it.</returns>
    private string? ConsumeBatch(in RecordBatchHeader header, byte[] batch)
    {
        if (_hasReadFooter)
        {
            return "stands behind the footer";
        }

        if (header.BaseOffset != _nextOffset)
        {
            return $"begins at offset {header.BaseOffset} and not at {_nextOffset}";
        }

        _nextOffset = header.NextOffset;
        if (_skipsData && !header.IsControl)
        {
            return null;
        }

        if (header.Codec == CompressionCodec.None)
        {
            return ConsumeRecords(header, batch.AsSpan(RecordBatchHeader.Size));
        }

        if (!Compression.TryDecompress(
            header.Codec,
            batch.AsSpan(RecordBatchHeader.Size),
            Compression.MaxDecompressedBound,
            out var unpacked,
            out var reason))
        {
            return $"cannot be unpacked: {reason}";
        }

        using (unpacked)
        {
            return ConsumeRecords(header, unpacked!.Span);
        }
    }

    private string? ConsumeRecords(in RecordBatchHeader header, ReadOnlySpan<byte> section)
    {
        var reader = new RecordReader(section);
        while (reader.TryRead(out var record))
        {
            var problem = header.IsControl ? ConsumeControlRecord(record) : ConsumeDataRecord(record);
            if (problem is not null)
            {
                return problem;
            }
        }

        return reader.Failed ? "holds a malformed record" : null;
    }

    private string? ConsumeControlRecord(in RecordView record)
    {
        var type = SnapshotBatches.TypeOf(record.Key);
        var isFirstRecord = _timestampMs is null;
        var isHeader = type == ControlRecordType.SnapshotHeader;
        if (isFirstRecord != isHeader)
        {
            return "holds a header that is not the first record, or a first record that is not the header";
        }

        if (isHeader)
        {
            var reader = new ProtocolReader(record.Value.ToArray());
            if (!SnapshotHeaderRecord.TryRead(ref reader, SnapshotHeaderRecord.HighestVersion, out var header))
            {
                return "holds a malformed header";
            }

            _timestampMs = header.LastContainedLogTimestamp;
        }

        if (type == ControlRecordType.KRaftVoters
            && !VotersRecord.TryRead(record.Value.ToArray(), VotersRecord.HighestVersion, out _voters))
        {
            return "holds a malformed voters record";
        }

        _hasReadFooter |= type == ControlRecordType.SnapshotFooter;
        return null;
    }

    private string? ConsumeDataRecord(in RecordView record)
    {
        if (_timestampMs is null)
        {
            return "stands before the header";
        }

        if (!MetadataRecords.TryDecode(record.Value.ToArray(), out var decoded))
        {
            throw new InvalidDataException(
                "The snapshot is intact, and holds a record that this version cannot read: it was written by a later one.");
        }

        _records.Add(decoded);
        return null;
    }
}
