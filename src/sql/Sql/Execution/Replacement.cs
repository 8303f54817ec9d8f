using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>
/// The rules for <c>CREATE OR REPLACE</c>. The topic and the query's state are kept, so they must mean the same to the replacement.
/// </summary>
internal static class Replacement
{
    /// <exception cref="SqlException">The source cannot replace the existing one.</exception>
    public static AddSource Check(Catalog catalog, AddSource change)
    {
        Check(catalog, change.Source);
        return catalog.Sources.GetValueOrDefault(change.Source.Name)?.KeySchema.Version is { } version
            ? change with { Source = change.Source with { KeySchema = change.Source.KeySchema with { Version = version } } }
            : change;
    }

    /// <exception cref="SqlException">The query or its sink cannot replace the existing one.</exception>
    /// <param name="isOld">Whether the statement is replayed. It was then accepted under an earlier rule for stored rows.</param>
    public static AddQuery Check(Catalog catalog, AddQuery change, bool isOld = true)
    {
        Check(catalog, change.Sink);
        if (catalog.Queries.FirstOrDefault(query => query.CreatesSink && query.Sink.Name == change.Sink.Name) is { } before)
        {
            var now = before.Sources.Select(source => catalog.Find(source.Name));
            Check(SelectAliases.InKeys(before.Query, before.Sources), SelectAliases.InKeys(change.Query, now), change.Settings.Functions);
            // Joins and tables store whole rows of their sources, and the stored rows would never get the values of new columns.
            var keepsRows = before.Sources.Count > 1 || before.Sources.Any(source => source.IsTable);
            var first = before.FirstSource is { } stream ? [stream] : before.Sources;
            var changed = isOld ? null : first.FirstOrDefault(source => !HasSameRows(source, catalog.Find(source.Name)));
            if (changed is not null && keepsRows)
            {
                throw new SqlException(
                    $"The upgrade is refused: {changed.Name} has got other columns since it began, and it keeps rows with the earlier ones. "
                        + $"Drop {change.Sink.Name} first to start from the beginning.");
            }

            return changed is not null && change.Query.GroupBy.Count > 0 ? change with { KeepsColumns = true } : change;
        }

        return change;
    }

    /// <exception cref="SqlException">The source cannot replace the existing one.</exception>
    public static void Check(Catalog catalog, Source after)
    {
        if (!catalog.Sources.TryGetValue(after.Name, out var before))
        {
            return;
        }

        before.CheckNotMaintained("CREATE OR REPLACE");
        Require(before.IsTable == after.IsTable, "type", TypeOf(before), TypeOf(after));
        Require(before.Topic == after.Topic, "topic", before.Topic, after.Topic);
        Require(before.KeyFormat == after.KeyFormat && before.ValueFormat == after.ValueFormat, "formats", FormatsOf(before), FormatsOf(after));
        Require(before.TimeColumn == after.TimeColumn, "timestampColumn", before.TimeColumn ?? "none", after.TimeColumn ?? "none");
        Require(before.Keys.SequenceEqual(after.Keys), "schema", before.Schema, $"{after.Schema}. (The key cannot change.)");
        var changed = before.Values.Where((column, index) => after.Values.ElementAtOrDefault(index) != column).ToList();
        var names = string.Join(", ", changed.Select(column => $"`{column.Name}` {column.Type}"));
        var hint = $"Columns can only be added at the end, and these do not stay as they are: [{names}]";
        Require(changed.Count == 0, "schema", before.Schema, $"{after.Schema}. ({hint})");

        static string TypeOf(Source source) => source.IsTable ? "TABLE" : "STREAM";

        static string FormatsOf(Source source) => $"{source.KeyFormat} and {source.ValueFormat}";

        void Require(bool isUnchanged, string what, string from, string to)
        {
            if (!isUnchanged)
            {
                throw new SqlException($"CREATE OR REPLACE cannot upgrade `{before.Name}`, because its {what} would change from {from} to {to}");
            }
        }
    }

    private static bool HasSameRows(Source left, Source right) => left.Schema == right.Schema && left.Window == right.Window;

    /// <summary>
    /// Filters and selected columns may change. Anything that shapes the state may not: source, joins, window, grouping, partitioning
    /// and aggregate functions.
    /// </summary>
    private static void Check(Query before, Query after, FunctionCatalog functions)
    {
        static string Texts(IEnumerable<Expression> expressions) => string.Join(", ", expressions.Select(ExpressionText.Of));
        string CallsOf(Query query) => Texts(
            query.Items.Select(item => item.Value)
                .Append(query.Having)
                .OfType<Expression>()
                .SelectMany(value => value.All)
                .OfType<Call>()
                .Where(call => functions.HasAggregate(call.Name))
                .DistinctBy(ExpressionText.Of));
        static string JoinsOf(Query query) =>
            string.Join(", ", query.Joins.Select(join => $"{join with { On = new Star() }} {ExpressionText.Of(join.On)}"));
        var problem = before.From.Name != after.From.Name ? "source"
            : JoinsOf(before) != JoinsOf(after) ? "joins"
            : before.Window != after.Window ? "window"
            : Texts(before.GroupBy) != Texts(after.GroupBy) ? "group by expressions"
            : Texts(before.PartitionBy) != Texts(after.PartitionBy) ? "partition by expressions"
            : CallsOf(before) != CallsOf(after) ? "aggregate functions"
            : null;
        if (problem is not null)
        {
            throw new SqlException(
                $"An upgrade has to keep the {problem} of the query. Drop the {(after.GroupBy.Count > 0 ? "table" : "stream")} "
                    + "first to start from the beginning.");
        }
    }
}
