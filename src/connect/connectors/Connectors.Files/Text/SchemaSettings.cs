using Milena.Connect.Api;

namespace Milena.Connectors.Files;

internal enum FieldTypes
{
    All,

    /// <summary>Numbers and booleans are typed; dates are strings such as 2025-12-31.</summary>
    Plain,

    /// <summary>All fields are strings.</summary>
    None,
}

/// <summary>The user's settings about fields and their types.</summary>
/// <param name="Value">The schema of values; null if it is generated for each file.</param>
/// <param name="Key">The schema of keys; null if it is generated from <paramref name="KeyFields"/>.</param>
/// <param name="TimestampField">Null if the record's timestamp does not come from a field.</param>
internal sealed record SchemaSettings(
    Schema? Value,
    Schema? Key,
    IReadOnlyList<string> KeyFields,
    string KeyName,
    string ValueName,
    FieldTypes Types,
    string? TimestampField,
    DateNotations Dates)
{
    public static SchemaSettings FromConfig(ConfigValues config, TimestampMode timestamps)
    {
        var field = config.Find(SchemaConfig.TimestampField) is { Length: > 0 } name ? name : null;
        if (timestamps == TimestampMode.FIELD && field is null)
        {
            throw new ConfigException(
                $"{SpoolConfig.TimestampMode}={TimestampMode.FIELD} needs the name of the field in {SchemaConfig.TimestampField}.");
        }

        var isGenerated = config.Find(SchemaConfig.Generate) is not null && config.GetBoolean(SchemaConfig.Generate);
        var valueSchema = isGenerated ? null : ReadSchema(SchemaConfig.Value);
        var keySchema = isGenerated ? null : ReadSchema(SchemaConfig.Key);
        var timestampField = timestamps == TimestampMode.FIELD ? field : null;
        return new SchemaSettings(
            valueSchema,
            keySchema,
            config.GetList(SchemaConfig.KeyFields),
            config.GetString(SchemaConfig.KeyName),
            config.GetString(SchemaConfig.ValueName),
            ChooseFieldTypes(config, isGenerated),
            timestampField,
            new DateNotations(config.GetList(SchemaConfig.DateFormats), config.GetString(SchemaConfig.Zone)));

        Schema? ReadSchema(string name) => config.Find(name) is { Length: > 0 } text ? WrittenSchema.Read(text) : null;
    }

    private static FieldTypes ChooseFieldTypes(ConfigValues config, bool isGenerated)
    {
        if (config.Find(SchemaConfig.Types) is { } types)
        {
            return Enum.Parse<FieldTypes>(types, ignoreCase: true);
        }

        // With schema.generation.enabled the Java connector makes only strings, and existing consumers expect them.
        if (isGenerated)
        {
            return FieldTypes.None;
        }

        return ConverterWritesSchemas(config.Settings) ? FieldTypes.All : FieldTypes.Plain;
    }

    /// <summary>
    /// Whether the converter writes schemas. Without its schema, a date would arrive as a bare number.
    /// </summary>
    private static bool ConverterWritesSchemas(IReadOnlyDictionary<string, string?> settings)
    {
        var converter = settings.GetValueOrDefault("value.converter");
        var hasSchemas = settings.GetValueOrDefault("value.converter.schemas.enable");
        if (converter is null)
        {
            return hasSchemas is not null && !IsFalse(hasSchemas);
        }

        var isSchemalessJson = converter.EndsWith("JsonConverter", StringComparison.Ordinal) && IsFalse(hasSchemas);
        return !isSchemalessJson;

        static bool IsFalse(string? value) => "false".Equals(value?.Trim(), StringComparison.OrdinalIgnoreCase);
    }

    /// <exception cref="DataException">A field of the key is not among those of the value.</exception>
    public Schema? ResolveKeySchema(Schema value)
    {
        var key = Key;
        if (key is null && KeyFields.Count > 0)
        {
            key = Schema.OfStruct(KeyName, [.. KeyFields.Select(name => new Field(name, RequireField(name).Schema))]);
        }

        foreach (var field in key?.Fields ?? [])
        {
            RequireField(field.Name);
        }

        return key is { Fields.Count: > 0 } ? key : null;

        Field RequireField(string name) =>
            value.FieldOf(name)
                ?? throw new DataException(
                $"The key's field '{name}' is not among the fields {string.Join(", ", value.Fields.Select(field => field.Name))}.");
    }

    /// <param name="key">The schema of keys; null for records without a key.</param>
    public static Struct? ExtractKey(Schema? key, Struct value)
    {
        if (key is null)
        {
            return null;
        }

        var fields = new Struct(key);
        foreach (var field in key.Fields)
        {
            fields[field.Name] = value[field.Name];
        }

        return fields;
    }
}
