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
internal sealed class KeyFinder(
    Source source, string name, IReadOnlyList<Expression> conditions, FunctionCatalog functions)
{
    /// <summary>The limit for key lookups. With more keys, one scan is cheaper.</summary>
    private const int MaxKeys = 100;

    private readonly IExpressionCompiler _compiler = functions.CreateCompiler(new Scope([]));

    /// <param name="isWrittenByQuery">Whether the table is written by a query rather than an external producer.</param>
    /// <returns>The bytes of each key, in the order of the query; null if other keys may match too.</returns>
    public IReadOnlyList<byte[]>? Find(bool isWrittenByQuery)
    {
        // With schema ids, or if other programs write the topic, the same key may have several encodings.
        var hasOneEncoding = source.KeyFormat switch
        {
            "KAFKA" => true,
            "JSON" or "DELIMITED" => isWrittenByQuery,
            _ => false,
        };
        var isKeyedTable = source.IsTable && source.Keys.Count > 0;
        return isKeyedTable && hasOneEncoding ? EncodeKeys() : null;
    }

    /// <summary>
    /// Like <see cref="Find"/>, but for a lookup in the topic's key index. Works only for key formats and types in
    /// which every producer serializes equal values to equal bytes.
    /// </summary>
    public IReadOnlyList<byte[]>? FindForIndex()
    {
        if (source is not { KeyFormat: "KAFKA", Window: null, Exact: null, Keys: [var column] }
            || column.Type == SqlType.Double)
        {
            return null;
        }

        try
        {
            var keys = EncodeKeys();
            var fitsIndex = keys is { Count: > 0 } && keys.TrueForAll(key => key.Length <= KeyIndexes.MaxKeyBytes);
            return fitsIndex ? keys : null;
        }
        catch (SqlException)
        {
            // A value is not of the key's type, or cannot be computed. The scan decides whether that is an error of the
            // query.
            return null;
        }
    }

    /// <summary>
    /// Whether the conditions name the keys of a table, or one end of a range of string keys. If table scans are
    /// disabled, only such queries are allowed.
    /// </summary>
    public bool HasKeyConditions()
    {
        if (source.Keys.All(column => conditions.Any(condition => FindPossibleValues(condition, column) is not null)))
        {
            return true;
        }

        if (source is not { Window: null, Keys: [var keyColumn] } || keyColumn.Type != SqlType.String)
        {
            return false;
        }

        var allowsRangeScans = !Run.IsSettingDisabled(functions.Settings, "ksql.query.pull.range.scan.enabled");
        return allowsRangeScans && conditions.Count(condition => IsRangeBound(condition, keyColumn)) == 1;
    }

    private bool IsRangeBound(Expression condition, Column column) =>
        condition is Binary { Operator: "<" or "<=" or ">" or ">=" } comparison
        && FindComparedValue(comparison, column) is not null;

    /// <returns>Null unless the column is on one side of the comparison, and a key value on the other.</returns>
    private object? FindComparedValue(Binary comparison, Column column)
    {
        if (IsColumn(comparison.Left, column) && EvaluateKeyValue(comparison.Right, column.Type) is { } value)
        {
            return value;
        }

        return IsColumn(comparison.Right, column) ? EvaluateKeyValue(comparison.Left, column.Type) : null;
    }

    private List<byte[]>? EncodeKeys()
    {
        List<object?[]> keys = [[]];
        foreach (var column in source.Keys)
        {
            var values = conditions.Select(condition => FindPossibleValues(condition, column))
                .FirstOrDefault(values => values is not null);
            if (values is null || keys.Count * values.Count > MaxKeys)
            {
                return null;
            }

            // Any invalid UTF-8 is read as U+FFFD, so such a string matches keys with many different bytes.
            if (values.Exists(value => value is string text && text.Contains('\uFFFD')))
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

    private static List<object> RemoveDuplicates(IEnumerable<object> values) =>
        [.. values.DistinctBy(value => new SqlKey([value]))];

    private static bool DependsOnRow(Expression expression) =>
        expression.All.Any(part => part is ColumnReference or Computed or Lambda or SubQuery);

    /// <summary>
    /// Converts a value to the key column's type. Returns null unless equal values of that type have equal bytes.
    /// </summary>
    private object? ToKeyValue(object? value, SqlType valueType, SqlType keyType) =>
        ToRecordKeyValue(value, functions.Dialect.RecordTypeOf(valueType), keyType);

    private static object? ToRecordKeyValue(object? value, SqlType valueType, SqlType keyType) => value switch
    {
        string when keyType == SqlType.String && valueType == keyType => value,
        int or long when valueType != SqlType.Integer && valueType != SqlType.Bigint =>
            valueType == keyType ? value : null,
        int or long when keyType == SqlType.Bigint => Convert.ToInt64(value, null),
        int when keyType == SqlType.Integer => value,
        long number when keyType == SqlType.Integer && number is >= int.MinValue and <= int.MaxValue => (int)number,
        bool or byte[] when valueType == keyType => value,
        _ => null,
    };

    private bool IsColumn(Expression expression, Column column) => expression is ColumnReference reference
        && reference.Name == functions.Dialect.NameOf(column.Name)
        && (reference.Source is null || reference.Source == name);

    /// <returns>All values of the column that can satisfy the condition; null if they are unknown.</returns>
    private List<object>? FindPossibleValues(Expression condition, Column column)
    {
        switch (condition)
        {
            case Binary { Operator: "=" } equality when FindComparedValue(equality, column) is { } value:
                return [value];
            case Binary { Operator: "OR" } either when FindPossibleValues(either.Left, column) is { } left
                && FindPossibleValues(either.Right, column) is { } right:
                return RemoveDuplicates(left.Concat(right));
            case In list when IsColumn(list.Value, column):
                var values = list.Values.Select(expression => EvaluateKeyValue(expression, column.Type)).ToList();
                return values.Contains(null) ? null : RemoveDuplicates(values!);
            case Quantified { Operator: "=", IsAll: false } any when IsColumn(any.Value, column):
                return EvaluateKeyArray(any.Array, column.Type);
            default:
                return null;
        }
    }

    private List<object>? EvaluateKeyArray(Expression expression, SqlType keyType)
    {
        if (DependsOnRow(expression))
        {
            return null;
        }

        var constant = CompileConstant(expression, new ArrayType(keyType));
        if (constant is not { Type: ArrayType arrayType } || constant.Evaluate([]) is not List<object?> items)
        {
            return null;
        }

        var keys = items.ConvertAll(item => ToKeyValue(item, arrayType.Item, keyType));
        return keys.Contains(null) ? null : RemoveDuplicates(keys!);
    }

    /// <summary>
    /// Compiles an expression if the dialect marks it as constant; otherwise returns null. An untyped literal is given
    /// <paramref name="type"/>.
    /// </summary>
    private Compiled? CompileConstant(Expression expression, SqlType type) => _compiler.Compile(expression) switch
    {
        { IsUntyped: true } untyped => untyped.As(type),
        { IsConstant: true } constant => constant,
        _ => null,
    };

    /// <returns>Null if the expression depends on the row, or may equal several values of the type.</returns>
    private object? EvaluateKeyValue(Expression expression, SqlType type)
    {
        if (DependsOnRow(expression))
        {
            return null;
        }

        if (functions.Dialect.Rules.MarksConstants)
        {
            // A string in an IN list is not always converted to the column's type: a fractional number elsewhere in
            // the list changes the common type. So only strings that hold integers are cast to other types.
            var acceptsAnyText = type == SqlType.String || type == SqlType.Bytes;
            var isNonIntegerText = expression is Literal { Value: string text } && !long.TryParse(text, null, out _);
            var canCast = acceptsAnyText || !isNonIntegerText;
            if (!canCast || CompileConstant(expression, type) is not { Type: { } constantType } constant)
            {
                return null;
            }

            return ToKeyValue(constant.Evaluate([]), constantType, type);
        }

        // A stream scan evaluates a function such as RANDOM again for each row, so calls cannot be treated as
        // constants. TO_BYTES is an exception, because there is no other way to write a BYTES value.
        if (!source.IsTable && expression.All.Any(part => part is Call { Name: not "TO_BYTES" }))
        {
            return null;
        }

        var value = _compiler.Compile(expression);
        var common = value.Type is null ? null : Casts.Common(value.Type, type);
        var losesPrecision = common == SqlType.Double && type != SqlType.Double;
        if (common is null || losesPrecision)
        {
            return null;
        }

        // A double zero has two encodings: 0.0 and -0.0.
        var keyValue = Planner.EvaluateOrNull(value.As(type), []);
        return keyValue is 0.0 ? null : keyValue;
    }
}
