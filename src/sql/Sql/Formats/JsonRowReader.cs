using System.Runtime.CompilerServices;
using System.Text;

namespace Milena.Sql.Formats;

/// <summary>Reads JSON objects as rows, with the scanner or else with the parser. Thread-safe.</summary>
internal sealed class JsonRowReader(JsonRowParser parser)
{
    /// <summary>
    /// The number of records that bypass the scanner after it fails to read one. The records of a topic are mostly
    /// alike, so the next ones would probably fail too.
    /// </summary>
    private const int SkipsAfterDecline = 16;

    /// <summary>Shared between threads without a lock: a race affects only performance, not results.</summary>
    private int _remainingSkips;

    public JsonRowParser Parser => parser;

    public JsonScanner Scanner { get; } = new(parser);

    public object?[] Read(ReadOnlySpan<byte> json)
    {
        if (_remainingSkips > 0)
        {
            _remainingSkips--;
        }
        else if (TryScan(json) is { } row)
        {
            return row;
        }
        else
        {
            _remainingSkips = SkipsAfterDecline;
        }

        return parser.ParseRow(json);
    }

    /// <returns>Null if the scanner declines the record.</returns>
    public object?[]? TryScan(ReadOnlySpan<byte> json)
    {
        var row = new object?[parser.Columns.Length];
        var target = new RowTarget(row, parser.MissingValues);
        return Scanner.TryReadRecord(json, json.Length, ref target) ? row : null;
    }

    private readonly struct RowTarget(object?[] row, object?[]? missingValues) : IJsonTarget
    {
        public void SetCode(JsonStep step, long code) => row[step.Column] = step.Layout.Decode(code);

        /// <remarks>Latin-1 agrees with UTF-8 on ASCII, and its decoder needs no pass to validate and count.</remarks>
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void SetText(int column, ReadOnlySpan<byte> bytes, int length, bool isAscii) =>
            row[column] = (isAscii ? Encoding.Latin1 : Encoding.UTF8).GetString(bytes[..length]);

        public bool TrySet(int column, object? value)
        {
            row[column] = value;
            return true;
        }

        public void SetMissing(int column) => row[column] = missingValues?[column];
    }
}
