using System.Text.RegularExpressions;

namespace Milena.Repository.Tests.Outputs;

/// <summary>Removes from a command's output what varies between runs and machines.</summary>
/// <remarks>Counts and offsets stay, because they are what the reader checks.</remarks>
internal static partial class OutputMask
{
    private const string Masked = "…";

    private static readonly string[] VaryingColumns = ["LEADER", "SECONDS AGO", "SECONDS BEHIND"];

    /// <returns>One line, so that it does not matter where a page wraps the output.</returns>
    public static string Apply(string output)
    {
        var lines = new Queue<string>(output.ReplaceLineEndings("\n").Split('\n'));
        List<string> masked = [];
        while (lines.TryDequeue(out var line))
        {
            masked.Add(line);
            if (TableHeader().IsMatch(line))
            {
                masked.AddRange(TakeRows(lines, SplitCells(line)).Order(StringComparer.Ordinal));
            }
        }

        return MaskValues(Whitespace().Replace(string.Join(' ', masked), " ").Trim());
    }

    /// <summary>Takes the lines that have a cell for each header, and masks them.</summary>
    private static List<string> TakeRows(Queue<string> lines, string[] headers)
    {
        List<string> rows = [];
        while (lines.TryPeek(out var line) && SplitCells(line).Length == headers.Length)
        {
            rows.Add(string.Join(' ', headers.Zip(SplitCells(lines.Dequeue()), MaskCell)));
        }

        return rows;
    }

    private static string MaskCell(string header, string cell)
    {
        // A dash stands for an unknown value, which the reader must be able to tell from a known one.
        var isVarying = VaryingColumns.Contains(header) && cell != "-";
        return isVarying ? Masked : MaskValues(cell);
    }

    private static string MaskValues(string text) => VaryingValue().Replace(text, Masked);

    private static string[] SplitCells(string line) =>
        line.Split("  ", StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    [GeneratedRegex("^[A-Z ]*[A-Z]  +[A-Z][A-Z ]*$")]
    private static partial Regex TableHeader();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Whitespace();

    [GeneratedRegex("""
          \d{4}-\d\d-\d\d ([ T]\d\d:\d\d(:\d\d(\.\d+)?)?Z?)?             # a date or time
        | \b\d{8}-\d{6}\b                                                # a time in a name
        | \b\d+(\.\d+)?[ ](ms|s|B|[KMGT]iB)\b                            # a duration or size
        | \b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b                  # a UUID
        | (?<=\b(cluster|id)[ ])[\w-]{22}(?![\w-])                       # an id in Kafka's notation
        | (?<=\bC[ST]AS_\w+_)\d+\b                                       # the number of a query
        | (?<=metadata[ ]up[ ]to[ ]offset[ ])\d+                         # the end of the metadata log
        | (?<=at[ ]position[ ])\d+                                       # a place in a log file
        | (?<=(localhost|127\.0\.0\.1):)\d+                              # a port
        | (?<![\w:/.])(/[\w.-]+)+(?=/)                                   # the folder of an absolute path
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex VaryingValue();
}
