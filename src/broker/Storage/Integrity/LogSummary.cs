using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Milena.Model;

namespace Milena.Storage;

/// <summary>What a segment's indexes said when they were written. It holds only while the segment has this base offset and size.</summary>
internal readonly record struct SegmentSummary(long BaseOffset, int Size, int OffsetEntries, long LargestTimestamp, uint TransactionsChecksum)
{
    public static SegmentSummary Of(Segment segment) =>
        new(segment.BaseOffset, segment.Size, segment.Offsets.Count, segment.LargestTimestamp, segment.Transactions.Checksum);
}

/// <summary>The file <c>log-summary</c>: checksums for those files of a partition that have none in Kafka's formats. Kafka ignores it.</summary>
/// <remarks>
/// Lines of numbers: the fields of the log, those of each segment, and last a CRC-32C of all lines before. The file may be missing or out of date, as
/// after a crash. A mismatch therefore only makes the log check or rebuild something, and never drops a record.
/// </remarks>
/// <param name="GapsBelow">Up to this offset Kafka's cleaner has left gaps between segments. Elsewhere such a gap is damage.</param>
/// <param name="MayBeIncomplete"><inheritdoc cref="Log.MayBeIncomplete"/></param>
/// <param name="ExpectedEndOffset"><inheritdoc cref="Log.ExpectedEndOffset"/></param>
internal sealed record LogSummary(
    long GapsBelow, uint EpochsChecksum, bool MayBeIncomplete, long ExpectedEndOffset, ImmutableArray<SegmentSummary> Segments)
{
    private const int Version = 0;
    private const int Fields = 5;

    /// <summary>Null if the file is missing or damaged.</summary>
    public static LogSummary? TryRead(IDisk disk, string folder)
    {
        var path = Path.Combine(folder, LogFiles.Summary);
        if (!disk.FileExists(path)) return null;
        var bytes = disk.ReadAll(path).AsSpan();
        var body = bytes[..(bytes.TrimEnd((byte)'\n').LastIndexOf((byte)'\n') + 1)];
        if (body.IsEmpty || !bytes[body.Length..].SequenceEqual(ChecksumLine(body))) return null;
        var rows = Encoding.ASCII.GetString(body).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => Array.ConvertAll(line.Split(' '), field => long.Parse(field, CultureInfo.InvariantCulture))).ToList();
        if (rows[0] is not [Version, var gapsBelow, var epochs, var incomplete, var expectedEnd] || rows.Exists(row => row.Length != Fields))
            return null;
        var segments = rows.Skip(1).Select(row => new SegmentSummary(row[0], (int)row[1], (int)row[2], row[3], (uint)row[4]));
        return new LogSummary(gapsBelow, (uint)epochs, incomplete != 0, expectedEnd, [.. segments]);
    }

    /// <summary>Does nothing if the file has this content.</summary>
    public void Write(IDisk disk, string folder, bool sync)
    {
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"{Version} {GapsBelow} {EpochsChecksum} {(MayBeIncomplete ? 1 : 0)} {ExpectedEndOffset}\n");
        foreach (var (baseOffset, size, entries, timestamp, transactions) in Segments)
        {
            text.Append(CultureInfo.InvariantCulture, $"{baseOffset} {size} {entries} {timestamp} {transactions}\n");
        }
        var body = Encoding.ASCII.GetBytes(text.ToString());
        byte[] bytes = [.. body, .. ChecksumLine(body)];
        var path = Path.Combine(folder, LogFiles.Summary);
        if (disk.FileLength(path) != bytes.Length || !disk.ReadAll(path).AsSpan().SequenceEqual(bytes)) disk.Replace(path, bytes, sync);
    }

    private static byte[] ChecksumLine(ReadOnlySpan<byte> body) =>
        Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{Crc32C.Compute(body)}\n"));
}
