using System.Text;
using Milena.Cli.Tables;

namespace Milena.Cli.Sql;

/// <summary>
/// Lays out rows in columns that fit the terminal. Values longer than their column continue on the next line.
/// </summary>
internal sealed class TextTable
{
    private const string Separator = " | ";
    private const string Ellipsis = "...";
    private const int MinColumnWidth = 5;

    /// <summary>The margins on the left and on the right of the table, together.</summary>
    private const int MarginsWidth = 2;

    private readonly IReadOnlyList<string> _headers;
    private readonly IReadOnlyList<bool> _isNumericColumn;
    private readonly int[] _widths;
    private readonly bool _wrapsLongValues;
    private readonly bool _hasWidthLimit;

    /// <param name="areNumbers">Which columns are right-aligned.</param>
    /// <param name="sample">Rows whose values should fit.</param>
    /// <param name="width">The width of the whole table.</param>
    /// <param name="fills">Whether to widen the columns to the full width, to leave room for later rows.</param>
    /// <param name="settings">The user's wrapping and column width settings.</param>
    public TextTable(
        IReadOnlyList<string> headers,
        IReadOnlyList<bool> areNumbers,
        IReadOnlyList<IReadOnlyList<string>> sample,
        int width,
        bool fills,
        TableSettings settings)
    {
        _headers = headers;
        _isNumericColumn = areNumbers;
        _wrapsLongValues = settings.Wraps;
        _hasWidthLimit = settings.ColumnWidth > 0 || width < int.MaxValue;
        _widths = [.. headers.Select((header, column) => MeasureColumn(header, sample, column))];
        if (settings.ColumnWidth > 0)
        {
            Array.Fill(_widths, settings.ColumnWidth);
        }
        else if (width < int.MaxValue)
        {
            var separatorsWidth = Separator.Length * (headers.Count - 1);
            FitColumnWidths(width - separatorsWidth - MarginsWidth, fills);
        }
    }

    /// <summary>The header row, followed by a separator line.</summary>
    public string Head =>
        $"{FormatRow(_headers, isHead: true)}\n-{string.Join("-+-", _widths.Select(width => new string('-', width)))}-";

    public string FormatRow(IReadOnlyList<string> values) => FormatRow(values, isHead: false);

    private static int MeasureColumn(string header, IReadOnlyList<IReadOnlyList<string>> sample, int column) =>
        sample.Select(row => row[column]).Prepend(header).Max(value => TextWidth.Of(SafeText.Line(value)));

    private string FormatRow(IReadOnlyList<string> values, bool isHead)
    {
        var cells = values.Select((value, column) => WrapCell(SafeText.Line(value), column)).ToArray();
        var lines = _wrapsLongValues || isHead ? cells.Max(cell => cell.Count) : 1;
        var text = new StringBuilder();
        for (var line = 0; line < lines; line++)
        {
            text.Append(line == 0 ? " " : "\n ");
            for (var column = 0; column < cells.Length; column++)
            {
                var part = line < cells[column].Count ? cells[column][line] : "";
                if (lines < cells[column].Count)
                {
                    part = $"{TextWidth.Wrap(part, _widths[column] - Ellipsis.Length)[0]}{Ellipsis}";
                }

                var blanks = new string(' ', Math.Max(0, _widths[column] - TextWidth.Of(part)));
                if (column > 0)
                {
                    text.Append(Separator);
                }

                if (_isNumericColumn[column])
                {
                    text.Append(blanks).Append(part);
                }
                else if (column == cells.Length - 1)
                {
                    text.Append(part);
                }
                else
                {
                    text.Append(part).Append(blanks);
                }
            }
        }

        return text.ToString();
    }

    /// <summary>In a file or pipe, a value that is longer than those of the sample overflows its column.</summary>
    private List<string> WrapCell(string text, int column) =>
        _hasWidthLimit ? TextWidth.Wrap(text, _widths[column]) : [text];

    /// <summary>Shrinks the widest columns first, so that narrow ones keep their values on one line.</summary>
    private void FitColumnWidths(int availableWidth, bool fillWidth)
    {
        while (_widths.Sum() > availableWidth && _widths.Max() > MinColumnWidth)
        {
            var widest = _widths.Max();
            var widestCount = _widths.Count(width => width == widest);
            var secondWidest = _widths.Where(width => width < widest).Append(MinColumnWidth).Max();
            var excessPerColumn = (_widths.Sum() - availableWidth + widestCount - 1) / widestCount;
            var reduction = Math.Max(Math.Min(widest - secondWidest, excessPerColumn), 1);
            for (var i = 0; i < _widths.Length; i++)
            {
                if (_widths[i] == widest)
                {
                    _widths[i] -= reduction;
                }
            }
        }

        if (!fillWidth)
        {
            return;
        }

        for (var i = 0; availableWidth > _widths.Sum(); i = (i + 1) % _widths.Length)
        {
            _widths[i]++;
        }
    }
}

/// <summary>The table layout settings, which the user changes with <c>SET CLI</c>.</summary>
/// <param name="Wraps">Whether long values continue on the next line, instead of being cut.</param>
/// <param name="ColumnWidth">The width of each column; 0 to fit its values, as far as the terminal allows.</param>
internal sealed record TableSettings(bool Wraps = true, int ColumnWidth = 0);
