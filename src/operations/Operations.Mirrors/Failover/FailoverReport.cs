using System.Text;
using Milena.Client;

namespace Milena.Operations.Mirrors.Failover;

/// <summary>The text form of a failover's notes: a line for each, with severity, subject and text.</summary>
internal static class FailoverReport
{
    private const string Warning = "warning";
    private const int MaxFieldLength = 1000;

    /// <summary>Leaves space for a last line in a mark of 32,000 bytes.</summary>
    private const int MaxBytes = 31_000;

    public static string Format(IReadOnlyList<MirrorNote> notes)
    {
        var lines = new List<string>();
        var bytes = 0;
        foreach (var line in notes.OrderByDescending(note => note.IsWarning).Select(FormatLine))
        {
            bytes += Encoding.UTF8.GetByteCount(line) + 1;
            if (bytes > MaxBytes)
            {
                lines.Add(FormatLine(new("report", $"{notes.Count - lines.Count} more notes are left out.")));
                break;
            }

            lines.Add(line);
        }

        return string.Join('\n', lines);
    }

    public static IEnumerable<MirrorNote> Parse(string report) =>
        report.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => line.Split('\t'))
            .Select(fields => new MirrorNote(fields[1], fields[2], IsWarning: fields[0] == Warning));

    private static string FormatLine(MirrorNote note) =>
        string.Join('\t', note.IsWarning ? Warning : "note", FormatField(note.Subject), FormatField(note.Text));

    private static string FormatField(string text) =>
        text[..Math.Min(text.Length, MaxFieldLength)].ReplaceLineEndings(" ").Replace('\t', ' ');
}
