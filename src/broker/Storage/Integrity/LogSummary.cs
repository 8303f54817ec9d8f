using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Milena.Model;

namespace Milena.Storage;

/// <summary>The state of a segment's indexes. Valid only while the segment has this base offset and size.</summary>
internal readonly record struct SegmentSummary(
    long BaseOffset, int Size, int OffsetEntries, long LargestTimestamp, uint TransactionsChecksum)
{
    public static SegmentSummary Of(Segment segment) =>
        new(segment.BaseOffset, segment.Size, segment.Offsets.Count, segment.LargestTimestamp, segment.Transactions.Checksum);
}

/// <summary>
/// The file <c>log-summary</c>: checksums for those files of a partition that have none in Kafka's formats. Kafka
/// ignores it.
/// </summary>
/// <remarks>
/// ASCII lines of decimal numbers, separated by spaces:
/// <code>
/// first line     Version GapsBelow EpochsChecksum Incompleteness ExpectedEndOffset
/// each segment   BaseOffset Size OffsetEntries LargestTimestamp TransactionsChecksum
/// last line      CRC-32C of all lines before
/// </code>
/// Incompleteness is 0 for a complete log, and otherwise 1 plus <see cref="LostCommittedEndOffset"/>.
/// The file may be missing or out of date, as after a crash. A mismatch therefore only makes the log check or rebuild
/// something, and never drops a record.
/// </remarks>
/// <param name="GapsBelow">
/// Up to this offset Kafka's cleaner has left gaps between segments. Elsewhere such a gap is damage.
/// </param>
/// <param name="MayBeIncomplete"><inheritdoc cref="LogCompleteness.MayBeIncomplete"/></param>
/// <param name="ExpectedEndOffset"><inheritdoc cref="LogCompleteness.ExpectedEndOffset"/></param>
internal sealed record LogSummary(
    long GapsBelow,
    uint EpochsChecksum,
    bool MayBeIncomplete,
    long ExpectedEndOffset,
    ImmutableArray<SegmentSummary> Segments)
{
    private const int Version = 0;
    private const int FieldsPerLine = 5;

    /// <summary>The offset below which the records of the log's lost end were committed; 0 if none was.</summary>
    public long LostCommittedEndOffset { get; init; }

    /// <summary>Null if the file is missing or damaged.</summary>
    public static LogSummary? TryRead(IDisk disk, string folder)
    {
        var path = Path.Combine(folder, LogFiles.Summary);
        if (!disk.FileExists(path))
        {
            return null;
        }

        var bytes = disk.ReadAll(path).AsSpan();
        var checksumLineStart = bytes.TrimEnd((byte)'\n').LastIndexOf((byte)'\n') + 1;
        var body = bytes[..checksumLineStart];
        if (body.IsEmpty || !bytes[checksumLineStart..].SequenceEqual(CreateChecksumLine(body)))
        {
            return null;
        }

        var lines = Encoding.ASCII.GetString(body).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var rows = lines.Select(ParseLine).ToList();
        if (rows[0] is not [Version, var gapsBelow, var epochsChecksum, var incompleteness, var expectedEndOffset])
        {
            return null;
        }

        if (rows.Exists(row => row.Length != FieldsPerLine))
        {
            return null;
        }

        var segments = rows.Skip(1).Select(ToSegmentSummary);
        return new LogSummary(gapsBelow, (uint)epochsChecksum, incompleteness != 0, expectedEndOffset, [.. segments])
        {
            LostCommittedEndOffset = Math.Max(0, incompleteness - 1),
        };
    }

    /// <summary>Does nothing if the file has this content.</summary>
    public void Write(IDisk disk, string folder, bool sync)
    {
        var text = new StringBuilder();
        var incompleteness = MayBeIncomplete ? 1 + LostCommittedEndOffset : 0;
        text.Append(
            CultureInfo.InvariantCulture,
            $"{Version} {GapsBelow} {EpochsChecksum} {incompleteness} {ExpectedEndOffset}\n");
        foreach (var (baseOffset, size, entries, timestamp, transactions) in Segments)
        {
            text.Append(CultureInfo.InvariantCulture, $"{baseOffset} {size} {entries} {timestamp} {transactions}\n");
        }
        var body = Encoding.ASCII.GetBytes(text.ToString());
        byte[] bytes = [.. body, .. CreateChecksumLine(body)];
        var path = Path.Combine(folder, LogFiles.Summary);
        var isUnchanged = disk.FileLength(path) == bytes.Length && disk.ReadAll(path).AsSpan().SequenceEqual(bytes);
        if (!isUnchanged)
        {
            disk.Replace(path, bytes, sync);
        }
    }

    private static long[] ParseLine(string line) =>
        Array.ConvertAll(line.Split(' '), field => long.Parse(field, CultureInfo.InvariantCulture));

    private static SegmentSummary ToSegmentSummary(long[] row) => new(
        BaseOffset: row[0],
        Size: (int)row[1],
        OffsetEntries: (int)row[2],
        LargestTimestamp: row[3],
        TransactionsChecksum: (uint)row[4]);

    private static byte[] CreateChecksumLine(ReadOnlySpan<byte> body) =>
        Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{Crc32C.Compute(body)}\n"));
}
