using System.Text.RegularExpressions;

namespace Milena.Connectors.Files;

/// <summary>Where the table begins in a file, and what its columns are called.</summary>
/// <param name="FirstRow">How many rows stand before the first row of data.</param>
/// <param name="Names">One for each column; empty for a column without a name.</param>
/// <param name="HasNames">Whether the file has a header.</param>
/// <param name="Warnings">Notices about the guesses that were made.</param>
internal sealed partial record CsvHeader(int FirstRow, IReadOnlyList<string> Names, bool HasNames, IReadOnlyList<string> Warnings)
{
    private const int MaxTitles = 50;

    /// <summary>
    /// A title is a row above the header, such as the name of a report. If a title has nearly as many filled cells as the table, it looks like the
    /// header. The real header is then searched for in at most this many rows below it.
    /// </summary>
    private const int MaxWideTitles = 5;

    /// <param name="begun">The guess that an earlier run stored in the offset; null for a new file. Only the user's settings override it.</param>
    public static CsvHeader Find(CsvSample sample, CsvSettings settings, HeaderGuess guess, ReadingRules rules, TableStart? begun)
    {
        var rows = sample.Rows;
        var first = settings.HasHeader == false ? 0 : CountTitles(sample, settings);
        if (first >= rows.Count)
        {
            return new CsvHeader(rows.Count, [], HasNames: false, []);
        }

        if (rules != ReadingRules.First && settings is { HasHeader: not false, SkippedLines: null })
        {
            first = Reconsider(sample, first, guess, settings.HasHeader == true);
        }

        var firstBefore = begun is null ? -1 : sample.RowsBefore(begun.Line) - (begun.HasNames ? 1 : 0);
        var isOverridden = settings.SkippedLines is not null || (settings.HasHeader is not null && settings.HasHeader != begun?.HasNames);
        if (firstBefore >= 0 && firstBefore < rows.Count && !isOverridden)
        {
            first = firstBefore;
        }

        var doubts = new List<string>();
        if (sample.Starts.Take(first).Where((_, at) => Filled(rows[at]) > 0).FirstOrDefault() is { } title)
        {
            var lines = sample.Starts[first].Line - 1;
            doubts.Add($"{(lines == 1 ? "Line 1 is" : $"Lines 1 to {lines} are")} left out as a title, from '{title.Text}', "
                + $"as with {CsvConfig.SkippedLines}={lines}.");
        }

        var (hasHeader, isSure) = settings.HasHeader is { } given ? (given, true) : guess.Of(rows, first);
        if (settings.HasHeader is null && first == firstBefore && hasHeader != begun!.HasNames)
        {
            hasHeader = begun.HasNames;
            isSure = false;
        }

        if (!isSure)
        {
            doubts.Add($"Its first row, '{sample.Starts[first].Text}', may be names or data, and is taken for "
                + $"{(hasHeader ? "the names of the columns" : "data")}: {CsvConfig.Header} decides.");
        }

        if (!hasHeader)
        {
            return new CsvHeader(first, [.. Enumerable.Repeat("", sample.Width)], HasNames: false, doubts);
        }

        var names = rows[first].Select(name => Spaces().Replace(name, " ")).ToList();
        var below = rows.Skip(first + 1).Where(row => Filled(row) > 0).ToList();
        if (names.Count == sample.Width - 1 && below.Any(row => row.Length == sample.Width && row[^1].Length > 0)
            && (rules == ReadingRules.First || HaveRowNames(sample, below)))
        {
            names.Insert(0, "");
            doubts.Add("Its rows have more cells than the header. The first cell is taken for the row's name, as R writes tables, "
                + "and the header for the cells behind it. Give every column a name if that is wrong.");
        }

        while (rules == ReadingRules.First && names.Count < sample.Width)
        {
            names.Add("");
        }

        return new CsvHeader(first + 1, names, HasNames: true, doubts);
    }

    /// <summary>Counts the rows above the table: empty rows, and titles that fill at most half as many cells as a usual row.</summary>
    private static int CountTitles(CsvSample sample, CsvSettings settings)
    {
        var rows = sample.Rows;
        var filled = rows.Where(row => row.Length == sample.Width).Select(Filled).Where(count => count > 0).Order().ToList();
        var usual = filled.Count == 0 ? 0 : filled[filled.Count / 2];
        var titles = rows.Take(MaxTitles)
            .TakeWhile(row => Filled(row) == 0 || (settings.SkippedLines is null && usual >= 2 && Filled(row) * 2 <= usual))
            .Count();
        return titles == MaxTitles ? 0 : titles;
    }

    /// <summary>Corrects the result of <see cref="CountTitles"/>, which only counts filled cells, by looking at what the cells contain.</summary>
    /// <param name="isHeaderGiven">Whether the user has said that the first row has names.</param>
    private static int Reconsider(CsvSample sample, int first, HeaderGuess guess, bool isHeaderGiven)
    {
        var rows = sample.Rows;
        var wider = Enumerable.Range(first, Math.Min(MaxWideTitles + 1, rows.Count - first))
            .FirstOrDefault(at => Filled(rows[at]) > Filled(rows[first]), -1);
        if (wider >= 0 && rows[wider].Length <= sample.Width && rows[first][0].Length > 0 && !guess.HasKnownNames(rows[first])
            && !guess.LacksFields(rows[wider]) && !HasUnnamedColumn() && guess.Of(rows, wider) is var found and not (false, true)
            && (found == (true, true) || Filled(rows[wider - 1]) == 0 || guess.IsDateline(rows[first])))
        {
            return wider;
        }

        // The last "title" may be the header: commas in unquoted cells give the rows of data many more cells than the header has.
        var isHeader = first > 0 && sample.Dialect.Separator == ',' && rows[first - 1] is { Length: > 1 } above && Filled(above) == above.Length
            && !guess.IsDateline(above) && !guess.LacksFields(above) && guess.Of(rows, first) is var below and not (true, true)
            && (!below.IsHeader || (guess.Of(rows, first - 1) == (true, true) && !HeaderGuess.HasYears(rows[first])));
        return isHeader ? first - 1 : first;

        // The first row may be a header that leaves a column without a name. Like a title, it then has fewer filled cells than the rows below.
        bool HasUnnamedColumn() => !guess.IsDateline(rows[first]) && !guess.HasKnownNames(rows[wider])
            && (isHeaderGiven || (rows[first].Length == sample.Width && guess.Of(rows, first).IsHeader));
    }

    /// <summary>
    /// Whether each row begins with a unique row name that has no column in the header, as the language R writes tables. In a comma-separated file
    /// the names must be quoted, because an unquoted comma in a cell also gives a row an extra cell.
    /// </summary>
    private static bool HaveRowNames(CsvSample sample, List<string[]> rows) =>
        (sample.Dialect.Separator != ',' || sample.QuotesFirstCells)
        && rows.All(row => row.Length == sample.Width)
        && rows.DistinctBy(row => row[0]).Count() == rows.Count;

    private static int Filled(string[] row) => row.Count(cell => cell.Length > 0);

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();
}
