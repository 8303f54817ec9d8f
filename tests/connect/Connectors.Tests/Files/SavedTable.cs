using System.Globalization;
using System.Text;
using static Milena.Connectors.Tests.Files.RandomTable;

namespace Milena.Connectors.Tests.Files;

/// <summary>Formats a table as CSV with random conventions and quirks, as found in files saved by people.</summary>
internal sealed class SavedTable
{
    private readonly StringBuilder _text = new();
    private readonly NumberFormatInfo _numbers = new();
    private readonly string _separator = ",";
    private readonly string _lineEnd = "\n";
    private readonly string _dateFormat = "yyyy-MM-dd";
    private readonly string _numberFormat = "F";
    private readonly bool _hasTrailingMinus;
    private readonly bool _quotesAll;
    private readonly bool _quotesNothing;

    /// <param name="isPlain">True for the file that a program writes: RFC 4180 with a header, UTF-8, ISO dates.</param>
    public SavedTable(RandomTable table, Random random, bool isPlain)
    {
        var width = table.Columns.Count;
        if (!isPlain)
        {
            _separator = Pick(random, ",", ",", ";", ";", "\t", "|");
            _lineEnd = Pick(random, "\n", "\r\n");
            (_numbers.NumberDecimalSeparator, _numbers.NumberGroupSeparator) =
                Pick(random, (".", ","), (".", ","), (",", "."), (",", "."), (",", "\u00A0"), (".", "'"));
            _dateFormat = Pick(
                random, "yyyy-MM-dd", "dd.MM.yyyy", "dd/MM/yyyy", "M/d/yyyy", "d MMM yyyy", "dd.MM.yy", "yy/MM/dd",
                "dd-MM-yyyy");
            Encoding = Pick(
                random,
                Encoding,
                Encoding.UTF8,
                Encoding.Unicode,
                CodePagesEncodingProvider.Instance.GetEncoding(1252)!);
            _numberFormat = Pick(random, "F", "N");
            _hasTrailingMinus = OneIn(6);
            _quotesAll = OneIn(5);
            _numbers.NegativeSign = Encoding.CodePage != 1252 && OneIn(5) ? "\u2212" : "-";
            HasHeader = !OneIn(6);
            // Without a header, nothing shows how many cells a row should have.
            _quotesNothing = HasHeader && OneIn(10);
        }

        if (OneIn(5))
        {
            var title = Pick<string[]>(random, ["Sales report"], ["Sales report"], ["Exported", "2025-12-01"]);
            title = HasHeader && width > 2 ? title : ["Sales report"];
            WriteRow(OneIn(2) ? title : [.. title, .. new string[width - title.Length]]);
            _text.Append(OneIn(2) ? _lineEnd : "");
        }

        if (HasHeader)
        {
            WriteRow(table.Columns.Select(column => column.Name));
        }

        var hasNumbers = table.Columns.Skip(1).Any(column => column.IsNumber);
        if (HasHeader && hasNumbers && OneIn(12))
        {
            UnitsLine = WriteRow(table.Columns.Select((column, i) => i > 0 && column.IsNumber ? "kg" : ""));
        }

        var placeholderAt = OneIn(8)
            ? (Row: random.Next(table.Rows.Count), Column: random.Next(1, width))
            : (Row: -1, Column: 0);
        for (var row = 0; row < table.Rows.Count; row++)
        {
            var cells = table.Rows[row].Select(FormatCell).ToArray();
            if (row == placeholderAt.Row && table.Columns[placeholderAt.Column].Type != typeof(string))
            {
                cells[placeholderAt.Column] = Pick(random, "-", "#DIV/0!", "?", "#VALUE!");
                HasPlaceholder = true;
            }

            WriteRow(cells);
            _text.Append(OneIn(40) ? _lineEnd : "");
        }

        if (hasNumbers && OneIn(8))
        {
            var label = Pick(random, "Total", "Summe", "TOTAL:", "");
            var totals = Enumerable.Range(1, width - 1)
                .Select(i => table.Columns[i].IsNumber ? FormatCell(Sum(i)) : "");
            TotalsLine = WriteRow(totals.Prepend(label));
        }

        if (OneIn(10))
        {
            _text.Append(_lineEnd);
            FooterLine = WriteRow(["Source: our shop"]);
        }

        bool OneIn(int count) => !isPlain && random.Next(count) == 0;

        decimal Sum(int column) => table.Rows.Sum(row => Convert.ToDecimal(row[column], CultureInfo.InvariantCulture));
    }

    public string Text => _text.ToString();

    public Encoding Encoding { get; } = new UTF8Encoding(false);

    public bool HasHeader { get; } = true;

    /// <summary>Whether a number, date or boolean column contains a placeholder, such as a dash.</summary>
    public bool HasPlaceholder { get; }

    /// <summary>Whether an unquoted cell contains the separator.</summary>
    public bool HasUnquotedSeparator { get; private set; }

    /// <summary>
    /// The line of the row of units below the header; null if there is none. Likewise for totals and footer.
    /// </summary>
    public int? UnitsLine { get; }

    public int? TotalsLine { get; }

    public int? FooterLine { get; }

    private string FormatCell(object? cell) => cell switch
    {
        long number => FormatCell((decimal)number),
        decimal number when number < 0 && _hasTrailingMinus => $"{FormatCell(-number)}-",
        decimal number => number.ToString($"{_numberFormat}{number.Scale}", _numbers),
        DateOnly date => date.ToString(_dateFormat, CultureInfo.InvariantCulture),
        _ => cell?.ToString() ?? "",
    };

    /// <returns>The number of the line.</returns>
    private int WriteRow(IEnumerable<string?> cells)
    {
        _text.AppendJoin(_separator, cells.Select(cell => Quote(cell ?? ""))).Append(_lineEnd);
        return Text.AsSpan().Count('\n');
    }

    private string Quote(string cell)
    {
        var hasSeparator = cell.Contains(_separator, StringComparison.Ordinal);
        HasUnquotedSeparator |= hasSeparator && _quotesNothing;
        return !_quotesNothing && (_quotesAll || hasSeparator || cell.Contains('"', StringComparison.Ordinal))
            ? $"\"{cell.Replace("\"", "\"\"", StringComparison.Ordinal)}\""
            : cell;
    }
}
