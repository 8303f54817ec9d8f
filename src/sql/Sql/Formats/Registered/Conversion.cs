using System.Collections;

namespace Milena.Sql.Formats;

/// <summary>Converts values between the types of a registered schema and the types of columns.</summary>
internal static class Conversion
{
    /// <exception cref="FormatException">There is no conversion between the types.</exception>
    public static Func<object, object?> Find(SqlType from, SqlType to) => (from, to) switch
    {
        (StructType source, StructType target) => OfStructs(source, target),
        (ArrayType source, ArrayType target) => OfArrays(Find(source.Item, target.Item)),
        (MapType source, MapType target) => OfMaps(Find(source.Key, target.Key), Find(source.Value, target.Value)),
        (DecimalType, DecimalType digits) => value => Decimals.Fit(value, digits),
        // A column may have been declared before the schema said that its bytes are a decimal.
        (DecimalType digits, _) when to == SqlType.Bytes => value => Decimals.Unscaled(value, digits.Scale).ToByteArray(isBigEndian: true),
        (FloatType, _) when to == SqlType.Double => value => (double)(float)value,
        (_, FloatType) when from == SqlType.Double => value => (float)(double)value,
        _ when from == to || (IsInt(from) && IsInt(to)) || (IsLong(from) && IsLong(to)) => value => value,
        _ when IsInt(from) && IsLong(to) => value => (long)(int)value,
        _ when to == SqlType.String && (IsInt(from) || IsLong(from)) =>
            value => Convert.ToString(value, System.Globalization.CultureInfo.InvariantCulture),
        _ when to == SqlType.String && (from == SqlType.Double || from == SqlType.Boolean) => value => Values.TextOf(value, from),
        (FloatType, _) when to == SqlType.String => value => SqlJsonCodec.TextOf((float)value),
        _ => throw new FormatException($"A value of type {from} cannot be read as {to}."),
    };

    /// <summary>Converts the values of columns for a schema from which such columns are inferred. Fields without a column are null.</summary>
    public static Func<object, object?> ToSchema(SqlType from, SqlType to)
    {
        switch (from, to)
        {
            case (StructType source, StructType target):
                var fields = target.Fields.Select(field => ColumnOf(source, target, field.Name) is >= 0 and var index
                    ? (field.Name, field.Type, Index: index, Convert: ToSchema(source.Fields[index].Type, field.Type))
                    : (field.Name, field.Type, Index: -1, Convert: null));
                return OfFields([.. fields]);
            case (ArrayType source, ArrayType target):
                return OfArrays(ToSchema(source.Item, target.Item));
            case (MapType source, MapType target):
                return OfMaps(Casts.Find(source.Key, target.Key, isExact: true)!, ToSchema(source.Value, target.Value));
            case (_, FloatType):
                return value => (float)(double)value is var number && float.IsFinite(number) == double.IsFinite((double)value)
                    ? number
                    : throw new FormatException($"{Values.TextOf(value, from)} is too large for the schema's type float.");
            default:
                return value => value;
        }
    }

    /// <summary>The index of the column for a field of a schema: with the field's name, or else with that name in upper case.</summary>
    /// <returns>-1 if there is none.</returns>
    public static int ColumnOf(StructType columns, StructType schema, string field)
    {
        int IndexOf(string name) => columns.Fields.ToList().FindIndex(column => column.Name == name);
        var upper = field.ToUpperInvariant();
        return IndexOf(field) is >= 0 and var exact ? exact : schema.Fields.Any(other => other.Name == upper) ? -1 : IndexOf(upper);
    }

    private static bool IsInt(SqlType type) => type == SqlType.Integer || type == SqlType.Date || type == SqlType.Time;

    private static bool IsLong(SqlType type) => type == SqlType.Bigint || type == SqlType.Timestamp;

    private static Func<object, object?> OfArrays(Func<object, object?> item) => value =>
    {
        var items = new List<object?>();
        foreach (var entry in (IList)value)
        {
            items.Add(entry is null ? null : item(entry));
        }

        return items;
    };

    private static Func<object, object?> OfMaps(Func<object, object?> key, Func<object, object?> item) => value =>
    {
        var entries = new Dictionary<object, object?>();
        foreach (var (name, entry) in (IDictionary<object, object?>)value)
        {
            entries[key(name)!] = entry is null ? null : item(entry);
        }

        return entries;
    };

    /// <summary>
    /// Matches fields by name. An upper-case column also matches a field that differs only in case. A field that the source lacks is null.
    /// </summary>
    private static Func<object, object?> OfStructs(StructType source, StructType target)
    {
        var names = target.Fields.Select(field => field.Name).ToHashSet();
        var fields = target.Fields.Select(field =>
        {
            var index = source.Fields.ToList()
                .FindLastIndex(entry => entry.Name == field.Name || (!names.Contains(entry.Name) && entry.Name.ToUpperInvariant() == field.Name));
            var convert = index < 0
                ? null
                : FieldException.Convert(field.Name, field.Type, source.Fields[index].Type, from => Find(from, field.Type));
            return (field.Name, field.Type, Index: index, Convert: convert);
        });
        return OfFields([.. fields]);
    }

    /// <param name="fields">For each field of the result, the index of its value; -1 for none.</param>
    private static Func<object, object?> OfFields((string Name, SqlType Type, int Index, Func<object, object?>? Convert)[] fields) =>
        value => Array.ConvertAll(fields, field => field.Index >= 0 && ((object?[])value)[field.Index] is { } given
            ? FieldException.Convert(field.Name, field.Type, given, field.Convert!)
            : null);
}
