using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>Decides which planner gets a query that has only ksqlDB's clauses. What <see cref="Planner"/> accepts stays with it.</summary>
internal static class ViewRouting
{
    /// <param name="isPush">Whether it is a push query.</param>
    /// <returns>Why the query needs the view planner; null if <see cref="Planner"/> runs it, or finds a plain mistake.</returns>
    public static SqlException? FindLimit(Query query, Catalog catalog, FunctionCatalog functions, bool isPush)
    {
        var sources = query.Joins.Select(join => join.Source).Prepend(query.From).Select(source => catalog.Sources.GetValueOrDefault(source.Name))
            .OfType<Source>().ToList();
        if (sources.Count <= query.Joins.Count)
        {
            return null;
        }

        if (sources.Find(HasNoUsableKey) is { } table)
        {
            return NoUsableKey(table);
        }

        if (query.Items.Any(item => item.IsAll) && sources.Find(HasSystemNames) is { } view)
        {
            return new SqlException($"{view.Name} has a column with the name of a system column. Select its columns by name.");
        }

        var isTotal = query is { GroupBy: [], Window: null }
            && query.Items.SelectMany(item => item.Value?.All ?? []).Any(functions.IsAggregate);
        // Not with a join, which would turn from a lookup into one that revises its results.
        var hasAlias = query.Joins.Count == 0
            && query.Having?.All.OfType<ColumnReference>().Any(column => query.Items.Any(item => item.Alias == column.Name)) == true;
        if (query.PartitionBy.Count > 0 || query.Emits == "FINAL" || !(isTotal || hasAlias || HasOtherJoin(query, sources)))
        {
            return null;
        }

        try
        {
            new Planner(catalog.Find, functions).Plan(query, isForReader: isPush);
            return null;
        }
        catch (SqlException e) when (!FailureClassifier.IsTransient(e) && e.State != SqlError.OutOfMemory)
        {
            return e;
        }
    }

    /// <summary>Whether the rows of a table cannot be found by the values of its key columns.</summary>
    public static bool HasNoUsableKey(Source source) => source is { IsTable: true } and ({ Keys.Count: 0 } or { KeyFormat: ExactColumns.Format });

    public static SqlException NoUsableKey(Source table) => new(
        $"{table.Name} has no key by which a stream could look it up, so a query that reads it gives a table. Write CREATE TABLE … AS, or "
            + "CREATE MATERIALIZED VIEW.");

    /// <summary>A view may have such a column as ROWTIME or WINDOWSTART, which a star of <see cref="Planner"/> does not select.</summary>
    private static bool HasSystemNames(Source source) => source.IsMaintained
        && source.Keys.Concat(source.Values).Any(column => QueryRules.IsOfEachRecord(column.Name) || QueryRules.IsBound(column.Name));

    /// <summary>Whether a join is neither one of streams WITHIN a time, nor a lookup by a table's key.</summary>
    private static bool HasOtherJoin(Query query, List<Source> sources) =>
        sources.DistinctBy(source => source.Name).Count() < sources.Count || query.Joins.Index().Any(join =>
        {
            var clause = join.Item;
            var right = sources[join.Index + 1];
            return clause.On is not Binary { Operator: "=" } on || (right.IsTable ? !IsKey(on.Left) && !IsKey(on.Right) : clause.Before is null);

            bool IsKey(Expression side) =>
                side is ColumnReference column && right.Keys is [var key] && key.Name == column.Name
                && (column.Source ?? clause.Source.Known) == clause.Source.Known;
        });
}
