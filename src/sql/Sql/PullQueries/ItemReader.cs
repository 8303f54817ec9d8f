using Milena.Sql.Analysis;
using Milena.Sql.Binding;
using Milena.Sql.Columns;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>Reads an item of FROM. If its conditions fix a key or a value, only the matching rows are read.</summary>
internal sealed class ItemReader(ItemNode item, FunctionCatalog functions, Run run)
{
    /// <summary>A table knows only its original column names, so it cannot use conditions on renamed ones.</summary>
    private bool KeepsColumnNames => item.Selectable.Select(column => column.Name)
        .SequenceEqual(item.Input.Selectable.Select(column => column.Name));

    /// <param name="input">The rows of the item's table, query or function.</param>
    /// <returns>The rows that satisfy the conditions.</returns>
    public Relation Read(Relation input, IReadOnlyList<Expression> conditions)
    {
        var marked = item.HasMarker ? input.Map(part => part.Select(row => (object?[])[.. row, true])) : input;
        var rows = marked with { Scope = item.Scope, Selectable = item.Selectable };
        if (item.Input is TableNode table)
        {
            RestrictScan(table, conditions);
        }

        // A correlated subquery runs for each outer row, and must not read its tables each time.
        SharedRows? shared = null;
        if (item is { Input: TableNode or SystemTableNode, Outer: { } outer })
        {
            shared = new SharedRows(rows, run, isCached: outer.IsUsed);
            rows = shared.Rows;
        }

        var narrow = input.Narrow is not null && KeepsColumnNames ? input.Narrow : null;
        if (shared is not null || narrow is not null)
        {
            rows = PlanLookups(rows, conditions, shared, narrow);
        }

        return rows.Where(conditions, functions, run);
    }

    private static bool IsCorrelated(Expression condition) => condition.All.Any(part => part is Computed);

    private static bool UsesMarker(Expression condition) =>
        Names.GetColumnReferences(condition).Exists(column => column.Name == WholeRows.Marker);

    private void RestrictScan(TableNode table, IReadOnlyList<Expression> conditions)
    {
        if (!KeepsColumnNames)
        {
            table.Reader.PushDownConditions([]);
            return;
        }

        table.Reader.RestrictColumns(table.UsedColumns.Contains);
        table.Reader.PushDownConditions([.. conditions.Where(condition => !UsesMarker(condition))]);
    }

    /// <param name="shared">Set if the rows may be cached, and can then be indexed.</param>
    /// <param name="narrow">As <see cref="Relation.Narrow"/>.</param>
    private Relation PlanLookups(
        Relation rows, IReadOnlyList<Expression> conditions, SharedRows? shared, Action<string, Func<object?>>? narrow)
    {
        // Only the first usable equality is served by an index. Correlated equalities, which compare with a value of
        // the outer query, go first because they are more selective than comparisons with a constant.
        Relation? indexed = null;
        foreach (var condition in conditions.OrderBy(condition => !IsCorrelated(condition)))
        {
            if (FindLookupEquality(condition) is not { } equality)
            {
                continue;
            }

            var (expression, rowValue, lookupValue) = equality;
            if (expression is ColumnReference column
                && lookupValue.IsConstant
                && rowValue.Type == item.Scope.TryFind(column)?.Type)
            {
                narrow?.Invoke(column.Name, () => lookupValue.Evaluate([]));
            }

            if (!functions.Dialect.Rules.MarksConstants || lookupValue.IsConstant || IsCorrelated(condition))
            {
                indexed ??= shared?.CreateLookup(rows, rowValue, lookupValue);
            }
        }

        return indexed ?? rows;
    }

    /// <returns>
    /// Null unless the condition is an equality between a value of the row and one that is the same for all rows.
    /// </returns>
    private (Expression Expression, Compiled Value, Compiled Wanted)? FindLookupEquality(Expression condition)
    {
        if (condition is not Binary { Operator: "=" } equal)
        {
            return null;
        }

        var compiler = functions.CreateCompiler(item.Scope);
        var isRowValueOnLeft = Names.GetColumnReferences(equal.Left).Count > 0;
        var rowValue = isRowValueOnLeft ? equal.Left : equal.Right;
        var lookupValue = isRowValueOnLeft ? equal.Right : equal.Left;
        if (Names.GetColumnReferences(lookupValue).Count > 0 || IsCorrelated(rowValue))
        {
            return null;
        }

        if (functions.Dialect.AsHashKeys(compiler.Compile(rowValue), compiler.Compile(lookupValue)) is not { } keys)
        {
            return null;
        }

        var (valueKey, lookupKey) = keys;
        return (rowValue, valueKey, lookupKey);
    }
}
