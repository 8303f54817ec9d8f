using System.Text.RegularExpressions;

namespace Milena.Connectors.Files;

/// <summary>Where the table begins in a file, and what its columns are called.</summary>
/// <param name="FirstRow">How many rows stand before the first row of data.</param>
/// <param name="Names">One for each column; empty for a column without a name.</param>
/// <param name="HasNames">Whether the file has a header.</param>
/// <param name="Doubts">Notices about the guesses that were made.</param>
internal sealed partial record CsvHeader(int FirstRow, IReadOnlyList<string> Names, bool HasNames, IReadOnlyList<string> Doubts)
{
    private const int MostTitles = 50;

    /// <summary>How many rows a header may stand below a title that is almost as wide as the table.</summary>
    private const int MostWideTitles = 5;

    /// <param name="begun">What was guessed when the file was begun; null for a new file. Only settings override it.</param>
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
            (hasHeader, isSure) = (begun.HasNames, false);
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

    /// <summary>Titles, dates of reports and empty rows have at most half as many cells as the table below them.</summary>
    private static int CountTitles(CsvSample sample, CsvSettings settings)
    {
        var rows = sample.Rows;
        var filled = rows.Where(row => row.Length == sample.Width).Select(Filled).Where(count => count > 0).Order().ToList();
        var usual = filled.Count == 0 ? 0 : filled[filled.Count / 2];
        var titles = rows.Take(MostTitles)
            .TakeWhile(row => Filled(row) == 0 || (settings.SkippedLines is null && usual >= 2 && Filled(row) * 2 <= usual))
            .Count();
        return titles == MostTitles ? 0 : titles;
    }

    /// <summary>Corrects the count of titles where the content of the rows contradicts their width.</summary>
    /// <param name="isHeaderGiven">Whether the user has said that the first row has names.</param>
    private static int Reconsider(CsvSample sample, int first, HeaderGuess guess, bool isHeaderGiven)
    {
        var rows = sample.Rows;
        var wider = Enumerable.Range(first, Math.Min(MostWideTitles + 1, rows.Count - first))
            .FirstOrDefault(at => Filled(rows[at]) > Filled(rows[first]), -1);
        if (wider >= 0 && rows[wider].Length <= sample.Width && rows[first][0].Length > 0 && !guess.HasKnownNames(rows[first])
            && !guess.LacksFields(rows[wider]) && !HasUnnamedColumn() && guess.Of(rows, wider) is var found and not (false, true)
            && (found == (true, true) || Filled(rows[wider - 1]) == 0 || guess.IsDateline(rows[first])))
        {
            return wider;
        }

        // A header is much narrower than its rows if their cells have commas and no quotes.
        var isHeader = first > 0 && sample.Dialect.Separator == ',' && rows[first - 1] is { Length: > 1 } above && Filled(above) == above.Length
            && !guess.IsDateline(above) && !guess.LacksFields(above) && guess.Of(rows, first) is var below and not (true, true)
            && (!below.IsHeader || (guess.Of(rows, first - 1) == (true, true) && !HeaderGuess.HasYears(rows[first])));
        return isHeader ? first - 1 : first;

        // A header that leaves a column without a name has fewer filled cells than its rows too.
        bool HasUnnamedColumn() => !guess.IsDateline(rows[first]) && !guess.HasKnownNames(rows[wider])
            && (isHeaderGiven || (rows[first].Length == sample.Width && guess.Of(rows, first).IsHeader));
    }

    /// <summary>R writes a unique name before each row, and none for that column. Commas without quotes give rows an extra cell too.</summary>
    private static bool HaveRowNames(CsvSample sample, List<string[]> rows) =>
        (sample.Dialect.Separator != ',' || sample.QuotesFirstCells)
        && rows.All(row => row.Length == sample.Width)
        && rows.DistinctBy(row => row[0]).Count() == rows.Count;

    private static int Filled(string[] row) => row.Count(cell => cell.Length > 0);

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();
}
