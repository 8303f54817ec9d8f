using Milena.Sql.Analysis;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>In PostgreSQL's dialect, the name of a source stands for its row, as in <c>row_to_json(t)</c>.</summary>
internal static class WholeRows
{
    /// <summary>The <see cref="Computed.Text"/> of a whole row.</summary>
    public const string Text = "row";

    /// <param name="isOptional">Whether an outer join may find no row of the source. Its row is null then.</param>
    /// <returns>Null if the scope has no such source.</returns>
    public static Computed? Find(string source, Scope scope, bool isOptional)
    {
        var columns = scope.Columns.Where(column => column.Source == source).ToList();
        var fields = columns.FindAll(column => column.Label is not null);
        if (fields.Count == 0)
        {
            return null;
        }

        // A record always has a time, which tells a matching row of nulls from a missing row.
        var times = columns.Where(column => isOptional && column is { Label: null, Name: "rowtime" });
        var type = new StructType([.. fields.Select(column => (column.Label!, column.Type))]);
        return new Computed(
            Text,
            [.. fields.Concat(times).Select(column => new ColumnReference(column.Source, column.Name))],
            arguments => new Compiled(type, row =>
            {
                var values = arguments.Select(argument => argument.Evaluate(row)).ToArray();
                var isMissing = isOptional && Array.TrueForAll(values, value => value is null);
                return isMissing ? null : values[..fields.Count];
            }));
    }

    /// <summary>The names of the sources for which an outer join may find no row.</summary>
    public static IEnumerable<string> FindOptionalSources(SourceReference first, IReadOnlyList<JoinClause> joins)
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

    private static IEnumerable<string> FindOptionalWithin(SourceReference source) =>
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
