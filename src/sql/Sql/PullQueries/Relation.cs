using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Types;

namespace Milena.Sql.PullQueries;

/// <summary>Rows that a query works on.</summary>
/// <param name="Scope">The columns that expressions can name, in the order of a row's values.</param>
/// <param name="Selectable">The columns that a star stands for.</param>
/// <param name="Read">Reads the rows from the beginning.</param>
internal sealed record Relation(Scope Scope, IReadOnlyList<ScopeColumn> Selectable, Func<IAsyncEnumerable<object?[]>> Read)
{
    /// <summary>The names of those columns that are keys of a table.</summary>
    public IReadOnlyCollection<string> Keys { get; init; } = [];

    /// <summary>A relation in which a star stands for all columns.</summary>
    public static Relation Of(IReadOnlyList<ScopeColumn> columns, Func<IAsyncEnumerable<object?[]>> read) => new(new Scope(columns), columns, read);

    /// <param name="name">The name by which expressions qualify the columns; null for none.</param>
    public Relation As(string? name)
    {
        ScopeColumn Renamed(ScopeColumn column) => column with { Source = name };
        return this with { Scope = new Scope([.. Scope.Columns.Select(Renamed)]), Selectable = [.. Selectable.Select(Renamed)], Keys = [] };
    }

    public Relation Where(Compiled condition)
    {
        var read = Read;
        return this with { Read = () => read().Where(row => Planner.Holds(condition, row)) };
    }

    /// <summary>Finds the time of a row: its ROWTIME, or the latest where several rows were joined.</summary>
    /// <exception cref="SqlException">The rows have no ROWTIME column.</exception>
    public Func<object?[], long?> TimeFor(string what)
    {
        var columns = Enumerable.Range(0, Scope.Columns.Count)
            .Where(index => Scope.Columns[index] is { Name: "ROWTIME" } column && column.Type == SqlType.Bigint)
            .ToArray();
        return columns.Length > 0
            ? row => columns.Max(column => (long?)row[column])
            : throw new SqlException($"{what} needs the time of rows: let the query within this one select ROWTIME.");
    }
}
