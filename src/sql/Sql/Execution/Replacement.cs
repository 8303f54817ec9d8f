using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>
/// The rules for <c>CREATE OR REPLACE</c>. The replacement reuses the existing topic and query state, so it must be
/// compatible with both.
/// </summary>
internal static class Replacement
{
    /// <exception cref="SqlException">The source cannot replace the existing one.</exception>
    public static AddSource Check(Catalog catalog, AddSource change)
    {
        Check(catalog, change.Source);
        if (catalog.Sources.GetValueOrDefault(change.Source.Name)?.KeySchema.Version is not { } version)
        {
            return change;
        }

        var keySchema = change.Source.KeySchema with { Version = version };
        return change with { Source = change.Source with { KeySchema = keySchema } };
    }

    /// <exception cref="SqlException">The query or its sink cannot replace the existing one.</exception>
    /// <param name="isReplayed">
    /// Whether the statement is replayed. A replayed statement was accepted under an earlier rule, so the check of
    /// stored rows is skipped.
    /// </param>
    public static AddQuery Check(Catalog catalog, AddQuery change, bool isReplayed = true)
    {
        Check(catalog, change.Sink);
        var existingPlan = catalog.Queries.FirstOrDefault(
            query => query.CreatesSink && query.Sink.Name == change.Sink.Name);
        if (existingPlan is null)
        {
            return change;
        }

        var currentSources = existingPlan.Sources.Select(source => catalog.Find(source.Name));
        var previousQuery = SelectAliases.ResolveInKeys(existingPlan.Query, existingPlan.Sources);
        var newQuery = SelectAliases.ResolveInKeys(change.Query, currentSources);
        CheckStateIsCompatible(previousQuery, newQuery, change.Settings.Functions);
        CheckSourcesKeepNames(existingPlan);
        if (isReplayed)
        {
            return change;
        }

        var originalSources = existingPlan.FirstSource is { } stream ? [stream] : existingPlan.Sources;
        var changedSource = originalSources.FirstOrDefault(source => !HasSameRows(source, catalog.Find(source.Name)));
        if (changedSource is null)
        {
            return change;
        }

        // Joins and tables store whole rows of their sources, and the stored rows would never get the values of new
        // columns.
        var storesSourceRows = existingPlan.Sources.Count > 1 || existingPlan.Sources.Any(source => source.IsTable);
        if (storesSourceRows)
        {
            throw new SqlException(
                $"The upgrade is refused: {changedSource.Name} has got other columns since it began, and it keeps rows with the earlier ones. "
                    + $"Drop {change.Sink.Name} first to start from the beginning.");
        }

        return change.Query.GroupBy.Count > 0 ? change with { KeepsRepartitionColumns = true } : change;
    }

    /// <exception cref="SqlException">The source cannot replace the existing one.</exception>
    public static void Check(Catalog catalog, Source after)
    {
        if (!catalog.Sources.TryGetValue(after.Name, out var before))
        {
            return;
        }

        before.CheckNotMaintained("CREATE OR REPLACE");
        before.CheckHasNoConstraints("CREATE OR REPLACE");
        RequireUnchanged(before.IsTable == after.IsTable, "type", DescribeKind(before), DescribeKind(after));
        RequireUnchanged(before.Topic == after.Topic, "topic", before.Topic, after.Topic);
        RequireUnchanged(
            before.KeyFormat == after.KeyFormat && before.ValueFormat == after.ValueFormat,
            "formats",
            DescribeFormats(before),
            DescribeFormats(after));
        RequireUnchanged(
            before.TimeColumn == after.TimeColumn,
            "timestampColumn",
            before.TimeColumn ?? "none",
            after.TimeColumn ?? "none");
        RequireUnchanged(
            before.Keys.SequenceEqual(after.Keys),
            "schema",
            before.Schema,
            $"{after.Schema}. (The key cannot change.)");
        var changedColumns = before.Values.Where((column, index) => after.Values.ElementAtOrDefault(index) != column)
            .ToList();
        var names = string.Join(", ", changedColumns.Select(column => $"`{column.Name}` {column.Type}"));
        var hint = $"Columns can only be added at the end, and these do not stay as they are: [{names}]";
        RequireUnchanged(changedColumns.Count == 0, "schema", before.Schema, $"{after.Schema}. ({hint})");

        static string DescribeKind(Source source) => source.IsTable ? "TABLE" : "STREAM";

        static string DescribeFormats(Source source) => $"{source.KeyFormat} and {source.ValueFormat}";

        void RequireUnchanged(bool isUnchanged, string property, string from, string to)
        {
            if (!isUnchanged)
            {
                throw new SqlException(
                    $"CREATE OR REPLACE cannot upgrade `{before.Name}`, because its {property} would change from {from} to {to}");
            }
        }
    }

    /// <summary>After a RENAME, the same text reads another source, to which the state does not belong.</summary>
    private static void CheckSourcesKeepNames(Plan plan)
    {
        foreach (var (name, currentName) in plan.Inputs!.CurrentNames)
        {
            if (name != currentName)
            {
                throw new SqlException(
                    $"An upgrade has to keep the sources of the query, and its {name} has been renamed. "
                        + $"Drop {plan.Sink.Name} first to start from the beginning.");
            }
        }
    }

    private static bool HasSameRows(Source left, Source right) =>
        left.Schema == right.Schema && left.Window == right.Window;

    /// <summary>
    /// Filters and selected columns may change. Anything that shapes the state may not: source, joins, window,
    /// grouping, partitioning and aggregate functions.
    /// </summary>
    private static void CheckStateIsCompatible(Query before, Query after, FunctionCatalog functions)
    {
        RequireUnchanged(before.From.Name == after.From.Name, "source");
        RequireUnchanged(FormatJoins(before) == FormatJoins(after), "joins");
        RequireUnchanged(before.Window == after.Window, "window");
        RequireUnchanged(FormatList(before.GroupBy) == FormatList(after.GroupBy), "group by expressions");
        RequireUnchanged(FormatList(before.PartitionBy) == FormatList(after.PartitionBy), "partition by expressions");
        RequireUnchanged(
            FormatAggregateCalls(before, functions) == FormatAggregateCalls(after, functions), "aggregate functions");

        void RequireUnchanged(bool isUnchanged, string part)
        {
            if (!isUnchanged)
            {
                var kind = after.GroupBy.Count > 0 ? "table" : "stream";
                throw new SqlException(
                    $"An upgrade has to keep the {part} of the query. Drop the {kind} "
                        + "first to start from the beginning.");
            }
        }
    }

    private static string FormatList(IEnumerable<Expression> expressions) =>
        string.Join(", ", expressions.Select(ExpressionText.Of));

    private static string FormatAggregateCalls(Query query, FunctionCatalog functions)
    {
        var expressions = query.Items.Select(item => item.Value).Append(query.Having).OfType<Expression>();
        var aggregateCalls = expressions.SelectMany(value => value.All)
            .OfType<Call>()
            .Where(call => functions.HasAggregate(call.Name));
        return FormatList(aggregateCalls.DistinctBy(ExpressionText.Of));
    }

    private static string FormatJoins(Query query)
    {
        // The ON condition is compared by its SQL text, so a placeholder replaces it in the record's ToString().
        var joins = query.Joins.Select(join => $"{join with { On = new Star() }} {ExpressionText.Of(join.On)}");
        return string.Join(", ", joins);
    }
}
