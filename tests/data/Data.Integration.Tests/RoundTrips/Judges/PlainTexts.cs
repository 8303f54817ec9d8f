using System.Text;
using System.Text.RegularExpressions;
using Milena.Data.Integration.Tests.RoundTrips.Ways;

namespace Milena.Data.Integration.Tests.RoundTrips.Judges;

/// <summary>Writes and reads standard JSON (RFC 8259, parsed by System.Text.Json) and CSV lines (RFC 4180).</summary>
internal sealed partial class PlainTexts(TestNode node) : Way(node)
{
    public override bool ReadsLooseJson => false;

    public override bool Writes(Cell cell) => cell.IsJson || cell.Format == Format.Delimited;

    public override bool Reads(Cell cell) => Writes(cell);

    /// <summary>Formats a row as a CSV line: the value V, quoted if it is a string, and the sentinel 7.</summary>
    public static string FormatCsvLine(object? row) => row.At("V") switch
    {
        null => ",7",
        string text => $"\"{text.Replace("\"", "\"\"", StringComparison.Ordinal)}\",7",
        var other => $"{Trees.Json(other)},7",
    };

    protected override async Task<object?> WriteAsync(Cell cell, Sent row) =>
        await Node.AddSchemaPrefixAsync(
            cell, Encoding.UTF8.GetBytes(cell.IsJson ? Trees.Json(row.Row) : FormatCsvLine(row.Row)));

    protected override Task<object?> ReadAsync(Cell cell, byte[] bytes)
    {
        if (cell.IsJson)
        {
            return Task.FromResult(Trees.Parse(cell.HasSchema ? bytes[5..] : bytes));
        }

        var line = Line().Match(Encoding.UTF8.GetString(bytes));
        Assert.True(line.Success, Encoding.UTF8.GetString(bytes));
        var text = line.Groups["field"].Value.Replace("\"\"", "\"", StringComparison.Ordinal);
        var isText = cell.Shape.Leaf.Kind is Kind.Text or Kind.Bytes || text is "NaN" or "Infinity" or "-Infinity";
        object? value = null;
        if (text.Length > 0)
        {
            value = isText ? text : Trees.Parse(text);
        }

        return Task.FromResult<object?>(Shape.StructOf(value));
    }

    // One quoted or unquoted CSV field, followed by the sentinel 7.
    [GeneratedRegex("""^("(?<field>([^"]|"")*)"|(?<field>[^",\r\n]*)),7\z""")]
    private static partial Regex Line();
}
