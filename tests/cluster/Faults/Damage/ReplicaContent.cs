using Milena.Model;
using Milena.Support;

namespace Milena.Faults.Damage;

/// <summary>What the segment files of one replica hold, read while its node may run.</summary>
public sealed class ReplicaContent
{
    /// <summary>
    /// The last offset of each entry: of each key where the log is compacted, otherwise of each batch.
    /// </summary>
    private readonly Dictionary<string, long> _entries = [];

    /// <summary>
    /// These may replace a key's record. No replica must have them, because each drops aborted ones at its own time.
    /// </summary>
    private readonly Dictionary<string, long> _transactional = [];
    private readonly bool _isCompacted;

    private ReplicaContent(bool isCompacted) => _isCompacted = isCompacted;

    public long EndOffset { get; private set; }

    /// <exception cref="InvalidDataException">
    /// A file holds bytes that are no intact batch, or offsets do not ascend.
    /// </exception>
    /// <exception cref="IOException">A file went away meanwhile.</exception>
    public static ReplicaContent Read(string folder, bool isCompacted)
    {
        var content = new ReplicaContent(isCompacted);
        foreach (var path in Directory.GetFiles(folder, "*.log").Order(StringComparer.Ordinal))
        {
            content.AddSegment(path);
        }

        return content;
    }

    /// <summary>
    /// The first offset of another replica whose record this one lacks; null if none. A later record of a key replaces
    /// it.
    /// </summary>
    public long? FirstLacking(ReplicaContent other) =>
        other._entries
            .Where(
                entry => Math.Max(
                    _entries.GetValueOrDefault(entry.Key, -1), _transactional.GetValueOrDefault(entry.Key, -1))
                    < entry.Value)
            .Min(entry => (long?)entry.Value);

    private void AddSegment(string path)
    {
        var bytes = SegmentFile.ReadWithoutPadding(path);
        for (var position = 0; position < bytes.Length;)
        {
            var rest = bytes.AsSpan(position);
            var isIntact = RecordBatchHeader.TryRead(rest, out var header) == ErrorCode.None
                && header.SizeInBytes <= rest.Length
                && RecordBatchHeader.ComputeCrc(rest[..header.SizeInBytes]) == header.Crc;
            if (!isIntact || header.BaseOffset < EndOffset)
            {
                throw new InvalidDataException($"{path} is damaged at byte {position}");
            }

            AddBatch(header, rest[RecordBatchHeader.Size..header.SizeInBytes]);
            EndOffset = header.NextOffset;
            position += header.SizeInBytes;
        }
    }

    private void AddBatch(in RecordBatchHeader header, ReadOnlySpan<byte> records)
    {
        if (!_isCompacted)
        {
            _entries[$"{header.BaseOffset} {header.LeaderEpoch} {header.Crc}"] = header.BaseOffset;
        }
        else if (!header.IsControl && header.Codec == CompressionCodec.None)
        {
            var entries = header.IsTransactional ? _transactional : _entries;
            var reader = new RecordReader(records);
            while (reader.TryRead(out var record))
            {
                entries[Convert.ToHexString(record.Key)] = header.BaseOffset + record.OffsetDelta;
            }
        }
    }
}
