using System.Globalization;

namespace Milena.Metadata.Snapshots;

/// <summary>
/// Identifies a snapshot. The snapshot covers all metadata records below <c>EndOffset</c>, and <c>Epoch</c> is the
/// leader epoch of the last of those records.
/// </summary>
/// <remarks>File names follow Kafka: <c>{end offset, 20 digits}-{epoch, 10 digits}.checkpoint</c>.</remarks>
public readonly record struct SnapshotId(long EndOffset, int Epoch) : IComparable<SnapshotId>
{
    public const string Suffix = ".checkpoint";
    private const int OffsetDigits = 20;
    private const int EpochDigits = 10;

    public string FileName => string.Create(CultureInfo.InvariantCulture, $"{EndOffset:D20}-{Epoch:D10}{Suffix}");

    /// <summary>
    /// Parses the id from a file name. False for any other file, including a snapshot that is still being written.
    /// </summary>
    public static bool TryParse(string path, out SnapshotId id)
    {
        id = default;
        var name = Path.GetFileName(path.AsSpan());
        if (name.Length != OffsetDigits + 1 + EpochDigits + Suffix.Length
            || name[OffsetDigits] != '-'
            || !name.EndsWith(Suffix, StringComparison.Ordinal))
        {
            return false;
        }

        // & does not short-circuit, so both out variables are assigned.
        var parsed = long.TryParse(
            name[..OffsetDigits], NumberStyles.None, CultureInfo.InvariantCulture, out var endOffset)
            & int.TryParse(
                name.Slice(OffsetDigits + 1, EpochDigits),
                NumberStyles.None,
                CultureInfo.InvariantCulture,
                out var epoch);
        id = new SnapshotId(endOffset, epoch);
        return parsed;
    }

    public int CompareTo(SnapshotId other) => (EndOffset, Epoch).CompareTo((other.EndOffset, other.Epoch));

    public static bool operator <(SnapshotId left, SnapshotId right) => left.CompareTo(right) < 0;

    public static bool operator >(SnapshotId left, SnapshotId right) => left.CompareTo(right) > 0;

    public static bool operator <=(SnapshotId left, SnapshotId right) => left.CompareTo(right) <= 0;

    public static bool operator >=(SnapshotId left, SnapshotId right) => left.CompareTo(right) >= 0;
}
