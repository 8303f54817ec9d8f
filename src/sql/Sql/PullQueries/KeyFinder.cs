using System.Buffers;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Types;

namespace Milena.Sql.PullQueries;

/// <summary>Finds the table keys that a query's conditions allow, so that the other keys need not be read.</summary>
internal static class KeyFinder
{
    /// <summary>For more keys, reading the table once costs less.</summary>
    private const int MaxKeys = 100;

    /// <param name="name">The name by which the query refers to the table.</param>
    /// <param name="isFilledHere">Whether a query writes the table, and not another program.</param>
    /// <param name="conditions">The conditions, all of which a row must satisfy.</param>
    /// <returns>The bytes of each key, in the order of the query; null if other keys may match too.</returns>
    public static IReadOnlyList<byte[]>? Find(
        Source table, string name, bool isFilledHere, IReadOnlyList<Expression> conditions, FunctionCatalog functions)
    {
        // With schema ids, or if other programs write the topic, the same key may have several encodings.
        var isPlain = table.KeyFormat == "KAFKA" || (isFilledHere && table.KeyFormat is ("JSON" or "DELIMITED"));
        if (!table.IsTable || table.Keys.Count == 0 || !isPlain)
        {
            return null;
        }

        var compiler = new ExpressionCompiler(new Scope([]), functions);
        List<object?[]> keys = [[]];
        foreach (var column in table.Keys)
        {
            var values = conditions.Select(condition => ValuesOf(condition, column, name, compiler)).FirstOrDefault(values => values is not null);
            if (values is null || keys.Count * values.Count > MaxKeys)
            {
                return null;
            }

            keys = [.. keys.SelectMany(key => values.Select(value => (object?[])[.. key, value]))];
        }

        var format = new KeyFormat(table.CreateKeyFormat());
        return keys.ConvertAll(key =>
        {
            var writer = new ArrayBufferWriter<byte>();
            format.Write(new SqlKey(key), writer);
            return writer.WrittenSpan.ToArray();
        });
    }

    /// <summary>
    /// Whether the conditions name the keys of a table, or one end of a range of string keys. If table scans are disabled, only
    /// such queries are allowed.
    /// </summary>
    public static bool NamesKeys(Source table, string name, IReadOnlyList<Expression> conditions, FunctionCatalog functions)
    {
        var compiler = new ExpressionCompiler(new Scope([]), functions);
        if (table.Keys.All(column => conditions.Any(condition => ValuesOf(condition, column, name, compiler) is not null)))
        {
            return true;
        }

        return table is { Window: null, Keys: [var only] } && only.Type == SqlType.String
            && !Run.IsOff(functions.Settings, "ksql.query.pull.range.scan.enabled")
            && conditions.Count(condition => condition is Binary { Operator: "<" or "<=" or ">" or ">=" } range
                && ((IsColumn(range.Left, only, name) && Value(range.Right, only.Type, compiler) is not null)
                    || (IsColumn(range.Right, only, name) && Value(range.Left, only.Type, compiler) is not null))) == 1;
    }

    private static bool IsColumn(Expression expression, Column column, string table) =>
        expression is ColumnReference reference && reference.Name == column.Name && (reference.Source is null || reference.Source == table);

    /// <returns>All values of the column that can satisfy the condition; null if they are unknown.</returns>
    private static List<object>? ValuesOf(Expression condition, Column column, string table, ExpressionCompiler compiler)
    {
        switch (condition)
        {
            case Binary { Operator: "=" } equal when IsColumn(equal.Left, column, table) && Value(equal.Right, column.Type, compiler) is { } value:
                return [value];
            case Binary { Operator: "=" } equal when IsColumn(equal.Right, column, table) && Value(equal.Left, column.Type, compiler) is { } value:
                return [value];
            case Binary { Operator: "OR" } either
                when ValuesOf(either.Left, column, table, compiler) is { } left && ValuesOf(either.Right, column, table, compiler) is { } right:
                return Different(left.Concat(right));
            case In list when IsColumn(list.Value, column, table):
                var values = list.Values.Select(one => Value(one, column.Type, compiler)).ToList();
                return values.Contains(null) ? null : Different(values!);
            default:
                return null;
        }
    }

    private static List<object> Different(IEnumerable<object> values) => [.. values.DistinctBy(value => new SqlKey([value]))];

    /// <returns>Null if the expression depends on the row, or may equal several values of the type.</returns>
    private static object? Value(Expression expression, SqlType type, ExpressionCompiler compiler)
    {
        if (expression.All.Any(part => part is ColumnReference or Computed or Lambda or SubQuery))
        {
            return null;
        }

        var value = compiler.Compile(expression);
        var common = value.Type is null ? null : Casts.Common(value.Type, type);
        var isExact = common is not null && (common != SqlType.Double || type == SqlType.Double);

        // A double zero has two encodings: 0.0 and -0.0.
        return isExact && Planner.Try(value.As(type), []) is { } found and not 0.0 ? found : null;
    }
}
