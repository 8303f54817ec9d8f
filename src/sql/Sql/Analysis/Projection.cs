using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.Analysis;

/// <param name="Name">The name of the column in the result.</param>
internal sealed record ResultItem(string Name, Expression Value);

/// <summary>Resolves the select list to result columns, and generates names for unnamed columns.</summary>
internal static class Projection
{
    /// <param name="all">The columns that a star stands for.</param>
    /// <exception cref="SqlException">Two columns have one name.</exception>
    public static List<ResultItem> Of(IReadOnlyList<SelectItem> items, Scope scope, IReadOnlyList<ScopeColumn> all, FunctionCatalog functions)
    {
        var results = new List<ResultItem>();
        var isJoin = all.Select(column => column.Source).OfType<string>().Distinct().Count() > 1;
        var clashing = scope.Columns.Where(column => column.Source is not null)
            .GroupBy(column => column.Name)
            .Where(group => isJoin && group.Count() > 1)
            .Select(group => group.Key)
            .ToHashSet();
        var taken = items.Where(item => !item.IsAll)
            .Select(item => item.Alias ?? (item.Value as ColumnReference)?.Name)
            .OfType<string>()
            .Concat(all.Select(column => column.Name))
            .ToHashSet();
        var numbers = 0;
        foreach (var item in items)
        {
            if (!item.IsAll)
            {
                var name = item.Alias
                    ?? (item.Value is ColumnReference { Source: { } source, Name: var column } && clashing.Contains(column)
                        ? $"{source}_{column}"
                        : NameOf(item.Value!, taken, ref numbers));
                results.Add(new ResultItem(name, item.Value!));
            }
            else if (item.Value is { } value)
            {
                var type = new ExpressionCompiler(scope, functions).Compile(value).Type as Types.StructType
                    ?? throw new SqlException("->* needs a STRUCT.");
                results.AddRange(type.Fields.Select(field => new ResultItem(field.Name, new Field(value, field.Name))));
            }
            else
            {
                var columns = all.Where(column => item.Of is null || column.Source == item.Of).ToList();
                if (columns.Count == 0)
                {
                    throw new SqlException($"{item.Of}.* names no source of this query. Use a name or alias from FROM.");
                }

                results.AddRange(
                    columns.Select(column =>
                        new ResultItem(
                            isJoin && column.Source is not null ? $"{column.Source}_{column.Name}" : column.Name,
                            new ColumnReference(column.Source, column.Name))));
            }
        }

        var twice = results.GroupBy(item => item.Name).FirstOrDefault(group => group.Count() > 1);
        if (twice is not null)
        {
            throw new SqlException($"Two columns are named `{twice.Key}`. Use an alias for one of them.");
        }

        return results;
    }

    /// <summary>Makes up a name for a column that has none.</summary>
    public static string NameOf(Expression value, HashSet<string> taken, ref int numbers)
    {
        switch (value)
        {
            case ColumnReference reference:
                return reference.Name;
            case Field field:
                return Free(field.Name, taken);
            default:
                string name;
                do
                {
                    name = $"KSQL_COL_{numbers++}";
                }
                while (!taken.Add(name));
                return name;
        }
    }

    private static string Free(string name, HashSet<string> taken)
    {
        var free = name;
        for (var number = 1; !taken.Add(free); number++)
        {
            free = $"{name}_{number}";
        }

        return free;
    }
}
