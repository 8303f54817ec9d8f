using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.Analysis;

/// <param name="Name">The name of the column in the result.</param>
internal sealed record ResultItem(string Name, Expression Value);

/// <summary>Resolves the select list to result columns, and generates names for unnamed columns.</summary>
internal static class Projection
{
    /// <param name="all">The columns that <c>*</c> expands to.</param>
    /// <exception cref="SqlException">Two columns have one name.</exception>
    public static List<ResultItem> Of(
        IReadOnlyList<SelectItem> items, Scope scope, IReadOnlyList<ScopeColumn> all, FunctionCatalog functions)
    {
        var results = new List<ResultItem>();
        var isJoin = all.Select(column => column.Source).OfType<string>().Distinct().Count() > 1;
        var ambiguousNames = scope.Columns.Where(column => column.Source is not null)
            .GroupBy(column => column.Name)
            .Where(group => isJoin && group.Count() > 1)
            .Select(group => group.Key)
            .ToHashSet();
        var usedNames = items.Where(item => !item.IsAll)
            .Select(item => item.Alias ?? (item.Value as ColumnReference)?.Name)
            .OfType<string>()
            .Concat(all.Select(column => column.Name))
            .ToHashSet();
        var nextNumber = 0;
        foreach (var item in items)
        {
            if (!item.IsAll)
            {
                results.Add(new ResultItem(item.Alias ?? ChooseName(item.Value!), item.Value!));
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
                    throw new SqlException(
                        $"{item.Of}.* names no source of this query. Use a name or alias from FROM.");
                }

                foreach (var column in columns)
                {
                    var name = isJoin && column.Source is not null ? $"{column.Source}_{column.Name}" : column.Name;
                    results.Add(new ResultItem(name, new ColumnReference(column.Source, column.Name)));
                }
            }
        }

        var duplicate = results.GroupBy(item => item.Name).FirstOrDefault(group => group.Count() > 1);
        if (duplicate is not null)
        {
            throw new SqlException($"Two columns are named `{duplicate.Key}`. Use an alias for one of them.");
        }

        return results;

        string ChooseName(Expression expression)
        {
            if (expression is ColumnReference { Source: not null } reference && ambiguousNames.Contains(reference.Name))
            {
                return $"{reference.Source}_{reference.Name}";
            }

            return GenerateName(expression, usedNames, ref nextNumber);
        }
    }

    /// <summary>Generates a name for a result column that has no alias.</summary>
    public static string GenerateName(Expression value, HashSet<string> usedNames, ref int nextNumber)
    {
        switch (value)
        {
            case ColumnReference reference:
                return reference.Name;
            case Field field:
                return ReserveUniqueName(field.Name, usedNames);
            default:
                string name;
                do
                {
                    name = $"KSQL_COL_{nextNumber}";
                    nextNumber++;
                }
                while (!usedNames.Add(name));
                return name;
        }
    }

    private static string ReserveUniqueName(string name, HashSet<string> usedNames)
    {
        var candidate = name;
        for (var number = 1; !usedNames.Add(candidate); number++)
        {
            candidate = $"{name}_{number}";
        }

        return candidate;
    }
}
