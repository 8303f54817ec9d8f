using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Milena.Client.Sql;
using Milena.Operations.Records;

namespace Milena.Operations.Sql;

public enum ResultFormat
{
    /// <summary>For spreadsheets. NULL is an empty cell.</summary>
    Csv,

    /// <summary>An array with an object for each row.</summary>
    Json,
}

/// <summary>Writes the rows of a statement as a file of bounded size.</summary>
public sealed partial class ResultFile
{
    /// <summary>
    /// No more rows are added at this size, because the node and the browser hold the file in memory.
    /// </summary>
    public const int MaxBytes = 16_000_000;

    private readonly Stream _output;
    private readonly ResultFormat _format;
    private readonly IReadOnlyList<SqlColumn> _columns;
    private readonly List<string> _members = [];
    private readonly CsvFormatter _csv = new();

    internal ResultFile(Stream output, ResultFormat format, IReadOnlyList<SqlColumn> columns)
    {
        _output = output;
        _format = format;
        _columns = columns;
        foreach (var column in columns)
        {
            // Make duplicate column names unique, because JSON parsers keep only one property per name.
            var member = ToJsonString(column.Name);
            for (var number = 2; _members.Contains(member); number++)
            {
                member = ToJsonString($"{column.Name}_{number}");
            }

            _members.Add(member);
        }

        if (format == ResultFormat.Csv)
        {
            foreach (var column in columns)
            {
                AddCsvText(column.Name);
            }

            // Spreadsheets recognize UTF-8 by the byte order mark.
            Write($"\uFEFF{_csv.TakeLine()}\r\n");
        }
        else
        {
            Write("[");
        }
    }

    public long Rows { get; private set; }

    /// <summary>Whether the file is incomplete: the result has more rows, or may still produce more.</summary>
    public bool LacksRows { get; private set; }

    public bool HasCutValues { get; private set; }

    /// <param name="maxLength">Values longer than this are treated as already truncated.</param>
    /// <returns>False if the file is full.</returns>
    internal bool TryAdd(IReadOnlyList<string?> row, int maxLength = int.MaxValue)
    {
        if (_output.Position >= MaxBytes)
        {
            LacksRows = true;
            return false;
        }

        HasCutValues |= row.Any(value => value?.Length > maxLength);
        if (_format == ResultFormat.Csv)
        {
            WriteCsvRow(row);
        }
        else
        {
            var values = row.Zip(
                _columns,
                (value, column) => value?.Length > maxLength ? ToJsonString(value) : FormatJsonValue(value, column));
            var members = string.Join(',', _members.Zip(values, (member, value) => $"{member}:{value}"));
            var separator = Rows == 0 ? "" : ",";
            Write($"{separator}\n{{{members}}}");
        }

        Rows++;
        return true;
    }

    internal void End(bool lacksRows)
    {
        LacksRows |= lacksRows;
        Write(_format == ResultFormat.Json ? "\n]\n" : "");
    }

    private void WriteCsvRow(IReadOnlyList<string?> row)
    {
        foreach (var (value, column) in row.Zip(_columns))
        {
            if (value is null || IsNumber(value, column))
            {
                _csv.Add(value ?? "");
            }
            else
            {
                AddCsvText(value);
            }
        }

        Write($"{_csv.TakeLine()}\r\n");
    }

    private void AddCsvText(string text) => _csv.AddQuoted(ChangedAsNumber().IsMatch(text) ? $"'{text}" : text);

    private static string FormatJsonValue(string? value, SqlColumn column)
    {
        if (value is null)
        {
            return "null";
        }

        var isAlreadyJson = IsNumber(value, column) || JsonType().IsMatch(column.Type);
        return isAlreadyJson ? value : ToJsonString(value);
    }

    /// <summary>False for NaN and the infinities.</summary>
    private static bool IsNumber(string value, SqlColumn column) =>
        SqlSeries.IsNumber(column) && value is [.., >= '0' and <= '9'];

    private static string ToJsonString(string text) =>
        $"\"{JsonEncodedText.Encode(Encoding.UTF8.GetBytes(text), RecordDecoder.PlainJson.Encoder)}\"";

    private void Write(string text) => _output.Write(Encoding.UTF8.GetBytes(text));

    /// <summary>
    /// Matches text that a spreadsheet would alter by parsing it as a number even in quotes: 007, +4930, 1.10, 12E3, a
    /// long id, or -Infinity.
    /// </summary>
    [GeneratedRegex(
        @"^(-?0\d+|\+[\d.]+|-?\d*\.\d*0|[+-]?[\d.]+E[+-]?\d+|-?\d{12,}|[+-](Infinity|NaN))\z", RegexOptions.IgnoreCase)]
    private static partial Regex ChangedAsNumber();

    [GeneratedRegex("^(BOOLEAN|ARRAY|MAP|STRUCT)")]
    private static partial Regex JsonType();
}
