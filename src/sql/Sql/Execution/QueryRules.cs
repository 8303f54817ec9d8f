using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>Validates a query before it is planned.</summary>
internal sealed class QueryRules(Query query, Input input, FunctionCatalog functions)
{
    private static readonly string[] Pseudocolumns = ["ROWTIME", "ROWPARTITION", "ROWOFFSET"];
    private static readonly string[] WindowBounds = ["WINDOWSTART", "WINDOWEND"];

    /// <summary>The first call of an aggregate function; null where there is none.</summary>
    public Call? FirstAggregateCall => SelectedCalls.FirstOrDefault(call => functions.HasAggregate(call.Name));

    /// <summary>All function calls in the select list, including nested ones.</summary>
    private IEnumerable<Call> SelectedCalls => query.Items.Select(item => item.Value)
        .OfType<Expression>()
        .SelectMany(value => value.All)
        .OfType<Call>();

    public static bool IsPseudocolumn(string column) => Pseudocolumns.Contains(column);

    public static bool IsWindowBound(string column) => WindowBounds.Contains(column);

    public static IEnumerable<Expression> GetExpressions(Query query) =>
        query.Items.Select(item => item.Value)
            .Append(query.Where)
            .Append(query.Having)
            .OfType<Expression>()
            .Concat(query.GroupBy)
            .Concat(query.PartitionBy)
            .Concat(query.Joins.Select(join => join.On));

    /// <summary>The names of all columns that a query reads.</summary>
    /// <param name="items">The query's result columns, with <c>*</c> already expanded.</param>
    public static HashSet<string> GetReferencedColumns(Query query, List<ResultItem> items)
    {
        var expressions = GetExpressions(query).Concat(items.Select(item => item.Value));
        var references = expressions.SelectMany(expression => expression.All).OfType<ColumnReference>();
        return [.. references.Select(reference => reference.Name)];
    }

    public static SqlException CreateWindowedRepartitionError() =>
        new(
            "This query would have to move rows with windowed keys to other partitions, which is not supported. Join on the key as it is, with the "
                + "same key format and number of partitions on both sides.");

    /// <exception cref="SqlException">Clauses or sources do not fit together.</exception>
    public void Check()
    {
        functions.CheckNames(GetExpressions(query));
        var isAggregate = query.GroupBy.Count > 0;
        var kafkaFormatSources = input.Sources.Where(source => source.ValueFormat == "KAFKA")
            .Select(source => source.Name)
            .ToList();
        if (kafkaFormatSources.Count > 0 && (isAggregate || query.Joins.Count > 0))
        {
            var clause = query.Joins.Count > 0 ? "JOIN" : "GROUP BY";
            throw new SqlException(
                $"{clause} cannot keep rows in the value format KAFKA, which {string.Join(", ", kafkaFormatSources)} "
                    + "has. Copy the source into another format, such as JSON.");
        }

        if (query.Window is not null && !isAggregate)
        {
            throw new SqlException("WINDOW divides groups by time, and this query has none. Add GROUP BY.");
        }

        if (query.Emits == "FINAL" && query.Window is null)
        {
            throw new SqlException(
                "EMIT FINAL waits for a window to close, and this query has none. Add WINDOW and GROUP BY, or use EMIT CHANGES.");
        }

        if (query.Having is not null && !isAggregate)
        {
            throw new SqlException("HAVING needs a GROUP BY clause.");
        }

        if (query.PartitionBy.Count > 0 && input.IsTable)
        {
            throw new SqlException(
                "A table keeps its primary key, so PARTITION BY needs a stream. Use GROUP BY to give a table another key.");
        }

        if (query.PartitionBy.Count > 0 && input.Window is not null)
        {
            throw CreateWindowedRepartitionError();
        }

        var callsTableFunction = SelectedCalls.Any(call => functions.HasTableFunction(call.Name));
        if (callsTableFunction && isAggregate)
        {
            throw new SqlException(
                "A query cannot both aggregate and call a table function. Split it into two queries.");
        }

        if (callsTableFunction && input.IsTable)
        {
            throw new SqlException(
                "A table function makes several rows with one key, which a table cannot hold. Read from a stream.");
        }
    }

    /// <summary>Checks the additional rules for persistent queries.</summary>
    /// <exception cref="SqlException">
    /// A result column has a reserved name, or the query is not supported as a persistent query.
    /// </exception>
    public void CheckPersistent()
    {
        if (input.IsTable && input.Sources.Any(source => source.Window is not null))
        {
            throw new SqlException(
                "A table with windows cannot be the input of a persistent query. Declare a stream on its topic, and read that.");
        }

        if (query.GroupBy.Count == 0 && FirstAggregateCall is { } call)
        {
            throw new SqlException($"The aggregate {call.Name} needs groups to work on. Add GROUP BY.");
        }

        foreach (var item in query.Items.Where(item => !item.IsAll))
        {
            CheckResultName(item.Alias, item.Value as ColumnReference);
        }
    }

    /// <param name="reference">The selected column; null if the item is another kind of expression.</param>
    private void CheckResultName(string? alias, ColumnReference? reference)
    {
        // Joins prefix the column name with the name of the source.
        var keepsColumnName = input is SourceInput || reference?.Source is null;
        var columnName = keepsColumnName ? reference?.Name : null;
        var name = alias ?? columnName ?? "";
        if (!IsPseudocolumn(name) && !IsWindowBound(name))
        {
            return;
        }

        if (name == reference?.Name)
        {
            throw new SqlException(
                $"`{name}` is a system column, and a result cannot have a column of that name. Rename it with AS.");
        }

        throw new SqlException($"The alias `{name}` is the name of a system column. Choose another alias.");
    }
}
