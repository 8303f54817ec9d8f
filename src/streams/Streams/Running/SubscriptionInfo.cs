using System.Globalization;
using System.Text;

namespace Milena.Streams;

/// <summary>The data that an instance sends about itself when it joins the group.</summary>
/// <param name="Instance">Identifies the instance. Each of its threads is a separate group member.</param>
/// <param name="Address">As <see cref="StreamsOptions.ApplicationServer"/>.</param>
/// <param name="Copies">The tasks of which it has a copy of the state.</param>
/// <param name="Ready">The tasks whose copies have caught up to the acceptable lag.</param>
internal sealed record SubscriptionInfo(
    string Instance, string? Address, IReadOnlyCollection<TaskId> Copies, IReadOnlyCollection<TaskId> Ready)
{
    /// <summary>Its <see cref="StreamsOptions.Tags"/>, each as <see cref="FormatTag"/> writes it.</summary>
    public IReadOnlyCollection<string> Tags { get; init; } = [];

    public static string FormatTag(KeyValuePair<string, string> tag) =>
        $"{Uri.EscapeDataString(tag.Key)}={Uri.EscapeDataString(tag.Value)}";

    /// <summary>Encodes it as four lines of UTF-8.</summary>
    /// <remarks>
    /// <code>
    /// line 1  the address; empty for none
    /// line 2  the instance
    /// line 3  the tasks with copies, as "0_1 0_2"
    /// line 4  the tasks whose copies are ready, followed by the tags
    /// </code>
    /// A reader requires exactly four lines, and ignores the words that it does not know.
    /// </remarks>
    public byte[] Write()
    {
        var copies = string.Join(' ', Copies);
        var readyAndTags = string.Join(' ', Ready.Select(task => task.ToString()).Concat(Tags));
        return Encoding.UTF8.GetBytes($"{Address}\n{Instance}\n{copies}\n{readyAndTags}");
    }

    /// <returns>Null if the bytes are another application's.</returns>
    public static SubscriptionInfo? Read(ReadOnlySpan<byte> bytes)
    {
        var lines = Encoding.UTF8.GetString(bytes).Split('\n');
        if (lines is not [var addressLine, var instance, var copies, var readyAndTags])
        {
            return null;
        }

        var address = addressLine.Length == 0 ? null : addressLine;
        return new SubscriptionInfo(instance, address, ParseTaskIds(copies), ParseTaskIds(readyAndTags))
        {
            Tags = [.. readyAndTags.Split(' ').Where(word => word.Contains('=', StringComparison.Ordinal))],
        };
    }

    private static List<TaskId> ParseTaskIds(string text) =>
        [.. text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(ParseTaskId).OfType<TaskId>()];

    private static TaskId? ParseTaskId(string text)
    {
        if (text.Split('_') is [var subtopology, var partition]
            && int.TryParse(subtopology, NumberStyles.None, CultureInfo.InvariantCulture, out var subtopologyId)
            && int.TryParse(partition, NumberStyles.None, CultureInfo.InvariantCulture, out var partitionNumber))
        {
            return new TaskId(subtopologyId, partitionNumber);
        }

        return null;
    }
}
