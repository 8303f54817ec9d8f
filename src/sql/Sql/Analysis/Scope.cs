using Milena.Platform;
using Milena.Sql.Parsing;

namespace Milena.Sql.Analysis;

/// <param name="Source">
/// The name or alias by which the query refers to the column's source; null if the column belongs to no source.
/// </param>
internal sealed record ScopeColumn(string? Source, string Name, SqlType Type)
{
    /// <summary>
    /// The column's name in results of the PostgreSQL dialect, which allows duplicate names; null if <c>*</c> omits the
    /// column.
    /// </summary>
    public string? Label { get; init; }

    /// <summary>
    /// Whether the column must be qualified with its source, because JOIN … USING has given the unqualified name to the
    /// merged column.
    /// </summary>
    public bool NeedsSource { get; init; }

    /// <summary>
    /// Whether the column is part of a table's primary key, on which the table's other columns functionally depend.
    /// </summary>
    public bool IsKey { get; init; }

    public ColumnReference ToReference() => new(Source, Name);

    public bool IsNamedBy(ColumnReference reference)
    {
        if (Name != reference.Name)
        {
            return false;
        }

        return reference.Source is null ? !NeedsSource : Source == reference.Source;
    }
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
            throw CreateUnresolvedError(reference);
        }

        return found[0];
    }

    /// <summary>Creates the error for an unknown or ambiguous column name.</summary>
    public SqlException CreateUnresolvedError(ColumnReference reference)
    {
        var matches = Columns.Where(column => column.IsNamedBy(reference)).ToList();
        if (matches.Count > 0)
        {
            var candidates = string.Join(" or ", matches.Select(column => $"{column.Source}.{column.Name}"));
            return new SqlException($"Column '{reference.Name}' is ambiguous. Could be {candidates}.");
        }

        var hint = UnsupportedSql.ForColumn(reference.Name) ?? SuggestCorrection(reference);
        return new SqlException($"Column '{reference}' cannot be resolved.{hint}");
    }

    /// <returns>Null where there is no such column, or several.</returns>
    public ScopeColumn? TryFind(ColumnReference reference)
    {
        StatementBudget.Step();
        var found = Columns.Where(column => column.IsNamedBy(reference)).Take(2).ToList();
        return found.Count == 1 ? found[0] : null;
    }

    private string SuggestCorrection(ColumnReference reference)
    {
        var hasKnownSource = reference.Source is not null && Columns.Any(column => column.Source == reference.Source);
        var candidates = Columns.Where(column => !hasKnownSource || column.Source == reference.Source);
        // The names that the planner generates begin with a dollar sign.
        var names = candidates.Select(column => column.Name).Where(name => !name.StartsWith('$'));
        var similar = Spelling.FindMistyped(reference.Name, names);
        var mayBeString = reference.IsInDoubleQuotes
            && !reference.Name.Equals(similar, StringComparison.OrdinalIgnoreCase);
        var spellingHint = similar is null ? "" : $" Did you mean {similar}?";
        if (!mayBeString)
        {
            return spellingHint;
        }

        var escapedName = reference.Name.Replace("'", "''");
        return $" Double quotes enclose a name. A string needs single quotes: '{escapedName}'.{spellingHint}";
    }
}
