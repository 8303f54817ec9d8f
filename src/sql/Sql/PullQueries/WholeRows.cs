using Milena.Sql.Analysis;
using Milena.Sql.Binding;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>In PostgreSQL's dialect, the name of a source stands for its row, as in <c>row_to_json(t)</c>.</summary>
internal static class WholeRows
{
    /// <summary>The <see cref="Computed.Text"/> of a whole row.</summary>
    public const string Text = "row";

    /// <summary>A hidden column that is true in each row of a source, and null if an outer join finds none.</summary>
    public const string Marker = "$present";

    /// <returns>Null if the scope has no such source.</returns>
    public static Computed? Find(string source, Scope scope)
    {
        var columns = scope.Columns.Where(column => column.Source == source).ToList();
        var fields = columns.FindAll(column => column.Label is not null);
        if (fields.Count == 0)
        {
            return null;
        }

        var markers = columns.FindAll(IsMarker);
        var type = new StructType([.. fields.Select(column => (column.Label!, column.Type))]);
        return new Computed(
            Text,
            [.. fields.Concat(markers).Select(column => new ColumnReference(column.Source, column.Name))],
            arguments => new Compiled(type, row =>
            {
                var values = arguments.Select(argument => argument.Evaluate(row)).ToArray();
                var isMissing = markers.Count > 0 && values[^1] is null;
                return isMissing ? null : values[..fields.Count];
            }));
    }

    public static bool IsMarker(ScopeColumn column) => column is { Name: Marker, Label: null };

    /// <summary>The sources for which an outer join may find no row, and whose whole row the query may use.</summary>
    public static HashSet<string> FindSourcesToMark(Query query, IEnumerable<Ordering> orderBy)
    {
        var optional = FindOptionalSources(query.From, query.Joins).ToHashSet();
        if (optional.Count > 0)
        {
            var parts = orderBy.Select(object (ordering) => ordering.Value).Append(query).SelectMany(QueryParts.Of);
            var names = parts.OfType<ColumnReference>().Where(reference => reference.Source is null);
            optional.IntersectWith(names.Select(reference => reference.Name));
        }

        return optional;
    }

    private static List<string> FindOptionalSources(SourceReference first, IReadOnlyList<JoinClause> joins)
    {
        List<string> left = [.. GetNames(first)];
        List<string> optional = [.. FindOptionalWithin(first)];
        foreach (var join in joins)
        {
            if (join.IsComma)
            {
                left.Clear();
            }

            optional.AddRange(join.Kind is "RIGHT" or "OUTER" ? left : []);
            optional.AddRange(join.Kind is "LEFT" or "OUTER" ? GetNames(join.Source) : FindOptionalWithin(join.Source));
            left.AddRange(GetNames(join.Source));
        }

        return optional;
    }

    private static List<string> FindOptionalWithin(SourceReference source) =>
        source is { Joined: { } joined, Alias: null } ? FindOptionalSources(joined.From, joined.Joins) : [];

    private static IEnumerable<string> GetNames(SourceReference source)
    {
        if (source is not { Joined: { } joined, Alias: null })
        {
            return [source.Known];
        }

        return joined.Joins.Select(join => join.Source).Prepend(joined.From).SelectMany(GetNames);
    }
}
