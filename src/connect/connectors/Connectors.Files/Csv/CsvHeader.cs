using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Connectors.Files;

/// <summary>Where the table begins in a file, and what its columns are called.</summary>
/// <param name="FirstRow">How many rows stand before the first one with data.</param>
/// <param name="Names">Empty for a column without one.</param>
/// <param name="HasNames">Whether they come from the file.</param>
/// <param name="IsSure">False where the first row may as well be data.</param>
internal sealed partial record CsvHeader(int FirstRow, IReadOnlyList<string> Names, bool HasNames, bool IsSure)
{
    private const int MostTitles = 50;

    /// <param name="rows">The first ones of the file.</param>
    /// <param name="fields">Of the schema that the user has given; empty for none.</param>
    public static CsvHeader Find(IReadOnlyList<string[]> rows, CsvSettings settings, IReadOnlyList<string> fields, DateSpellings dates)
    {
        var width = CsvSniffer.WidthOf(rows);
        var first = settings.HasHeader == false ? 0 : CountTitles(rows, width, settings);
        if (first >= rows.Count)
        {
            return new CsvHeader(rows.Count, [], HasNames: false, IsSure: true);
        }

        var (hasHeader, isSure) = settings.HasHeader is { } given ? (given, true)
            : fields.Count > 0 ? (IsHeaderOf(rows[first], fields), true)
            : LooksLikeHeader(rows[first], [.. rows.Skip(first + 1)], dates);
        if (!hasHeader)
        {
            return new CsvHeader(first, [.. Enumerable.Repeat("", width)], HasNames: false, isSure);
        }

        var names = rows[first].Select(name => Spaces().Replace(name, " ")).ToList();
        if (names.Count == width - 1 && rows.Skip(first + 1).Any(row => row.Length == width && row[^1].Length > 0))
        {
            // Some programs for statistics write the names of rows without one for their column.
            names.Insert(0, "");
        }

        while (names.Count < width)
        {
            names.Add("");
        }

        return new CsvHeader(first + 1, names, HasNames: true, isSure);
    }

    /// <summary>Titles, dates of reports and empty rows have fewer cells than the table below them.</summary>
    private static int CountTitles(IReadOnlyList<string[]> rows, int width, CsvSettings settings)
    {
        var filled = rows.Where(row => row.Length == width).Select(Filled).Where(count => count > 0).Order().ToList();
        var usual = filled.Count == 0 ? 0 : filled[filled.Count / 2];
        var titles = 0;
        while (titles < Math.Min(rows.Count, MostTitles) && (Filled(rows[titles]) == 0 || (settings.SkippedLines is null && usual >= 2 && Filled(rows[titles]) * 2 <= usual)))
        {
            titles++;
        }

        return titles == MostTitles ? 0 : titles;
    }

    private static int Filled(string[] row) => row.Count(cell => cell.Length > 0);

    private static bool IsHeaderOf(string[] row, IReadOnlyList<string> fields)
    {
        var known = row.Count(cell => fields.Contains(cell, StringComparer.OrdinalIgnoreCase));
        return known > 0 && known * 2 >= Math.Min(fields.Count, Filled(row));
    }

    private static (bool IsHeader, bool IsSure) LooksLikeHeader(string[] row, IReadOnlyList<string[]> below, DateSpellings dates)
    {
        if (below.Any(other => other.SequenceEqual(row)) && row.Distinct().Count() == row.Length)
        {
            // Files were strung together, each with its names.
            below = [.. below.Where(other => !other.SequenceEqual(row))];
        }

        var hasTypes = false;
        var years = new List<long>();
        for (var i = 0; i < row.Length; i++)
        {
            var (cell, column) = (new ColumnGuess(dates), new ColumnGuess(dates));
            cell.Add(Encoding.UTF8.GetBytes(row[i]));
            foreach (var other in below.Where(other => i < other.Length))
            {
                column.Add(Encoding.UTF8.GetBytes(other[i]));
            }

            hasTypes |= !column.IsText;
            if (cell.IsText)
            {
                if (row[i].Length > 0 && column.IsText && below.Any(other => i < other.Length && other[i] == row[i]))
                {
                    return (false, true);
                }
            }
            else if (long.TryParse(row[i], out var year) && year is >= 1800 and <= 2200 && column.Range is not ( >= 1800 and <= 2200, _))
            {
                years.Add(year);
            }
            else
            {
                return (false, true);
            }
        }

        // Statistics have a column for each year.
        return (years.Distinct().Count() == years.Count, hasTypes);
    }

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();
}
