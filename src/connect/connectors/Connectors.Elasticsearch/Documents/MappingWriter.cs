using System.Text.Json;
using System.Text.Json.Nodes;

namespace Milena.Connectors.Elasticsearch;

/// <summary>Derives the mapping of an index, which is its schema, from the schema of records.</summary>
/// <param name="formatsTimes">Whether times of day get a format that reads every number as milliseconds.</param>
internal sealed class MappingWriter(bool compactsMaps, bool formatsTimes)
{
    private const int MaxKeywordLength = 256;
    private const string Properties = "properties";
    private const string Templates = "dynamic_templates";
    private const string TemplatePrefix = "milena ";

    /// <summary>
    /// Tries epoch milliseconds before partial dates, because the default format would read 1999 (00:00:01.999) as a
    /// year. <c>strict_date_time</c> comes first because the server uses the first format for output.
    /// </summary>
    private const string TimeFormat = "strict_date_time||epoch_millis||strict_date_optional_time";

    /// <summary>
    /// The mapping of a data stream. It has no dynamic templates, which would replace those of the stream's index
    /// template.
    /// </summary>
    public byte[] Write(Schema schema) => JsonSerializer.SerializeToUtf8Bytes(CreateMapping(schema));

    /// <summary>
    /// The part of the mapping that an index lacks. Without it, the server would map dates as numbers, and doubles as
    /// floats.
    /// </summary>
    /// <param name="indices">The server's mappings by index. An alias may cover several.</param>
    /// <returns>Null if nothing is lacking, or if the user has set how the index maps new fields.</returns>
    public byte[]? WriteMissing(Schema schema, byte[] indices)
    {
        var wanted = CreateMapping(schema);
        var templates = new JsonObject();
        foreach (var present in JsonNode.Parse(indices)!.AsObject()
            .Select(index => index.Value?["mappings"])
            .OfType<JsonObject>())
        {
            var existingTemplates = present[Templates]?.AsArray().SelectMany(template => template!.AsObject()).ToList()
                ?? [];
            var isCustomized = present.Any(setting => setting.Key is not (Properties or Templates))
                || existingTemplates.Exists(
                    template => !template.Key.StartsWith(TemplatePrefix, StringComparison.Ordinal));
            if (isCustomized)
            {
                return null;
            }

            RemoveMappedFields(wanted, present);
            foreach (var (name, template) in existingTemplates)
            {
                templates[name] = template!.DeepClone();
            }
        }

        var knownCount = templates.Count;
        AddTemplates(templates, schema, "", isInMap: false);
        var hasNewTemplates = templates.Count > knownCount;
        if (hasNewTemplates)
        {
            // This list replaces the server's list, so it must include the existing templates.
            wanted[Templates] = new JsonArray(
                [.. templates.Select(template => new JsonObject { [template.Key] = template.Value!.DeepClone() })]);
        }

        var needsUpdate = hasNewTemplates || wanted[Properties]!.AsObject().Count > 0;
        return needsUpdate ? JsonSerializer.SerializeToUtf8Bytes(wanted) : null;
    }

    private static void RemoveMappedFields(JsonObject wanted, JsonObject present)
    {
        var fields = wanted[Properties]!.AsObject();
        foreach (var (name, field) in fields.ToList())
        {
            if (FindFieldMapping(present, name) is not { } mapped)
            {
                continue;
            }

            var isPlainObject = field![Properties] is not null && mapped.Count == 1 && mapped.ContainsKey(Properties);
            if (isPlainObject)
            {
                RemoveMappedFields(field.AsObject(), mapped);
            }

            if (!isPlainObject || field[Properties]!.AsObject().Count == 0)
            {
                fields.Remove(name);
            }
        }
    }

    private static JsonObject? FindFieldMapping(JsonObject mapping, string name)
    {
        // The server stores a name with dots as nested objects.
        JsonNode? node = mapping;
        foreach (var part in name.Split('.'))
        {
            node = node?[Properties]?[part];
        }

        return node as JsonObject;
    }

    private bool IsCompactMap(Schema schema) =>
        compactsMaps && schema is { Type: SchemaType.Map, KeySchema.Type: SchemaType.String };

    /// <returns>Null for a value without fields.</returns>
    private IReadOnlyList<Field>? FindFields(Schema schema) => schema.Type switch
    {
        SchemaType.Struct => schema.Fields,
        SchemaType.Map when IsCompactMap(schema) => [new Field("*", schema.ValueSchema!)],
        SchemaType.Map => [new Field("key", schema.KeySchema!), new Field("value", schema.ValueSchema!)],
        _ => null,
    };

    private JsonObject CreateMapping(Schema schema)
    {
        // Arrays need no mapping of their own: any field in these engines may have several values.
        if (schema.Type == SchemaType.Array)
        {
            return CreateMapping(schema.ValueSchema!);
        }

        if (IsCompactMap(schema))
        {
            return new JsonObject { ["type"] = "object" };
        }

        if (FindFields(schema) is { } fields)
        {
            return new JsonObject { [Properties] = CreateMapping(fields) };
        }

        return CreateScalarMapping(schema);
    }

    private JsonObject CreateMapping(IReadOnlyList<Field> fields) =>
        new(fields.Select(field => KeyValuePair.Create(field.Name, (JsonNode?)CreateMapping(field.Schema))));

    /// <summary>
    /// Adds dynamic templates for map values whose type the server would guess wrongly. A static mapping cannot cover
    /// them, because a map's keys become field names that no schema lists.
    /// </summary>
    private void AddTemplates(JsonObject templates, Schema schema, string path, bool isInMap)
    {
        if (schema.Type == SchemaType.Array)
        {
            AddTemplates(templates, schema.ValueSchema!, path, isInMap);
        }
        else if (FindFields(schema) is { } fields)
        {
            foreach (var field in fields)
            {
                var fieldPath = path.Length == 0 ? field.Name : $"{path}.{field.Name}";
                AddTemplates(templates, field.Schema, fieldPath, isInMap || IsCompactMap(schema));
            }
        }
        else if (isInMap)
        {
            // Match specific JSON types. A wildcard would also match the nested object created for a key with a dot.
            string[] kinds = (string?)CreateScalarMapping(schema)["type"] switch
            {
                "date" => ["long", "double", "string"],
                "double" => ["long", "double"],
                "text" => ["date"],
                "binary" => ["string", "date"],
                _ => [],
            };
            foreach (var kind in kinds)
            {
                templates.TryAdd(
                    $"{TemplatePrefix}{path} {kind}",
                    new JsonObject
                    {
                        ["path_match"] = path,
                        ["match_mapping_type"] = kind,
                        ["mapping"] = CreateScalarMapping(schema),
                    });
            }
        }
    }

    private JsonObject CreateScalarMapping(Schema schema)
    {
        var type = (schema.Name, schema.Type) switch
        {
            (LogicalTypes.Decimal, _) => "double",
            (LogicalTypes.Date or LogicalTypes.Time or LogicalTypes.Timestamp, _) => "date",
            (_, SchemaType.Int8) => "byte",
            (_, SchemaType.Int16) => "short",
            (_, SchemaType.Int32) => "integer",
            (_, SchemaType.Int64) => "long",
            (_, SchemaType.Float32) => "float",
            (_, SchemaType.Float64) => "double",
            (_, SchemaType.Boolean) => "boolean",
            (_, SchemaType.Bytes) => "binary",
            _ => "text",
        };
        var mapping = new JsonObject { ["type"] = type };
        if (schema.Name == LogicalTypes.Time && formatsTimes)
        {
            mapping["format"] = TimeFormat;
        }

        if (type == "text")
        {
            // Map a string both ways: as text to search by words, and as a keyword to sort and aggregate.
            mapping["fields"] = new JsonObject
            {
                ["keyword"] = new JsonObject { ["type"] = "keyword", ["ignore_above"] = MaxKeywordLength },
            };
        }
        else if (type != "binary" && schema.Default is { } value)
        {
            mapping["null_value"] = JsonNode.Parse(DocumentValues.Json(compactsMaps: true).ToText(schema, value));
        }

        return mapping;
    }
}
