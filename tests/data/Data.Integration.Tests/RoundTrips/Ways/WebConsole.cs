using System.Text.RegularExpressions;
using Milena.Operations.Records;

namespace Milena.Data.Integration.Tests.RoundTrips.Ways;

/// <summary>Writes and reads with the code that the web console uses to display and send records.</summary>
internal partial class WebConsole(TestNode node) : Way(node)
{
    // The console writes all plain integers with 64 bits, so it cannot write Int32.
    public override bool Writes(Cell cell) => Reads(cell) && cell.Row.Kind != Kind.Int32;

    public override bool Reads(Cell cell) => cell.Format != Format.Delimited;

    /// <summary>Decimals are shown as numbers, and Avro's times as text if .NET's types can hold them.</summary>
    public override object Shown(Cell cell, Shape leaf, object value)
    {
        if (cell.Format != Format.Avro && leaf.Kind != Kind.Decimal)
        {
            return Spelling.InJsonOf(cell, leaf, value);
        }

        if (!leaf.IsTime || Spelling.IsOutsideDotNetTimeRange(leaf, value))
        {
            return Spelling.InJson(leaf, value);
        }

        var text = LastZeros().Replace((string)Spelling.InText(leaf, value), "");
        return leaf.Kind == Kind.Timestamp ? text + "Z" : text;
    }

    public override async Task<object?[]> ReadAsync(Cell cell, IReadOnlyList<Stored> records) =>
    [
        .. await Task.WhenAll(
            (await Node.ReadAllRecordsAsync(cell, FormatOf(cell))).Select(
                record => CaptureResultAsync(() => Task.FromResult(
                    record.Value!.Problem is { } problem ? new Rejection(problem) : TreeOf(cell, record.Value.Text))))),
    ];

    protected static PartFormat FormatOf(Cell cell) => cell.Row.Kind switch
    {
        Kind.Int32 or Kind.Int64 => PartFormat.Integer,
        Kind.Double => PartFormat.Decimal,
        Kind.Text => PartFormat.Text,
        Kind.Bytes => PartFormat.Base64,
        _ => Enum.Parse<PartFormat>($"{cell.Format}"),
    };

    protected static string TextOf(Sent row) => row.Row as string ?? Trees.Json(row.Row);

    protected static object? TreeOf(Cell cell, string text) =>
        cell.Row.Kind is Kind.Text or Kind.Bytes || text is "NaN" or "Infinity" or "-Infinity"
            ? text
            : Trees.Parse(text);

    protected override bool IsRejection(Exception e) => e is FormatException;

    protected override async Task<object?> WriteAsync(Cell cell, Sent row) =>
        RecordWriter.Encode(TextOf(row), FormatOf(cell), await Node.RegisterSchemaAsync(cell), isShown: true);

    // Trailing zeros of the fractional seconds, including the dot if the fraction is zero.
    [GeneratedRegex(@"\.000$|(?<=\.\d+?)0+$")]
    private static partial Regex LastZeros();
}
