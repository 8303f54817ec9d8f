using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Metadata.Quorum;

/// <summary>
/// The metadata in a stopped replica's files: the newest intact snapshot, and the log after it up to any damage.
/// </summary>
/// <remarks>
/// It includes records beyond the high watermark, because a leader may have committed them. Reading changes no file.
/// </remarks>
public sealed class IntactMetadata
{
    private readonly MetadataDelta _delta = new(MetadataImage.Empty);
    private readonly HashSet<Guid> _topicIds = [];

    private IntactMetadata()
    {
    }

    public MetadataImage Image => _delta.Apply(End.EndOffset - 1, End.Epoch);

    /// <summary>The epoch of the last intact record, and the offset after it.</summary>
    public EpochEnd End { get; private set; }

    /// <summary>The end that the checkpoint shows. If it is beyond <see cref="End"/>, records are damaged.</summary>
    public EpochEnd AcknowledgedEnd { get; private set; }

    /// <summary>When the last intact record was written; 0 if there is none.</summary>
    public long TimestampMs { get; private set; }

    public VoterSet Voters { get; private set; } = VoterSet.Empty;

    /// <summary>The ids of all topics in snapshot and log, also of those that the log has deleted.</summary>
    public IReadOnlySet<Guid> TopicIds => _topicIds;

    /// <param name="directory">The log directory that holds <c>__cluster_metadata-0</c>.</param>
    /// <exception cref="InvalidDataException">This version cannot read an intact record.</exception>
    public static IntactMetadata Read(IDisk disk, string directory)
    {
        var checkpoint = new QuorumCheckpointFile(disk, directory).Read();
        var metadata = new IntactMetadata { AcknowledgedEnd = checkpoint?.Log.End ?? default };
        var folder = MetadataHistory.FolderIn(directory);
        if (!disk.FolderExists(folder))
        {
            return metadata;
        }

        metadata.ApplyNewestSnapshot(new SnapshotFolder(disk, folder));

        // No CRC covers the epoch of a batch, and a raised one would make this log look like the most current.
        int?[] electionEpochs = [checkpoint?.Election.Epoch, new QuorumStateFile(disk, folder).TryRead()?.Epoch];
        var maxEpoch = electionEpochs.Max() ?? int.MaxValue;
        foreach (var segment in SegmentScan.OfFolder(disk, folder, header => header.LeaderEpoch <= maxEpoch))
        {
            metadata.ApplyBatches(disk.ReadAll(segment.Path).AsSpan(0, (int)segment.IntactBytes));
        }

        return metadata;
    }

    private void ApplyNewestSnapshot(SnapshotFolder snapshots)
    {
        foreach (var id in snapshots.All().Reverse())
        {
            if (snapshots.TryRead(id, out var snapshot, out _))
            {
                ApplyRecords(snapshot.Records);
                End = new EpochEnd(id.Epoch, id.EndOffset);
                TimestampMs = snapshot.LastContainedTimestampMs;
                Voters = QuorumLog.VotersOf(snapshot) ?? VoterSet.Empty;
                return;
            }
        }
    }

    /// <summary>Applies the batches that continue the metadata, so none below the snapshot or after a gap.</summary>
    private void ApplyBatches(ReadOnlySpan<byte> batches)
    {
        while (RecordBatchHeader.TryRead(batches, out var header) == ErrorCode.None)
        {
            if (header.BaseOffset == End.EndOffset && header.LeaderEpoch >= End.Epoch)
            {
                ApplyBatch(batches[..header.SizeInBytes], header);
            }

            batches = batches[header.SizeInBytes..];
        }
    }

    private void ApplyBatch(ReadOnlySpan<byte> batch, in RecordBatchHeader header)
    {
        if (header.IsControl && ControlRecords.VotersIn(batch, header) is { } declared)
        {
            Voters = declared.Voters;
        }

        ApplyRecords(CommittedRecords.Of(batch, header));
        End = new EpochEnd(header.LeaderEpoch, header.NextOffset);
        TimestampMs = header.MaxTimestamp;
    }

    private void ApplyRecords(IReadOnlyList<IMessage> records)
    {
        foreach (var record in records)
        {
            _delta.Replay(record);
        }

        _topicIds.UnionWith(records.OfType<TopicRecord>().Select(topic => topic.TopicId));
    }
}
