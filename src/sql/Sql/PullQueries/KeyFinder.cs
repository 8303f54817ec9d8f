using System.Buffers;
using Milena.Model;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>Finds the keys that a query's conditions allow, so that the other keys need not be read.</summary>
/// <param name="name">The name by which the query refers to the source.</param>
/// <param name="conditions">The conditions, all of which a row must satisfy.</param>
internal sealed class KeyFinder(Source source, string name, IReadOnlyList<Expression> conditions, FunctionCatalog functions)
{
    /// <summary>The limit for key lookups. With more keys, one scan is cheaper.</summary>
    private const int MaxKeys = 100;

    private readonly IExpressionCompiler _compiler = functions.CreateCompiler(new Scope([]));

    /// <param name="isFilledHere">Whether a query writes the table, and not another program.</param>
    /// <returns>The bytes of each key, in the order of the query; null if other keys may match too.</returns>
    public IReadOnlyList<byte[]>? Find(bool isFilledHere)
    {
        // With schema ids, or if other programs write the topic, the same key may have several encodings.
        var isPlain = source.KeyFormat == "KAFKA" || (isFilledHere && source.KeyFormat is ("JSON" or "DELIMITED"));
        return source.IsTable && source.Keys.Count > 0 && isPlain ? Encode() : null;
    }

    /// <summary>As <see cref="Find"/>, for the key index of a stream or table: only where any producer writes equal values as equal bytes.</summary>
    public IReadOnlyList<byte[]>? FindForIndex()
    {
        if (source is not { KeyFormat: "KAFKA", Window: null, Exact: null, Keys: [var column] } || column.Type == SqlType.Double)
        {
            return null;
        }

        try
        {
            return Encode() is [_, ..] keys && keys.TrueForAll(key => key.Length <= KeyIndexes.MaxKeyBytes) ? keys : null;
        }
        catch (SqlException)
        {
            // A value is not of the key's type, or cannot be computed. The scan decides whether that is an error of the query.
            return null;
        }
    }

    /// <summary>
    /// Whether the conditions name the keys of a table, or one end of a range of string keys. If table scans are disabled, only
    /// such queries are allowed.
    /// </summary>
    public bool NamesKeys()
    {
        if (source.Keys.All(column => conditions.Any(condition => ValuesOf(condition, column) is not null)))
        {
            return true;
        }

        return source is { Window: null, Keys: [var only] } && only.Type == SqlType.String
            && !Run.IsOff(functions.Settings, "ksql.query.pull.range.scan.enabled")
            && conditions.Count(condition => condition is Binary { Operator: "<" or "<=" or ">" or ">=" } range
                && ((IsColumn(range.Left, only) && Value(range.Right, only.Type) is not null)
                    || (IsColumn(range.Right, only) && Value(range.Left, only.Type) is not null))) == 1;
    }

    private List<byte[]>? Encode()
    {
        List<object?[]> keys = [[]];
        foreach (var column in source.Keys)
        {
            var values = conditions.Select(condition => ValuesOf(condition, column)).FirstOrDefault(values => values is not null);

            // All bytes that are no UTF-8 are read as U+FFFD.
            if (values is null || keys.Count * values.Count > MaxKeys || values.Exists(value => value is string text && text.Contains('\uFFFD')))
            {
                return null;
            }

            keys = [.. keys.SelectMany(key => values.Select(value => (object?[])[.. key, value]))];
        }

        var format = new KeyFormat(source.CreateKeyFormat());
        return keys.ConvertAll(key =>
        {
            var writer = new ArrayBufferWriter<byte>();
            format.Write(new SqlKey(key), writer);
            return writer.WrittenSpan.ToArray();
        });
    }

    private static List<object> Different(IEnumerable<object> values) => [.. values.DistinctBy(value => new SqlKey([value]))];

    private static bool IsOfRow(Expression expression) => expression.All.Any(part => part is ColumnReference or Computed or Lambda or SubQuery);

    /// <summary>The value as a key column has it; null unless the type is one whose equal values have equal bytes.</summary>
    private object? AsKey(object? value, SqlType own, SqlType type) => AsRecordKey(value, functions.Dialect.RecordTypeOf(own), type);

    private static object? AsRecordKey(object? value, SqlType own, SqlType type) => value switch
    {
        string when type == SqlType.String && own == type => value,
        int or long when own != SqlType.Integer && own != SqlType.Bigint => own == type ? value : null,
        int or long when type == SqlType.Bigint => Convert.ToInt64(value, null),
        int or long when type == SqlType.Integer && Convert.ToInt64(value, null) is >= int.MinValue and <= int.MaxValue and var number => (int)number,
        bool or byte[] when own == type => value,
        _ => null,
    };

    private bool IsColumn(Expression expression, Column column) => expression is ColumnReference reference
        && reference.Name == functions.Dialect.NameOf(column.Name)
        && (reference.Source is null || reference.Source == name);

    /// <returns>All values of the column that can satisfy the condition; null if they are unknown.</returns>
    private List<object>? ValuesOf(Expression condition, Column column)
    {
        switch (condition)
        {
            case Binary { Operator: "=" } equal when IsColumn(equal.Left, column) && Value(equal.Right, column.Type) is { } value:
                return [value];
            case Binary { Operator: "=" } equal when IsColumn(equal.Right, column) && Value(equal.Left, column.Type) is { } value:
                return [value];
            case Binary { Operator: "OR" } either when ValuesOf(either.Left, column) is { } left && ValuesOf(either.Right, column) is { } right:
                return Different(left.Concat(right));
            case In list when IsColumn(list.Value, column):
                var values = list.Values.Select(expression => Value(expression, column.Type)).ToList();
                return values.Contains(null) ? null : Different(values!);
            case Quantified { Operator: "=", IsAll: false } any when IsColumn(any.Value, column) && !IsOfRow(any.Array)
                && Constant(any.Array, new ArrayType(column.Type)) is { Type: ArrayType array } items && items.Evaluate([]) is List<object?> all:
                var keys = all.ConvertAll(item => AsKey(item, array.Item, column.Type));
                return keys.Contains(null) ? null : Different(keys!);
            default:
                return null;
        }
    }

    /// <summary>A value that the dialect has marked as a constant. One without a type gets the given one.</summary>
    private Compiled? Constant(Expression expression, SqlType type) => _compiler.Compile(expression) switch
    {
        { IsUntyped: true } untyped => untyped.As(type),
        { IsConstant: true } constant => constant,
        _ => null,
    };

    /// <returns>Null if the expression depends on the row, or may equal several values of the type.</returns>
    private object? Value(Expression expression, SqlType type)
    {
        if (IsOfRow(expression))
        {
            return null;
        }

        if (functions.Dialect.Rules.MarksConstants)
        {
            // Beside a number with a fraction, a text in the list of IN need not be of the column's type.
            var canCast = type == SqlType.String || type == SqlType.Bytes
                || expression is not Literal { Value: string text } || long.TryParse(text, null, out _);
            return canCast && Constant(expression, type) is { Type: { } own } constant ? AsKey(constant.Evaluate([]), own, type) : null;
        }

        // A scan calls a function such as RANDOM for each row of a stream. TO_BYTES is the only way to write bytes.
        if (!source.IsTable && expression.All.Any(part => part is Call { Name: not "TO_BYTES" }))
        {
            return null;
        }

        var value = _compiler.Compile(expression);
        var common = value.Type is null ? null : Casts.Common(value.Type, type);
        var isExact = common is not null && (common != SqlType.Double || type == SqlType.Double);

        // A double zero has two encodings: 0.0 and -0.0.
        return isExact && Planner.Try(value.As(type), []) is { } found and not 0.0 ? found : null;
    }
}
