using System.Collections;

namespace Milena.Sql.Formats;

/// <summary>Converts values between the types of a registered schema and the types of columns.</summary>
internal static class Conversion
{
    /// <param name="rules">Null if the values are written.</param>
    /// <exception cref="FormatException">There is no conversion between the types.</exception>
    public static Func<object, object?> Find(SqlType from, SqlType to, ReadRules? rules = null) => (from, to) switch
    {
        (StructType source, StructType target) => CreateStructConverter(source, target, rules),
        (ArrayType source, ArrayType target) => CreateArrayConverter(Find(source.Item, target.Item, rules)),
        (MapType source, MapType target) =>
            CreateMapConverter(Find(source.Key, target.Key), Find(source.Value, target.Value, rules)),
        _ when rules?.Find(from, to) is { } convert => convert,
        (DecimalType, DecimalType targetDecimal) => value => Decimals.Fit(value, targetDecimal),
        // A column may have been declared before the schema said that its bytes are a decimal.
        (DecimalType sourceDecimal, _) when to == SqlType.Bytes =>
            value => Decimals.Unscaled(value, sourceDecimal.Scale).ToByteArray(isBigEndian: true),
        (FloatType, _) when to == SqlType.Double => value => (double)(float)value,
        (_, FloatType) when from == SqlType.Double => value => (float)(double)value,
        _ when HaveSameRepresentation(from, to) => value => value,
        _ when IsInt(from) && IsLong(to) => value => (long)(int)value,
        _ when to == SqlType.String && (IsInt(from) || IsLong(from)) =>
            value => Convert.ToString(value, System.Globalization.CultureInfo.InvariantCulture),
        _ when to == SqlType.String && (from == SqlType.Double || from == SqlType.Boolean) =>
            value => Values.TextOf(value, from),
        (FloatType, _) when to == SqlType.String => value => SqlJsonCodec.FormatFloat((float)value),
        _ => throw new FormatException($"A value of type {from} cannot be read as {to}."),
    };

    /// <summary>
    /// Creates a converter from column values to a schema's values, reversing the mapping of column inference. Schema
    /// fields without a matching column become null.
    /// </summary>
    public static Func<object, object?> ToSchema(SqlType from, SqlType to)
    {
        switch (from, to)
        {
            case (StructType source, StructType target):
                var fields = new List<FieldConversion>();
                foreach (var (name, type) in target.Fields)
                {
                    var index = FindColumnIndex(source, target, name);
                    var convert = index >= 0 ? ToSchema(source.Fields[index].Type, type) : null;
                    fields.Add(new FieldConversion(name, type, index, convert));
                }

                return CreateFieldsConverter([.. fields]);
            case (ArrayType source, ArrayType target):
                return CreateArrayConverter(ToSchema(source.Item, target.Item));
            case (MapType source, MapType target):
                return CreateMapConverter(
                    Casts.Find(source.Key, target.Key, isExact: true)!, ToSchema(source.Value, target.Value));
            case (_, FloatType):
                return value => NarrowToFloat((double)value, from);
            default:
                return value => value;
        }
    }

    /// <summary>
    /// Finds the column for a schema field by the field's exact name, or else by that name in upper case.
    /// </summary>
    /// <returns>-1 if there is none.</returns>
    public static int FindColumnIndex(StructType columns, StructType schema, string field)
    {
        int IndexOf(string name) => columns.Fields.ToList().FindIndex(column => column.Name == name);
        var exactIndex = IndexOf(field);
        if (exactIndex >= 0)
        {
            return exactIndex;
        }

        var upperName = field.ToUpperInvariant();
        var belongsToOtherField = schema.Fields.Any(other => other.Name == upperName);
        return belongsToOtherField ? -1 : IndexOf(upperName);
    }

    private static float NarrowToFloat(double value, SqlType type)
    {
        var narrowed = (float)value;
        if (float.IsFinite(narrowed) != double.IsFinite(value))
        {
            throw new FormatException($"{Values.TextOf(value, type)} is too large for the schema's type float.");
        }

        return narrowed;
    }

    private static bool HaveSameRepresentation(SqlType from, SqlType to)
    {
        var areInts = IsInt(from) && IsInt(to);
        var areLongs = IsLong(from) && IsLong(to);
        return from == to || areInts || areLongs;
    }

    private static bool IsInt(SqlType type) => type == SqlType.Integer || type == SqlType.Date || type == SqlType.Time;

    private static bool IsLong(SqlType type) => type == SqlType.Bigint || type == SqlType.Timestamp;

    private static Func<object, object?> CreateArrayConverter(Func<object, object?> convertItem) => value =>
    {
        var items = new List<object?>();
        foreach (var entry in (IList)value)
        {
            items.Add(entry is null ? null : convertItem(entry));
        }

        return items;
    };

    private static Func<object, object?> CreateMapConverter(
        Func<object, object?> convertKey, Func<object, object?> convertValue) => value =>
    {
        var entries = new Dictionary<object, object?>();
        foreach (var (name, entry) in (IDictionary<object, object?>)value)
        {
            entries[convertKey(name)!] = entry is null ? null : convertValue(entry);
        }

        return entries;
    };

    /// <summary>
    /// Matches fields by name. An upper-case column also matches a field that differs only in case. A field that the
    /// source lacks is null.
    /// </summary>
    private static Func<object, object?> CreateStructConverter(StructType source, StructType target, ReadRules? rules)
    {
        var targetNames = target.Fields.Select(field => field.Name).ToHashSet();
        string ToTargetName(string name) => targetNames.Contains(name) ? name : name.ToUpperInvariant();

        var sourceNames = source.Fields.Select(field => ToTargetName(field.Name)).ToList();
        var fields = new List<FieldConversion>();
        foreach (var (name, type) in target.Fields)
        {
            var index = sourceNames.LastIndexOf(name);
            Func<object, object?>? convert = null;
            if (index >= 0)
            {
                var sourceType = source.Fields[index].Type;
                convert = FieldException.Convert(name, type, sourceType, from => Find(from, type, rules));
            }

            fields.Add(new FieldConversion(name, type, index, convert));
        }

        return CreateFieldsConverter([.. fields]);
    }

    private static Func<object, object?> CreateFieldsConverter(FieldConversion[] fields) => value =>
    {
        var result = new object?[fields.Length];
        for (var i = 0; i < fields.Length; i++)
        {
            var field = fields[i];
            if (field.SourceIndex >= 0 && ((object?[])value)[field.SourceIndex] is { } sourceValue)
            {
                result[i] = FieldException.Convert(field.Name, field.Type, sourceValue, field.Convert!);
            }
        }

        return result;
    };

    /// <summary>How one field of the result is computed.</summary>
    /// <param name="SourceIndex">The index of its value in the source struct; -1 for none.</param>
    private readonly record struct FieldConversion(
        string Name, SqlType Type, int SourceIndex, Func<object, object?>? Convert);
}
