using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Analysis;

/// <summary>
/// Resolves the select list in PostgreSQL's dialect, in which columns keep their names in joins and duplicate column
/// names are allowed.
/// </summary>
internal static class PgProjection
{
    /// <summary>
    /// A limit is needed because <c>SELECT *, *</c> doubles the number of columns with each nested query.
    /// </summary>
    private const int MaxColumns = 4096;

    /// <param name="all">The columns to which an unqualified <c>*</c> expands.</param>
    public static List<ResultItem> ResolveSelectList(
        IReadOnlyList<SelectItem> items, Scope scope, IReadOnlyList<ScopeColumn> all, FunctionCatalog functions)
    {
        var results = items.SelectMany(ExpandItem).Take(MaxColumns + 1).ToList();
        if (results.Count > MaxColumns)
        {
            throw SqlError.Of(SqlError.ProgramLimitExceeded, $"a select list may have {MaxColumns} columns");
        }

        return results;

        IEnumerable<ResultItem> ExpandItem(SelectItem item) => item switch
        {
            { IsAll: false } => [new ResultItem(item.Alias ?? PgNames.GetDefaultColumnName(item.Value!), item.Value!)],
            { Value: { } row } => ExpandFields(row, functions.CreateCompiler(scope).Compile(row).Type),
            _ => ExpandStar(item.Of, scope, all),
        };
    }

    private static IEnumerable<ResultItem> ExpandFields(Expression row, SqlType? type)
    {
        if (type is not StructType fields)
        {
            throw SqlError.Of(SqlError.WrongObjectType, $"type {PgTypes.Display(type)} is not composite");
        }

        return fields.Fields.Select(
            field => new ResultItem(PgNames.ToDisplayName(field.Name), new Field(row, field.Name)));
    }

    /// <summary>
    /// A qualified star, such as <c>t.*</c>, also includes the source's columns that USING has merged.
    /// </summary>
    private static List<ResultItem> ExpandStar(string? source, Scope scope, IReadOnlyList<ScopeColumn> all)
    {
        IEnumerable<ScopeColumn> columns = all;
        if (source is not null)
        {
            columns = scope.Columns.Where(column => column.Source == source && column.Label is not null);
        }

        var results = columns
            .Select(
                column => new ResultItem(column.Label ?? column.Name, new ColumnReference(column.Source, column.Name)))
            .ToList();
        if (results.Count > 0)
        {
            return results;
        }

        if (source is null)
        {
            throw SqlError.Of(SqlError.SyntaxError, "* stands for the columns of FROM, and this query has no FROM");
        }

        throw SqlError.Of(
            SqlError.UndefinedTable, $"\"{source}\" is not a table or alias of this query; add it to FROM");
    }
}
