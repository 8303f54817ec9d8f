using System.Globalization;
using System.Text;

namespace Milena.Storage;

/// <summary>
/// Kafka's small text files: a line with version 0, a line with the count, then one line of space-separated fields per
/// entry.
/// </summary>
internal static class TextCheckpoint
{
    private const string Version = "0";
    private const int HeaderLines = 2;

    /// <summary>The entries' fields; null when the file is damaged. A missing file holds no entries.</summary>
    public static List<string[]>? TryRead(IDisk disk, string path, int fields)
    {
        if (!disk.FileExists(path))
        {
            return [];
        }

        // The file may be empty: Kafka creates its cleaner checkpoint that way.
        var bytes = disk.ReadAll(path);
        // Require the final line break. A file written without a sync may be incomplete after a crash, and "5 58" cut
        // to "5 5" would still parse.
        if (bytes is not [.., (byte)'\n'])
        {
            return null;
        }

        var lines = Encoding.UTF8.GetString(bytes).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        if (lines.Length < HeaderLines || lines[0] != Version)
        {
            return null;
        }

        if (!int.TryParse(lines[1], NumberStyles.None, CultureInfo.InvariantCulture, out var count))
        {
            return null;
        }

        if (lines.Length != count + HeaderLines)
        {
            return null;
        }

        var entries = lines.Skip(HeaderLines).Select(line => line.Split(' ')).ToList();
        return entries.TrueForAll(entry => entry.Length == fields) ? entries : null;
    }

    public static void Write(IDisk disk, string path, IEnumerable<string> entries, bool sync, bool syncFolder = true) =>
        disk.Replace(path, FormatContent(entries), sync, syncFolder);

    public static byte[] FormatContent(IEnumerable<string> entries)
    {
        var body = new StringBuilder();
        var count = 0;
        foreach (var entry in entries)
        {
            body.Append(entry).Append('\n');
            count++;
        }
        return Encoding.UTF8.GetBytes(FormatHeader(count) + body);
    }

    public static string FormatHeader(int count) => $"{Version}\n{count}\n";

    public static bool TryParseLong(string text, out long value) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out value);

    public static bool TryParseInt(string text, out int value) =>
        int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out value);
}
