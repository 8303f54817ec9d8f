using System.Globalization;

namespace Milena.Connectors.S3;

/// <summary>
/// Infers one schema for values without a schema. Every field is optional, and integers widen to doubles if a double is
/// among them. Values with conflicting types are refused.
/// </summary>
internal static class SchemaGuess
{
    /// <summary>
    /// Limits the number of fields. Otherwise JSON objects that use data as keys, such as user ids, would add columns
    /// without bound.
    /// </summary>
    private const int MaxFields = 1000;

    private static readonly Schema IntegerSchema = Schema.Int64.Optional();
    private static readonly Schema DoubleSchema = Schema.Float64.Optional();
    private static readonly Schema BooleanSchema = Schema.Boolean.Optional();
    private static readonly Schema StringSchema = Schema.String.Optional();
    private static readonly Schema BytesSchema = Schema.Bytes.Optional();
    private static readonly Schema DateSchema = LogicalTypes.DateSchema.Optional();
    private static readonly Schema TimeSchema = LogicalTypes.TimeSchema.Optional();
    private static readonly Schema TimestampSchema = LogicalTypes.TimestampSchema.Optional();

    /// <summary>The schema of a value that has so far always been null or empty.</summary>
    private static readonly Schema UnknownSchema = new(SchemaType.String) { Name = "unknown", IsOptional = true };

    /// <summary>The schema of integers if at least one of them is too large to be exact as a double.</summary>
    private static readonly Schema LargeIntegerSchema = Schema.Int64.Optional() with { Doc = "large" };

    /// <summary>Widens the inferred schema so that it also fits the given value.</summary>
    /// <param name="known">The schema of the earlier values; null for the first one.</param>
    /// <param name="keepsDigits">
    /// Whether to refuse to mix doubles with integers that a double cannot represent exactly.
    /// </param>
    /// <param name="place">Identifies the value in error messages.</param>
    /// <returns><paramref name="known"/> itself if the value already fits it.</returns>
    /// <exception cref="DataException">No schema fits all values.</exception>
    public static Schema Widen(Schema? known, object? value, bool keepsDigits = false, string place = "The value")
    {
        if (value is null or IReadOnlyDictionary<object, object?> { Count: 0 })
        {
            return known ?? UnknownSchema;
        }

        if (ReferenceEquals(known, UnknownSchema))
        {
            known = null;
        }

        if (value is IReadOnlyDictionary<object, object?> map)
        {
            if (known is { Type: not SchemaType.Struct })
            {
                throw CreateConflictError(place, "an object", known);
            }

            return WidenFields(known, map, keepsDigits, place);
        }

        if (value is IReadOnlyList<object?> list)
        {
            if (known is { Type: not SchemaType.Array })
            {
                throw CreateConflictError(place, "a list", known);
            }

            return WidenItems(known, list, keepsDigits, place);
        }

        return WidenScalar(known, value, keepsDigits, place);
    }

    public static bool IsUnknown(Schema schema) => ReferenceEquals(schema, UnknownSchema);

    public static bool IsLargeInteger(Schema? schema) => ReferenceEquals(schema, LargeIntegerSchema);

    /// <summary>Assigns the type string to every field whose values have all been null.</summary>
    public static Schema ResolveUnknownTypes(Schema schema) => schema switch
    {
        _ when ReferenceEquals(schema, UnknownSchema) => StringSchema,
        { Type: SchemaType.Array } => schema with { ValueSchema = ResolveUnknownTypes(schema.ValueSchema!) },
        { Type: SchemaType.Struct } =>
            schema with
            {
                Fields = [.. schema.Fields.Select(field => field with { Schema = ResolveUnknownTypes(field.Schema) })],
            },
        _ => schema,
    };

    /// <summary>Converts a value that <see cref="RowCodec"/> has read so that it conforms to the schema.</summary>
    /// <param name="onRounded">Called for an integer that loses digits.</param>
    public static object? ConvertToSchema(Schema schema, object? value, Action onRounded) => (schema.Type, value) switch
    {
        (_, null) => null,
        (SchemaType.Struct, KeyValuePair<object, object?>[] map) => FitFields(schema, map, onRounded),
        (SchemaType.Array, object?[] list) =>
            Array.ConvertAll(list, item => ConvertToSchema(schema.ValueSchema!, item, onRounded)),
        (SchemaType.Int64, sbyte or short or int) => Convert.ToInt64(value, CultureInfo.InvariantCulture),
        (SchemaType.Float64, long integer) => ConvertToDouble(integer, onRounded),
        (SchemaType.Float64, not double) => Convert.ToDouble(value, CultureInfo.InvariantCulture),
        // An empty object in a field that never had members becomes null.
        (_, KeyValuePair<object, object?>[]) => null,
        _ => value,
    };

    private static bool FitsDouble(long integer) => (Int128)(double)integer == integer;

    private static double ConvertToDouble(long integer, Action onRounded)
    {
        if (!FitsDouble(integer))
        {
            onRounded();
        }

        return integer;
    }

    private static Schema WidenScalar(Schema? known, object value, bool keepsDigits, string place)
    {
        var wasDouble = known?.Type == SchemaType.Float64;
        var isLargeInteger = keepsDigits && value is long integer && !FitsDouble(integer);
        if (isLargeInteger && wasDouble)
        {
            throw CreateConflictError(place, "a whole number with more digits than a fraction holds", known);
        }

        var inferred = value switch
        {
            long when isLargeInteger => LargeIntegerSchema,
            sbyte or short or int or long => wasDouble || IsLargeInteger(known) ? known! : IntegerSchema,
            float or double => DoubleSchema,
            bool => BooleanSchema,
            string => StringSchema,
            byte[] => BytesSchema,
            BigDecimal number => LogicalTypes.DecimalSchema(number.Scale).Optional(),
            DateOnly => DateSchema,
            TimeOnly => TimeSchema,
            DateTime => TimestampSchema,
            _ => throw new DataException($"{place} is {value.GetType().Name}, for which there is no type."),
        };
        var widensInteger = ReferenceEquals(known, IntegerSchema)
            && (ReferenceEquals(inferred, DoubleSchema) || IsLargeInteger(inferred));
        if (known is null || widensInteger)
        {
            return inferred;
        }

        if (!known.Equals(inferred))
        {
            throw CreateConflictError(place, inferred.ToString(), known);
        }

        return known;
    }

    private static DataException CreateConflictError(string place, string actual, Schema? known) =>
        new($"{place} is {actual} here, and was {known} in a record before it. Records without a schema must agree on the types of their fields.");

    private static Schema WidenFields(
        Schema? known, IReadOnlyDictionary<object, object?> map, bool keepsDigits, string place)
    {
        List<Field>? fields = null;
        foreach (var (key, item) in map)
        {
            var name = key as string
                ?? throw new DataException($"{place} is a map whose keys are no texts. That needs a schema.");
            var index = known?.IndexOf(name) ?? -1;
            var before = index < 0 ? null : known!.Fields[index].Schema;
            var schema = Widen(before, item, keepsDigits, $"The field '{name}'");
            if (ReferenceEquals(schema, before))
            {
                continue;
            }

            fields ??= [.. known?.Fields ?? []];
            if (index < 0)
            {
                fields.Add(new Field(name, schema));
            }
            else
            {
                fields[index] = new Field(name, schema);
            }
        }

        if (fields is null)
        {
            return known!;
        }

        if (fields.Count > MaxFields)
        {
            throw new DataException(
                $"{place} has fields with more than {MaxFields} different names. That needs a schema, in which it is a map.");
        }

        return Schema.OfStruct(null, fields).Optional();
    }

    private static Schema WidenItems(Schema? known, IReadOnlyList<object?> list, bool keepsDigits, string place)
    {
        var items = known?.ValueSchema;
        foreach (var item in list)
        {
            items = Widen(items, item, keepsDigits, $"{place}, in its list,");
        }

        if (known is not null && ReferenceEquals(items, known.ValueSchema))
        {
            return known;
        }

        return Schema.OfArray(items ?? UnknownSchema).Optional();
    }

    private static object?[] FitFields(Schema schema, KeyValuePair<object, object?>[] map, Action onRounded)
    {
        var values = new object?[schema.Fields.Count];
        foreach (var (key, item) in map)
        {
            // The schema for an Iceberg table lacks the fields whose type is not known yet.
            var index = schema.IndexOf((string)key);
            if (index >= 0)
            {
                values[index] = ConvertToSchema(schema.Fields[index].Schema, item, onRounded);
            }
        }

        return values;
    }
}
