using Milena.Model;
using Milena.Sql.Parsing;

namespace Milena.Sql.Analysis;

/// <param name="Source">The name or alias by which the query refers to the column's source; null if the column belongs to no source.</param>
internal sealed record ScopeColumn(string? Source, string Name, SqlType Type)
{
    /// <summary>Its name in results of PostgreSQL's dialect, where names may repeat; null if a star does not show it.</summary>
    public string? Label { get; init; }

    /// <summary>Whether its name alone stands for another column, because USING has merged it.</summary>
    public bool NeedsSource { get; init; }

    /// <summary>Whether it is part of the key of a table, which determines the other columns of its source.</summary>
    public bool IsKey { get; init; }

    public bool IsNamedBy(ColumnReference reference) =>
        Name == reference.Name && (reference.Source is null ? !NeedsSource : Source == reference.Source);
}

/// <summary>The columns that an expression can name, in the order of the row's values.</summary>
internal sealed record Scope(IReadOnlyList<ScopeColumn> Columns)
{
    /// <exception cref="SqlException">There is no such column, or there are several.</exception>
    public int Find(ColumnReference reference)
    {
        var found = Enumerable.Range(0, Columns.Count).Where(index => Columns[index].IsNamedBy(reference)).ToList();
        if (found.Count != 1)
        {
            throw Unresolved(reference);
        }

        return found[0];
    }

    /// <summary>The error for a name that stands for no column, or for several.</summary>
    public SqlException Unresolved(ColumnReference reference) => Columns.Where(column => column.IsNamedBy(reference)).ToList() is [_, ..] found
        ? new($"Column '{reference.Name}' is ambiguous. Could be {string.Join(" or ", found.Select(column => $"{column.Source}.{column.Name}"))}.")
        : new($"Column '{reference}' cannot be resolved.{UnsupportedSql.ForColumn(reference.Name) ?? Suggest(reference)}");

    /// <returns>Null where there is no such column, or several.</returns>
    public ScopeColumn? TryFind(ColumnReference reference)
    {
        StatementBudget.Step();
        var found = Columns.Where(column => column.IsNamedBy(reference)).Take(2).ToList();
        return found.Count == 1 ? found[0] : null;
    }

    private string Suggest(ColumnReference reference)
    {
        var isOfSource = reference.Source is not null && Columns.Any(column => column.Source == reference.Source);
        // The names that the planner makes up begin with a dollar sign.
        var names = Columns.Where(column => (!isOfSource || column.Source == reference.Source) && !column.Name.StartsWith('$'))
            .Select(column => column.Name);
        var similar = Spelling.FindMistyped(reference.Name, names);
        var mayBeString = reference.IsInDoubleQuotes && !reference.Name.Equals(similar, StringComparison.OrdinalIgnoreCase);
        return (mayBeString ? $" Double quotes enclose a name. A string needs single quotes: '{reference.Name.Replace("'", "''")}'." : "")
            + (similar is null ? "" : $" Did you mean {similar}?");
    }
}
