using System.Globalization;
using Milena.Client.Sql;

namespace Milena.Operations.Sql;

/// <param name="Name">The line's value in the label column; empty if the chart has a single line.</param>
/// <param name="Points">The data points, oldest first.</param>
public sealed record SeriesLine(string Name, IReadOnlyList<(DateTimeOffset Time, double Value)> Points);

/// <summary>A query's rows, converted to time series for a chart.</summary>
/// <param name="Columns">The columns that can be drawn.</param>
/// <param name="Column">The column that is drawn.</param>
/// <param name="Lines">The lines, in descending order of their maximum value.</param>
public sealed record SqlSeries(IReadOnlyList<string> Columns, string Column, IReadOnlyList<SeriesLine> Lines)
{
    /// <summary>
    /// A BIGINT in this range (the years 2001 to 2096) is treated as Unix milliseconds. This detects ROWTIME and
    /// WINDOWSTART even under an alias.
    /// </summary>
    private const long EarliestMs = 1_000_000_000_000, LatestMs = 4_000_000_000_000;

    /// <param name="column">The column to plot; null for the last numeric column.</param>
    /// <param name="areChanges">
    /// Whether the rows are push query updates, newest first. Only the newest row for each line and time is then used.
    /// </param>
    /// <returns>Null unless the rows have a time, a number, and at least two different times.</returns>
    public static SqlSeries? Of(StatementOutput output, string? column, bool areChanges)
    {
        var columns = output.Columns;
        var rows = output.Rows;
        var allColumns = Enumerable.Range(0, columns.Count).ToList();
        var timeColumns = allColumns.FindAll(
            index =>
                GetValues(index).Any() && GetValues(index).All(value => ParseTime(columns[index], value) is not null));
        var numberColumns = allColumns.Except(timeColumns).Where(index => IsNumber(columns[index])).ToList();
        if (timeColumns.Count == 0 || numberColumns.Count == 0)
        {
            return null;
        }

        var timeColumn = timeColumns[0];
        var valueColumn = numberColumns.FirstOrDefault(index => columns[index].Name == column, numberColumns[^1]);

        // Choose the column that labels the lines. A numeric column qualifies only if timestamps repeat.
        var labelCandidates = allColumns.Except(timeColumns).Except(numberColumns);
        if (HasRepeatingValues(timeColumn))
        {
            labelCandidates = labelCandidates.Concat(numberColumns.Where(index => index < valueColumn));
        }

        // The label's values must repeat. Otherwise nearly every point would become a separate line.
        var labelColumn = labelCandidates.FirstOrDefault(HasRepeatingValues, -1);
        var points = rows
            .Select(
                row => (Line: GetLabel(row), Time: ParseTime(columns[timeColumn], row[timeColumn]),
                    Value: ParseNumber(row[valueColumn])))
            .Where(point => point.Time is not null && double.IsFinite(point.Value));
        if (areChanges)
        {
            points = points.DistinctBy(point => (point.Line, point.Time));
        }

        var keptPoints = points.ToList();
        if (keptPoints.DistinctBy(point => point.Time).Count() < 2)
        {
            return null;
        }

        var lines = keptPoints.GroupBy(point => point.Line, point => (Time: point.Time!.Value, point.Value))
            .Select(line => new SeriesLine(line.Key, [.. line.OrderBy(point => point.Time)]))
            .OrderByDescending(line => line.Points.Max(point => point.Value));
        var drawableNames = numberColumns.Except([labelColumn]).Select(index => columns[index].Name);
        return new SqlSeries([.. drawableNames], columns[valueColumn].Name, [.. lines]);

        string GetLabel(IReadOnlyList<string?> row) => labelColumn < 0 ? "" : row[labelColumn] ?? "null";

        bool HasRepeatingValues(int index) => GetValues(index).Distinct().Count() * 2 <= rows.Count;

        IEnumerable<string> GetValues(int index) => rows.Select(row => row[index]).OfType<string>();
    }

    public static bool IsNumber(SqlColumn column) =>
        column.Type is "INTEGER" or "BIGINT" or "DOUBLE" || column.Type.StartsWith("DECIMAL", StringComparison.Ordinal);

    private static double ParseNumber(string? value) =>
        double.TryParse(value, CultureInfo.InvariantCulture, out var number) ? number : double.NaN;

    private static DateTimeOffset? ParseTime(SqlColumn column, string? value) => column.Type switch
    {
        "BIGINT"
            when long.TryParse(value, CultureInfo.InvariantCulture, out var ms)
                && ms is >= EarliestMs and <= LatestMs =>
            DateTimeOffset.FromUnixTimeMilliseconds(ms),
        // Also accept strings that begin with a year, such as sortable output of FORMAT_TIMESTAMP.
        "TIMESTAMP" or "DATE" or "STRING" when value is [_, _, _, _, '-', ..]
            && DateTimeOffset.TryParse(
                value, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time) => time,
        _ => null,
    };
}
