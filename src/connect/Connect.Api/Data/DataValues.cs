namespace Milena.Connect.Api;

/// <summary>Compares values, and checks them against their schemas.</summary>
public static class DataValues
{
    /// <summary>Compares values; arrays, maps and bytes by their content.</summary>
    public static bool AreEqual(object? left, object? right) => (left, right) switch
    {
        (null, null) => true,
        (byte[] a, byte[] b) => a.AsSpan().SequenceEqual(b),
        (IReadOnlyDictionary<object, object?> a, IReadOnlyDictionary<object, object?> b) =>
            a.Count == b.Count && a.All(pair => b.TryGetValue(pair.Key, out var value) && AreEqual(pair.Value, value)),
        (string a, string b) => a == b,
        (IReadOnlyList<object?> a, IReadOnlyList<object?> b) =>
            a.Count == b.Count && a.Zip(b).All(pair => AreEqual(pair.First, pair.Second)),
        _ => Equals(left, right),
    };

    /// <summary>Makes sure that a value fits its schema.</summary>
    /// <param name="place">The name of the field that holds the value, for the error message.</param>
    /// <exception cref="DataException">The value is not of the schema's type.</exception>
    public static void Check(Schema schema, object? value, string? place = null)
    {
        if (value is null)
        {
            if (!schema.IsOptional && schema.Default is null)
            {
                throw new DataException(
                    $"{DescribePlace(place)} must have a value, because its schema is not optional.");
            }

            return;
        }

        if (!IsOfType(schema, value))
        {
            throw new DataException(
                $"{DescribePlace(place)} must be {DescribeExpectedType(schema)}, and it is {value.GetType().Name}.");
        }

        switch (value)
        {
            case Struct inner when !inner.Schema.Equals(schema)
                && !StripFieldOptions(inner.Schema).Equals(StripFieldOptions(schema)):
                throw new DataException(
                    $"{DescribePlace(place)} is a struct of another schema: {inner.Schema}, and not {schema}.");
            case IReadOnlyList<object?> list when schema.ValueSchema is { } element:
                foreach (var item in list)
                {
                    Check(element, item, place);
                }

                break;
            case IReadOnlyDictionary<object, object?> map when schema
                is { KeySchema: { } keys, ValueSchema: { } values }:
                foreach (var (key, item) in map)
                {
                    Check(keys, key, place);
                    Check(values, item, place);
                }

                break;
        }
    }

    /// <summary>The schema without the optionality and default that a field adds to it.</summary>
    private static Schema StripFieldOptions(Schema schema) => schema with { IsOptional = true, Default = null };

    private static bool IsOfType(Schema schema, object value) => (schema.Name, schema.Type) switch
    {
        (LogicalTypes.Decimal, SchemaType.Bytes) => value is BigDecimal,
        (LogicalTypes.Date, SchemaType.Int32) => value is DateOnly || LogicalTypes.IsWide(schema, value),
        (LogicalTypes.Time, SchemaType.Int32) => value is TimeOnly || LogicalTypes.IsWide(schema, value),
        (LogicalTypes.Timestamp, SchemaType.Int64) => value is DateTime || LogicalTypes.IsWide(schema, value),
        (_, SchemaType.Int8) => value is sbyte,
        (_, SchemaType.Int16) => value is short,
        (_, SchemaType.Int32) => value is int,
        (_, SchemaType.Int64) => value is long,
        (_, SchemaType.Float32) => value is float,
        (_, SchemaType.Float64) => value is double,
        (_, SchemaType.Boolean) => value is bool,
        (_, SchemaType.String) => value is string,
        (_, SchemaType.Bytes) => value is byte[],
        (_, SchemaType.Array) => value is IReadOnlyList<object?>,
        (_, SchemaType.Map) => value is IReadOnlyDictionary<object, object?>,
        (_, SchemaType.Struct) => value is Struct,
        _ => false,
    };

    private static string DescribeExpectedType(Schema schema) => schema.Type switch
    {
        SchemaType.Array => "an IReadOnlyList<object?>",
        SchemaType.Map => "an IReadOnlyDictionary<object, object?>",
        _ => schema.ToString(),
    };

    private static string DescribePlace(string? place) => place is null ? "The value" : $"The field '{place}'";
}
