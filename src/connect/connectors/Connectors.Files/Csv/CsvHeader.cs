using System.Text.RegularExpressions;

namespace Milena.Connectors.Files;

/// <summary>Where the table begins in a file, and what its columns are called.</summary>
/// <param name="FirstRow">How many rows stand before the first row of data.</param>
/// <param name="Names">One for each column; empty for a column without a name.</param>
/// <param name="HasNames">Whether the file has a header.</param>
/// <param name="Warnings">Notices about the guesses that were made.</param>
internal sealed partial record CsvHeader(
    int FirstRow, IReadOnlyList<string> Names, bool HasNames, IReadOnlyList<string> Warnings)
{
    private const int MaxTitles = 50;

    /// <summary>
    /// A title is a row above the header, such as the name of a report. If a title has nearly as many filled cells as
    /// the table, it looks like the header. The real header is then searched for in at most this many rows below it.
    /// </summary>
    private const int MaxWideTitles = 5;

    /// <param name="storedStart">
    /// The guess that an earlier run stored in the offset; null for a new file. Only the user's settings override it.
    /// </param>
    public static CsvHeader Find(CsvSample sample, CsvSettings settings, HeaderGuess guess, TableStart? storedStart)
    {
        var rows = sample.Rows;
        var first = settings.HasHeader == false ? 0 : CountTitles(sample, settings);
        if (first >= rows.Count)
        {
            return new CsvHeader(rows.Count, [], HasNames: false, []);
        }

        if (settings is { HasHeader: not false, SkippedLines: null })
        {
            first = CorrectTitleCount(sample, first, guess, settings.HasHeader == true);
        }

        var storedFirst = -1;
        if (storedStart is not null)
        {
            var headerRows = storedStart.HasNames ? 1 : 0;
            storedFirst = sample.RowsBefore(storedStart.Line) - headerRows;
        }

        var isHeaderOverridden = settings.HasHeader is not null && settings.HasHeader != storedStart?.HasNames;
        var isOverridden = settings.SkippedLines is not null || isHeaderOverridden;
        if (storedFirst >= 0 && storedFirst < rows.Count && !isOverridden)
        {
            first = storedFirst;
        }

        var warnings = new List<string>();
        if (sample.Starts.Take(first).Where((_, at) => CountFilledCells(rows[at]) > 0).FirstOrDefault() is { } title)
        {
            var lines = sample.Starts[first].Line - 1;
            var subject = lines == 1 ? "Line 1 is" : $"Lines 1 to {lines} are";
            warnings.Add($"{subject} left out as a title, from '{title.Text}', "
                + $"as with {CsvConfig.SkippedLines}={lines}.");
        }

        var (hasHeader, isSure) = settings.HasHeader is { } given ? (given, true) : guess.ClassifyRow(rows, first);
        if (settings.HasHeader is null && first == storedFirst && hasHeader != storedStart!.HasNames)
        {
            hasHeader = storedStart.HasNames;
            isSure = false;
        }

        if (!isSure)
        {
            var reading = hasHeader ? "the names of the columns" : "data";
            warnings.Add($"Its first row, '{sample.Starts[first].Text}', may be names or data, and is taken for "
                + $"{reading}: {CsvConfig.Header} decides.");
        }

        if (!hasHeader)
        {
            return new CsvHeader(first, [.. Enumerable.Repeat("", sample.Width)], HasNames: false, warnings);
        }

        var names = ReadColumnNames(sample, first, warnings);
        return new CsvHeader(first + 1, names, HasNames: true, warnings);
    }

    private static List<string> ReadColumnNames(CsvSample sample, int headerRow, List<string> warnings)
    {
        var names = sample.Rows[headerRow].Select(name => Spaces().Replace(name, " ")).ToList();
        var dataRows = sample.Rows.Skip(headerRow + 1).Where(row => CountFilledCells(row) > 0).ToList();
        var lacksOneName = names.Count == sample.Width - 1
            && dataRows.Any(row => row.Length == sample.Width && row[^1].Length > 0);
        if (lacksOneName && HaveRowNames(sample, dataRows))
        {
            names.Insert(0, "");
            warnings.Add(
                "Its rows have more cells than the header. The first cell is taken for the row's name, as R writes tables, "
                    + "and the header for the cells behind it. Give every column a name if that is wrong.");
        }

        return names;
    }

    /// <summary>
    /// Counts the rows above the table: empty rows, and titles that fill at most half as many cells as a usual row.
    /// </summary>
    public static int CountTitles(CsvSample sample, CsvSettings settings)
    {
        var rows = sample.Rows;
        var filled = rows.Where(row => row.Length == sample.Width)
            .Select(CountFilledCells)
            .Where(count => count > 0)
            .Order()
            .ToList();
        var median = filled.Count == 0 ? 0 : filled[filled.Count / 2];
        var titles = rows.Take(MaxTitles).TakeWhile(row => CountFilledCells(row) == 0 || IsTitle(row)).Count();
        return titles == MaxTitles ? 0 : titles;

        bool IsTitle(string[] row) =>
            settings.SkippedLines is null && median >= 2 && CountFilledCells(row) * 2 <= median;
    }

    /// <summary>
    /// Corrects the result of <see cref="CountTitles"/>, which only counts filled cells, by looking at what the cells
    /// contain.
    /// </summary>
    /// <param name="isHeaderGiven">Whether the user has said that the first row has names.</param>
    private static int CorrectTitleCount(CsvSample sample, int first, HeaderGuess guess, bool isHeaderGiven)
    {
        var rows = sample.Rows;
        var wider = Enumerable.Range(first, Math.Min(MaxWideTitles + 1, rows.Count - first))
            .FirstOrDefault(at => CountFilledCells(rows[at]) > CountFilledCells(rows[first]), -1);
        if (wider >= 0 && IsWideTitle(sample, first, wider, guess, isHeaderGiven))
        {
            return wider;
        }

        return IsLastTitleHeader(sample, first, guess) ? first - 1 : first;
    }

    /// <summary>Whether the first row is another title, and a wider row below it is the header.</summary>
    private static bool IsWideTitle(CsvSample sample, int first, int wider, HeaderGuess guess, bool isHeaderGiven)
    {
        var rows = sample.Rows;
        var firstRow = rows[first];
        var widerRow = rows[wider];
        if (widerRow.Length > sample.Width || firstRow[0].Length == 0)
        {
            return false;
        }

        if (guess.HasKnownNames(firstRow) || guess.LacksFields(widerRow) || HasUnnamedColumn())
        {
            return false;
        }

        var (isHeader, isSure) = guess.ClassifyRow(rows, wider);
        if (isSure)
        {
            return isHeader;
        }

        var followsEmptyRow = CountFilledCells(rows[wider - 1]) == 0;
        return followsEmptyRow || guess.IsDateline(firstRow);

        // The first row may be a header that leaves a column without a name. Like a title, it then has fewer filled
        // cells than the rows below.
        bool HasUnnamedColumn()
        {
            if (guess.IsDateline(firstRow) || guess.HasKnownNames(widerRow))
            {
                return false;
            }

            return isHeaderGiven || (firstRow.Length == sample.Width && guess.ClassifyRow(rows, first).IsHeader);
        }
    }

    /// <summary>
    /// The last "title" may be the header: commas in unquoted cells give the rows of data many more cells than the
    /// header has.
    /// </summary>
    private static bool IsLastTitleHeader(CsvSample sample, int first, HeaderGuess guess)
    {
        if (first <= 0 || sample.Dialect.Separator != ',')
        {
            return false;
        }

        var rows = sample.Rows;
        var title = rows[first - 1];
        var isFullRow = title.Length > 1 && CountFilledCells(title) == title.Length;
        if (!isFullRow || guess.IsDateline(title) || guess.LacksFields(title))
        {
            return false;
        }

        var rowBelow = guess.ClassifyRow(rows, first);
        if (!rowBelow.IsHeader)
        {
            return true;
        }

        return !rowBelow.IsUnambiguous
            && guess.ClassifyRow(rows, first - 1) is { IsHeader: true, IsUnambiguous: true }
            && !HeaderGuess.HasYears(rows[first]);
    }

    /// <summary>
    /// Whether each row begins with a unique row name that has no column in the header, as the language R writes
    /// tables. In a comma-separated file the names must be quoted, because an unquoted comma in a cell also gives a row
    /// an extra cell.
    /// </summary>
    private static bool HaveRowNames(CsvSample sample, List<string[]> rows) =>
        (sample.Dialect.Separator != ',' || sample.QuotesFirstCells)
        && rows.All(row => row.Length == sample.Width)
        && rows.DistinctBy(row => row[0]).Count() == rows.Count;

    private static int CountFilledCells(string[] row) => row.Count(cell => cell.Length > 0);

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();
}
