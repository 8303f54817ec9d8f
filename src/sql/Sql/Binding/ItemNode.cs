using Milena.Sql.Analysis;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Binding;

/// <summary>An item of FROM: the rows of a table, query or function, under the names that the SELECT uses.</summary>
internal sealed record ItemNode(LogicalNode Input) : LogicalNode(Input.Scope, Input.Selectable)
{
    /// <summary>For LATERAL: the columns of earlier items that this item reads; null if it reads none.</summary>
    public OuterColumns? Lateral { get; init; }

    /// <summary>The outer columns of the subquery that this item belongs to; null outside of a subquery.</summary>
    public OuterColumns? Outer { get; init; }

    /// <summary>Whether a view computes the rows like a pull query, because they come from no table.</summary>
    public bool IsComputed { get; init; }

    /// <summary>Whether a join takes this item's rows for one left row at a time.</summary>
    public bool IsJoinedPerRow => Lateral is not null || IsComputed;

    /// <summary>Whether a <see cref="WholeRows.Marker"/> follows the columns of the input.</summary>
    public bool HasMarker { get; private init; }

    public ItemNode WithMarker(string? source) => this with
    {
        Scope = new Scope([.. Scope.Columns, new ScopeColumn(source, WholeRows.Marker, SqlType.Boolean)]),
        HasMarker = true,
    };

    /// <param name="name">The name by which expressions qualify the columns; null for none.</param>
    public ItemNode WithAlias(string? name)
    {
        ScopeColumn ApplyAlias(ScopeColumn column) => column with { Source = name };
        return this with
        {
            Scope = new Scope([.. Scope.Columns.Select(ApplyAlias)]),
            Selectable = [.. Selectable.Select(ApplyAlias)],
        };
    }

    /// <summary>
    /// Renames the leading columns that a star stands for. Columns with duplicate names get a generated unique name,
    /// and keep the duplicate name as their label.
    /// </summary>
    /// <exception cref="SqlException">There are more names than columns.</exception>
    public ItemNode WithColumnNames(IReadOnlyList<string> names)
    {
        if (names.Count > Selectable.Count)
        {
            throw SqlError.Of(
                SqlError.InvalidColumnReference,
                $"the alias names {names.Count} columns, and its table has only {Selectable.Count}");
        }

        var remainingLabels = Selectable.Skip(names.Count).Select(column => column.Label ?? column.Name);
        var labels = names.Concat(remainingLabels).ToList();
        var columns = Scope.Columns.ToList();
        var selectable = new List<ScopeColumn>();
        var isTaken = new bool[columns.Count];
        foreach (var (column, label) in Selectable.Zip(labels))
        {
            var index = Enumerable.Range(0, columns.Count)
                .First(position => !isTaken[position] && columns[position] == column);
            isTaken[index] = true;
            var isDuplicate = labels.Count(label.Equals) > 1;
            var uniqueName = isDuplicate ? $"$D{index}" : label;
            columns[index] = column with { Name = uniqueName, Label = label };
            selectable.Add(columns[index]);
        }

        return this with { Scope = new Scope(columns), Selectable = selectable };
    }
}
