using System.Globalization;
using Milena.Sql.Parsing;

namespace Milena.Sql.Analysis;

/// <summary>
/// Converts a list of values to a common type: the items of an ARRAY, the keys or values of a MAP, or the operands of
/// IN.
/// </summary>
/// <remarks>
/// A string literal may be converted to a number, a Boolean, a date or a time. A string column may not.
/// </remarks>
internal sealed class OneType(Func<Expression, Compiled> compile)
{
    private const int DecimalPrecision = 28;

    /// <summary>
    /// Caches compiled values. Each is used twice, to infer the type and to convert to it, and compiling it twice would
    /// double the work at every level of nesting.
    /// </summary>
    private readonly Dictionary<Expression, Compiled> _compiled = new(ReferenceEqualityComparer.Instance);

    /// <returns>The common type and the converted values. The type is null if all values are NULL.</returns>
    /// <exception cref="SqlException">The values have no common type.</exception>
    public (SqlType? Type, List<Compiled> Values) ConvertToCommonType(IReadOnlyList<Expression> values)
    {
        var type = WidenType(null, values);
        if (type is null)
        {
            return (null, [.. values.Select(CompileOnce)]);
        }

        return (type, [.. values.Select(value => ConvertToType(value, type).OrNull())]);
    }

    private static SqlException CreateConversionError(string text, SqlType type) =>
        new($"The text \"{text}\" cannot be read as {(type is DecimalType ? "DECIMAL" : type)}.");

    private static decimal? TryParseNumber(string text) =>
        decimal.TryParse(text.Trim(), NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static SqlType InferNumberType(decimal number)
    {
        if (number.Scale > 0 || Math.Abs(number) > long.MaxValue)
        {
            return new DecimalType(Math.Max(DecimalPrecision, (int)number.Scale), number.Scale);
        }

        return Math.Abs(number) > int.MaxValue ? SqlType.Bigint : SqlType.Integer;
    }

    private Compiled CompileOnce(Expression value)
    {
        if (!_compiled.TryGetValue(value, out var compiled))
        {
            compiled = compile(value);
            _compiled[value] = compiled;
        }

        return compiled;
    }

    private SqlType? WidenType(SqlType? type, IEnumerable<Expression> values) => values.Aggregate(type, WidenType);

    private SqlType? WidenType(SqlType? type, Expression value)
    {
        switch (value, type)
        {
            case (Literal { Value: string text }, { IsNumber: true }):
                var number = TryParseNumber(text) ?? throw CreateConversionError(text, type);
                return Casts.Common(type, InferNumberType(number));
            case (Literal { Value: string text }, _) when type == SqlType.Boolean:
                if (!Casts.IsBoolean(text.Trim()))
                {
                    throw CreateConversionError(text, type);
                }

                return type;
            case (Literal { Value: string }, _) when type == SqlType.Date
                || type == SqlType.Time
                || type == SqlType.Timestamp:
            case (Literal, _) when type == SqlType.String:
                return type;
            case (ArrayOf items, ArrayType array):
                return new ArrayType(WidenType(array.Item, items.Items)!);
            case (MapOf entries, MapType map):
                var keyType = WidenType(map.Key, entries.Entries.Select(entry => entry.Key))!;
                var mapValueType = WidenType(map.Value, entries.Entries.Select(entry => entry.Value))!;
                return new MapType(keyType, mapValueType);
            case (StructOf fields, StructType structType):
                return WidenStructType(structType, fields);
        }

        var valueType = CompileOnce(value).Type;
        if (type is null && valueType is null)
        {
            return null;
        }

        return Casts.Common(type, valueType) ?? throw new SqlException(
            $"{ExpressionText.Of(value)} has the type {valueType}, which cannot be compared with {type}. "
                + "CAST one side to the type of the other.");
    }

    /// <summary>Widens the fields that the type has, and appends those that only the value has.</summary>
    private StructType WidenStructType(StructType type, StructOf value)
    {
        var widenedFields = new List<(string Name, SqlType Type)>();
        foreach (var field in type.Fields)
        {
            var fieldValues = value.Fields.Where(entry => entry.Name == field.Name).Select(entry => entry.Value);
            widenedFields.Add((field.Name, WidenType(field.Type, fieldValues)!));
        }

        var valueType = (StructType)CompileOnce(value).Type!;
        var newFields = valueType.Fields.Where(field => !widenedFields.Exists(widened => widened.Name == field.Name));
        return new StructType([.. widenedFields, .. newFields]);
    }

    private Compiled ConvertToType(Expression value, SqlType type)
    {
        if (value is Literal { Value: string text } && type.IsNumber)
        {
            var number = TryParseNumber(text)!.Value;
            var literalType = InferNumberType(number) as DecimalType ?? new DecimalType(DecimalPrecision, 0);
            return new Compiled(literalType, _ => number).As(type);
        }

        return CompileOnce(value).As(type);
    }
}
