using System.Globalization;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Records;
using Milena.Platform;

namespace Milena.Operations.Connectors;

/// <summary>Remembers which dead letters were sent again, for all consoles of a cluster.</summary>
/// <remarks>
/// The marks of a partition are the metadata of a group's commit, as ranges of offsets such as <c>3-7,9-9</c>. So they
/// need no topic, and are deleted with their queue. The committed offset is -1, so that the group has no lag. A user
/// without rights on the group has no marks, and can still send letters.
/// </remarks>
internal sealed class SentLetters(IReadOnlyDictionary<TopicPartition, string> marks)
{
    public const string Group = "milena-dead-letters";

    /// <summary>The default of <c>offset.metadata.max.bytes</c>. The marks of the oldest letters give way.</summary>
    private const int MaxMarkCharacters = 4096;

    private const long NoOffset = -1;

    public static async Task<SentLetters> ReadAsync(AdminClient admin, CancellationToken cancellation)
    {
        var found = await admin.ListGroupCommitsAsync([Group], requireStable: false, minOffset: NoOffset, cancellation)
            .ConfigureAwait(false);
        if (found.Errors.Values.Any(error => IsDenied(error) || error.Code == ErrorCode.GroupIdNotFound))
        {
            return new SentLetters(new Dictionary<TopicPartition, string>());
        }

        return new SentLetters(found[Group].ToDictionary(commit => commit.Key, commit => commit.Value.Metadata));
    }

    public static async Task MarkAsync(AdminClient admin, ShownRecord letter, CancellationToken cancellation)
    {
        var sent = await ReadAsync(admin, cancellation).ConfigureAwait(false);
        var ranges = sent.GetRanges(letter).Append(new OffsetRange(letter.Offset, letter.Offset));
        var commit = new Dictionary<TopicPartition, CommittedOffset>
        {
            [new(letter.Topic, letter.Partition)] = new(NoOffset, FormatRanges(MergeRanges(ranges))),
        };
        var results = await admin.AlterGroupOffsetsAsync(Group, commit, cancellation).ConfigureAwait(false);
        if (!results.Errors.Values.All(IsDenied))
        {
            results.ThrowIfFailed();
        }
    }

    public bool Contains(ShownRecord letter) =>
        GetRanges(letter).Any(range => range.First <= letter.Offset && letter.Offset <= range.Last);

    private static bool IsDenied(ClientException error) => error.Code == ErrorCode.GroupAuthorizationFailed;

    private static List<OffsetRange> MergeRanges(IEnumerable<OffsetRange> ranges)
    {
        List<OffsetRange> merged = [];
        foreach (var range in ranges.OrderBy(range => range.First))
        {
            if (merged is [.., var previous] && range.First - 1 <= previous.Last)
            {
                merged[^1] = previous with { Last = Math.Max(previous.Last, range.Last) };
            }
            else
            {
                merged.Add(range);
            }
        }

        return merged;
    }

    private static string FormatRanges(List<OffsetRange> ranges)
    {
        var text = string.Join(',', ranges.Select(range => FormattableString.Invariant($"{range.First}-{range.Last}")));
        if (text.Length <= MaxMarkCharacters)
        {
            return text;
        }

        return text[(text.IndexOf(',', text.Length - MaxMarkCharacters) + 1)..];
    }

    /// <summary>Skips other text, because any client with the right can commit for the group.</summary>
    private IEnumerable<OffsetRange> GetRanges(ShownRecord letter)
    {
        foreach (var range in marks.GetValueOrDefault(new(letter.Topic, letter.Partition), "").Split(','))
        {
            if (range.Split('-') is [var firstText, var lastText]
                && long.TryParse(firstText, NumberStyles.None, CultureInfo.InvariantCulture, out var first)
                && long.TryParse(lastText, NumberStyles.None, CultureInfo.InvariantCulture, out var last))
            {
                yield return new OffsetRange(first, last);
            }
        }
    }

    private readonly record struct OffsetRange(long First, long Last);
}
