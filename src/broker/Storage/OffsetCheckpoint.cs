using System.Globalization;
using System.Text;
using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Storage;

/// <summary>A log directory's file of one offset per partition, lines of "topic partition offset".</summary>
/// <remarks>
/// One changed digit could delete records or skip their recovery, and Kafka's format has no checksum. So the last line
/// holds one, as the offset of a partition whose name no topic can have. Kafka ignores that line, and drops it when
/// it writes the file.
/// </remarks>
public sealed class OffsetCheckpoint(IDisk disk, string directory, string name, ILogger logger)
{
    public const string RecoveryPoints = "recovery-point-offset-checkpoint";
    public const string LogStartOffsets = "log-start-offset-checkpoint";
    public const string HighWatermarks = "replication-offset-checkpoint";
    public const string CleanedOffsets = "cleaner-offset-checkpoint";

    private const string ChecksumTopic = "#crc32c";

    private readonly string _path = Path.Combine(directory, name);

    /// <summary>Whether the file had a checksum when it was read.</summary>
    internal bool HasChecksum { get; private set; }

    /// <summary>
    /// The offsets last written. Empty if the file is missing or damaged, because the offsets only save work. Damage is
    /// logged.
    /// </summary>
    public Dictionary<TopicPartition, long> Read() => TryRead() ?? [];

    /// <summary>As <see cref="Read"/>; null when the file is missing, empty or damaged.</summary>
    internal Dictionary<TopicPartition, long>? TryRead()
    {
        // Kafka creates its checkpoints empty.
        if (disk.FileLength(_path) == 0)
        {
            return null;
        }

        var offsets = TryParseFile();
        if (offsets is null)
        {
            StorageEvents.Unreadable(logger, _path);
        }

        return offsets;
    }

    /// <summary>Replaces the file and syncs it. Blocks on the disk, so do not call it on an actor's thread.</summary>
    public void Write(IEnumerable<KeyValuePair<TopicPartition, long>> offsets)
    {
        // Avoid a string per line: with many partitions, those strings would survive a garbage collection.
        var text = new StringBuilder();
        var count = 0;
        foreach (var (partition, offset) in offsets)
        {
            text.Append(CultureInfo.InvariantCulture, $"{partition.Topic} {partition.Partition} {offset}\n");
            count++;
        }
        var lines = Encoding.UTF8.GetBytes(text.ToString());
        var checksum = Encoding.UTF8.GetBytes(CreateChecksumLine(lines.AsSpan().TrimEnd((byte)'\n')) + '\n');
        var header = Encoding.UTF8.GetBytes(TextCheckpoint.FormatHeader(count + 1));
        disk.Replace(_path, [.. header, .. lines, .. checksum], sync: true);
    }

    /// <returns>Null if the file is damaged.</returns>
    private Dictionary<TopicPartition, long>? TryParseFile()
    {
        var entries = TextCheckpoint.TryRead(disk, _path, fields: 3);
        HasChecksum = entries is [.., [ChecksumTopic, _, _]];
        if (entries is null)
        {
            return null;
        }

        if (HasChecksum)
        {
            var lines = entries.ConvertAll(entry => string.Join(' ', entry));
            var body = Encoding.UTF8.GetBytes(string.Join('\n', lines[..^1]));
            if (lines[^1] != CreateChecksumLine(body))
            {
                return null;
            }

            entries = entries[..^1];
        }

        var offsets = new Dictionary<TopicPartition, long>();
        foreach (var entry in entries)
        {
            if (!TextCheckpoint.TryParseInt(entry[1], out var partition))
            {
                return null;
            }

            if (!TextCheckpoint.TryParseLong(entry[2], out var offset) || offset < 0)
            {
                return null;
            }

            offsets[new TopicPartition(entry[0], partition)] = offset;
        }

        return offsets;
    }

    private static string CreateChecksumLine(ReadOnlySpan<byte> lines) =>
        string.Create(CultureInfo.InvariantCulture, $"{ChecksumTopic} 0 {Crc32C.Compute(lines)}");
}
