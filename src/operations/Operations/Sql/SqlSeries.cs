using System.Globalization;
using Milena.Client.Sql;

namespace Milena.Operations.Sql;

/// <param name="Name">The value of the column that tells the lines apart; empty for a single line.</param>
/// <param name="Points">The oldest first.</param>
public sealed record SeriesLine(string Name, IReadOnlyList<(DateTimeOffset Time, double Value)> Points);

/// <summary>The rows of a query as numbers over time.</summary>
/// <param name="Columns">The columns that can be drawn.</param>
/// <param name="Column">The column that is drawn.</param>
/// <param name="Lines">The line with the greatest value first.</param>
public sealed record SqlSeries(IReadOnlyList<string> Columns, string Column, IReadOnlyList<SeriesLine> Lines)
{
    /// <summary>
    /// A BIGINT between these is a time in milliseconds, as ROWTIME and WINDOWSTART are under any name: 2001 to 2096.
    /// </summary>
    private const long EarliestMs = 1_000_000_000_000, LatestMs = 4_000_000_000_000;

    /// <param name="column">Null for the last column with numbers.</param>
    /// <param name="areChanges">
    /// Whether the rows come from a push query: the newest first, and it replaces older rows of its line and time.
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

        // A number tells lines apart only where times repeat.
        var labelCandidates = allColumns.Except(timeColumns).Except(numberColumns);
        if (HasRepeatingValues(timeColumn))
        {
            labelCandidates = labelCandidates.Concat(numberColumns.Where(index => index < valueColumn));
        }

        // A column with a different value in most rows would make a line of each point.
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
        // FORMAT_TIMESTAMP gives texts, which begin with the year where they are meant to be sorted.
        "TIMESTAMP" or "DATE" or "STRING" when value is [_, _, _, _, '-', ..]
            && DateTimeOffset.TryParse(
                value, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time) => time,
        _ => null,
    };
}
