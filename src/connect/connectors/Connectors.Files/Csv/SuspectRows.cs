using System.Text;
using System.Text.RegularExpressions;
using CsvHelper;

namespace Milena.Connectors.Files;

/// <summary>
/// Finds rows that may not be data, such as totals, and makes notices about them. The rows are still sent, because
/// leaving one out after a wrong guess would lose a record.
/// </summary>
/// <param name="width">How many columns the table has.</param>
internal sealed partial class SuspectRows(int width)
{
    private const int MaxLabelLength = 32;

    private long? _totalsLine;
    private long? _unlabeledLine;
    private long? _footerLine;
    private long? _paddedLine;
    private Example? _loneQuote;
    private long _unlabeledCount;
    private bool _hasLabels;
    private bool _hasExactRows;

    /// <param name="last">The index of the last cell that is not empty.</param>
    /// <param name="followsGap">Whether the row before this one is empty.</param>
    public void Add(CsvReader row, int last, long line, bool followsGap)
    {
        _hasExactRows |= row.FieldCount == width;
        if (row.FieldCount > width && last < width)
        {
            _paddedLine ??= line;
        }

        if (last == 0)
        {
            var standsApart = followsGap || row.FieldCount == 1;
            if (width > 1 && standsApart)
            {
                _footerLine ??= line;
            }

            return;
        }

        _footerLine = null;
        var hasLabel = !row.IsEmpty(0);
        if (hasLabel)
        {
            _hasLabels = true;
            _unlabeledLine = null;
        }
        else
        {
            _unlabeledLine = line;
            _unlabeledCount++;
        }

        var labelIndex = hasLabel ? 0 : 1;
        if (_totalsLine is null && IsTotalsLabel(row.GetSpan(labelIndex)))
        {
            _totalsLine = line;
        }
    }

    /// <summary>Remembers the first cell with a quote that is not doubled, for a notice.</summary>
    public void AddMisquoted(CsvReader row, char quote, long line)
    {
        for (var i = 0; i < row.FieldCount && _loneQuote is null; i++)
        {
            if (CsvRows.HasLoneQuote(row.GetRawSpan(i), quote, out var text))
            {
                _loneQuote = Example.Of(text, line);
            }
        }
    }

    public IEnumerable<string> GetWarnings()
    {
        if (_loneQuote is not null)
        {
            yield return $"The quoted cell {_loneQuote} has a quote that is not doubled. Double it, or set {CsvConfig.IgnoresQuotes} "
                + "if all quotes are plain characters.";
        }

        // A last row with an empty first cell may hold totals, but only if such rows are rare: a table may have two,
        // one for units and one for totals.
        var totals = _totalsLine;
        if (_hasLabels && _unlabeledCount <= 2)
        {
            totals ??= _unlabeledLine;
        }

        if (totals is not null)
        {
            yield return $"Line {totals} looks like a row of totals, and is read as a record. Remove it if it is no data.";
        }

        if (_footerLine is { } footer)
        {
            yield return $"Line {footer} may be a note below the table or a row that was cut off, and is read as a record. "
                + "Remove it if it is no data.";
        }

        if (_hasExactRows && _paddedLine is { } padded)
        {
            yield return $"Line {padded} has more cells than the table has columns. The extra cells are empty and are left out, "
                + "but a separator without quotes may have shifted the others.";
        }
    }

    private static bool IsTotalsLabel(ReadOnlySpan<byte> cell)
    {
        Span<char> label = stackalloc char[MaxLabelLength];
        return cell is [> (byte)'9', ..]
            && Encoding.UTF8.TryGetChars(cell, label, out var count)
            && TotalsLabel().IsMatch(label[..count]);
    }

    /// <summary>Matches words for "total" and "subtotal" in several languages.</summary>
    [GeneratedRegex(
        "^(grand |sub-?|zwischen|gesamt)?(total[est]?|totaal|sum|summ[ae]|suma|gesamt|ergebnis|insgesamt|i alt|razem|итого|всего|合計|合计):?$",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex TotalsLabel();
}
