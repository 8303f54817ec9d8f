using System.Globalization;
using System.Text.Json.Serialization;

namespace Milena.Platform;

/// <summary>
/// The records that a query or a connector's task has dropped: the member <c>droppedRecords</c> of its status.
/// </summary>
/// <param name="Total">The total number of dropped records.</param>
/// <param name="Recent">The number of records dropped within <see cref="Window"/>.</param>
/// <param name="RecentRead">The number of records read within <see cref="Window"/>, including dropped ones.</param>
/// <param name="Last">The cause of the latest drop; null if no record was dropped.</param>
public sealed record DropReport(long Total, long Recent, long RecentRead, DropCause? Last)
{
    /// <summary>How long a record counts as recent.</summary>
    public static TimeSpan Window { get; } = TimeSpan.FromMinutes(15);

    /// <summary>The share of the recent records that were dropped, from 0 to 1.</summary>
    [JsonIgnore]
    public double RecentShare => Recent == 0 ? 0 : (double)Recent / Math.Max(Recent, RecentRead);

    /// <summary>The count and the last cause, in sentences.</summary>
    public override string ToString()
    {
        if (Last is null)
        {
            return "No record was dropped.";
        }

        if (Total == 1)
        {
            return $"1 record was dropped: {Last}";
        }

        return string.Create(CultureInfo.InvariantCulture, $"{Total} records were dropped. The last: {Last}");
    }

    internal static DropReport Sum(IReadOnlyCollection<DropReport> parts) => new(
        parts.Sum(part => part.Total),
        parts.Sum(part => part.Recent),
        parts.Sum(part => part.RecentRead),
        parts.Select(part => part.Last).MaxBy(cause => cause?.Timestamp));
}

/// <summary>Why a record was dropped, and where it is. Members that are not known are null.</summary>
/// <param name="Cause">A clause or a sentence.</param>
/// <param name="Field">The field that is at fault; several are separated by commas.</param>
/// <param name="Topic">The topic that has the record.</param>
/// <param name="Partition">Its partition in that topic.</param>
/// <param name="Offset">Its offset in that partition.</param>
/// <param name="Position">Where a record of another system is, such as a file and a line.</param>
/// <param name="Timestamp">When it was dropped, in UTC milliseconds since 1970.</param>
public sealed record DropCause(
    string Cause,
    string? Field = null,
    string? Topic = null,
    int? Partition = null,
    long? Offset = null,
    string? Position = null,
    long Timestamp = 0)
{
    /// <summary>The start of the cause text for records that were deleted by retention or by a user.</summary>
    internal const string Deleted = "it was deleted before it was read";

    /// <summary>Creates the cause for records that a reader skipped because they were no longer in the log.</summary>
    /// <returns>Null for a gap of one offset, which may be only the marker of a transaction.</returns>
    internal static DropCause? ForSkippedOffsets(string topic, int partition, long offset, long nextOffset)
    {
        if (nextOffset - offset <= 1)
        {
            return null;
        }

        var cause = string.Create(
            CultureInfo.InvariantCulture, $"{Deleted}, and reading went on at offset {nextOffset}");
        return new DropCause(cause, Topic: topic, Partition: partition, Offset: offset);
    }

    /// <summary>
    /// A sentence such as <c>topic orders, partition 0, offset 7, field TOTAL: its value cannot be read as INTEGER.</c>
    /// </summary>
    public override string ToString()
    {
        var parts = new List<string>();
        if (Topic is not null)
        {
            parts.Add(
                string.Create(CultureInfo.InvariantCulture, $"topic {Topic}, partition {Partition}, offset {Offset}"));
        }
        else if (Position is not null)
        {
            parts.Add(Position);
        }

        if (Field is not null)
        {
            parts.Add($"field {Field}");
        }

        var place = string.Join(", ", parts);
        var sentence = $"{Cause.TrimEnd().TrimEnd('.')}.";
        return place.Length == 0 ? sentence : $"{place}: {sentence}";
    }
}
