using Milena.Sql.Analysis;
using Milena.Sql.Parsing;

namespace Milena.Sql.Binding;

/// <summary>The meaning of ksqlDB's WINDOW and WITHIN in pull queries and views.</summary>
internal static class TimeWindows
{
    /// <exception cref="SqlException">The window has no size, or leaves gaps.</exception>
    public static void CheckSize(WindowClause window)
    {
        var lacksSize = window.Size <= TimeSpan.Zero && !window.IsSession;
        var lacksAdvance = window.Advance <= TimeSpan.Zero && window.Kind == "HOPPING";
        if (lacksSize || lacksAdvance || window.Advance > window.Size)
        {
            throw new SqlException(
                $"A {window.Kind} window needs a size of at least a millisecond, and advances by no more than that.");
        }
    }

    /// <exception cref="SqlException">The rows have no ROWTIME column.</exception>
    public static int[] FindTimeColumns(Scope rows, string clause)
    {
        var columns = Enumerable.Range(0, rows.Columns.Count)
            .Where(index => rows.Columns[index] is { Name: "ROWTIME" } column && column.Type == SqlType.Bigint)
            .ToArray();
        if (columns.Length == 0)
        {
            throw new SqlException($"{clause} needs the time of rows: let the query within this one select ROWTIME.");
        }

        return columns;
    }

    /// <summary>Finds the time of a row: its ROWTIME, or the latest where several rows were joined.</summary>
    /// <exception cref="SqlException">The rows have no ROWTIME column.</exception>
    public static Func<object?[], long?> CreateTimeExtractor(Scope rows, string clause)
    {
        var columns = FindTimeColumns(rows, clause);
        return row => columns.Max(column => (long?)row[column]);
    }

    /// <summary>The starts of the windows that hold a time, the earliest first. None begins before 1970.</summary>
    public static IEnumerable<long> GetStarts(long timeMs, WindowClause window)
    {
        var sizeMs = (long)window.Size.TotalMilliseconds;
        var advanceMs = (long)window.Advance.TotalMilliseconds;
        var firstStart = Math.Max(0, timeMs - sizeMs + advanceMs) / advanceMs * advanceMs;
        for (var start = firstStart; start <= timeMs; start += advanceMs)
        {
            yield return start;
        }
    }
}
