using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>Columns that expressions qualify with one name.</summary>
internal sealed record NamedColumns(string Name, IReadOnlyList<ResultColumn> Columns)
{
    /// <summary>The columns that expressions see, in the order of <c>*</c>.</summary>
    public IReadOnlyList<int> VisibleIndexes { get; init; } = [.. Enumerable.Range(0, Columns.Count)];
}

/// <summary>Evaluates RETURNING or DO UPDATE for rows that a statement holds.</summary>
/// <remarks>The rows become the sources of an ordinary query, so the expressions can have subqueries.</remarks>
/// <param name="sources">A row has the values of all their columns, in this order.</param>
internal sealed class RowQuery(
    WriteContext context,
    Modification statement,
    IReadOnlyList<NamedColumns> sources,
    IReadOnlyList<SelectItem> items,
    Expression? where = null)
{
    private static readonly ColumnReference RowIndex = new("$rows", "$index");

    public async Task<IReadOnlyList<ResultColumn>> DescribeAsync() =>
        [.. (await context.DescribeAsync(CreateSelect([]))).Skip(1)];

    /// <returns>For each row, the values of the items; null if the row does not satisfy the condition.</returns>
    public async Task<object?[]?[]> EvaluateAsync(IReadOnlyList<object?[]> rows)
    {
        var results = new object?[]?[rows.Count];
        if (rows.Count == 0)
        {
            return results;
        }

        await using var cursor = await context.OpenAsync(CreateSelect(rows));
        await foreach (var result in context.ReadAsync(cursor, context.Cancellation))
        {
            StatementBudget.Step(Sizes.Of(result));
            results[(int)result[0]!] = result[1..];
        }

        return results;
    }

    private static SourceReference CreateSource(NamedColumns source, int firstIndex, IReadOnlyList<object?[]> rows)
    {
        var columns = source.VisibleIndexes.Select(index => Syntax.CreateItem(
            CreateValue(source.Columns[index], firstIndex + index), source.Columns[index].Name));
        var query = new QueryExpression([], [Syntax.CreateBranch(columns, from: null, where: null)], [], null, null);
        return new SourceReference("", source.Name) { Query = query, IsLateral = true };

        Computed CreateValue(ResultColumn column, int index) => new(
            $"written {index}",
            [RowIndex],
            arguments => new Compiled(column.Type, row => rows[(int)arguments[0].Evaluate(row)!][index]));
    }

    private Select CreateSelect(IReadOnlyList<object?[]> rows)
    {
        var indexes = new SourceReference("generate_series", RowIndex.Source)
        {
            Function = new Call("GENERATE_SERIES", [new Literal(0), new Literal(rows.Count - 1)]),
            ColumnAliases = [RowIndex.Name],
        };
        var references = sources.Select(
            (source, index) => CreateSource(source, sources.Take(index).Sum(earlier => earlier.Columns.Count), rows));
        return statement.CreateSelect(
            items.SelectMany(ExpandStar).Prepend(Syntax.CreateItem(RowIndex)),
            Syntax.JoinByCommas(indexes, references),
            where);
    }

    private IEnumerable<SelectItem> ExpandStar(SelectItem item) =>
        item is { IsAll: true, Value: null, Of: null }
            ? sources.Select(source => Syntax.CreateStar(source.Name))
            : [item];
}
