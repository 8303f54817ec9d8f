using System.Text.Json;
using System.Text.Json.Nodes;

namespace Milena.Cli.SchemaFiles;

/// <summary>Collects the types found at one JSON path across sample records, and derives a schema from them.</summary>
internal sealed class SampleShape
{
    private readonly OrderedDictionary<string, SampleShape> _members = [];

    /// <summary>The JSON Schema names of the types seen so far.</summary>
    private readonly SortedSet<string> _types = new(StringComparer.Ordinal);
    private SampleShape? _items;
    private int _valueCount;
    private int _objectCount;

    /// <summary>
    /// The types to emit. "null" comes first, because an Avro default must match the union's first type. "integer" is
    /// omitted if "number", which includes it, is present.
    /// </summary>
    private IEnumerable<string> Types =>
        _types.Where(type => type != "integer" || !_types.Contains("number")).OrderBy(type => type != "null");

    public void Add(JsonElement value)
    {
        _valueCount++;
        _types.Add(value.ValueKind switch
        {
            JsonValueKind.Object => "object",
            JsonValueKind.Array => "array",
            JsonValueKind.String => "string",
            JsonValueKind.Number => value.TryGetInt64(out _) ? "integer" : "number",
            JsonValueKind.Null => "null",
            _ => "boolean",
        });
        if (value.ValueKind == JsonValueKind.Array)
        {
            _items ??= new SampleShape();
            foreach (var item in value.EnumerateArray())
            {
                _items.Add(item);
            }
        }
        else if (value.ValueKind == JsonValueKind.Object)
        {
            _objectCount++;
            foreach (var member in value.EnumerateObject().DistinctBy(member => member.Name))
            {
                _members.TryAdd(member.Name, new SampleShape());
                _members[member.Name].Add(member.Value);
            }
        }
    }

    /// <param name="name">The record name to use for an object. Nested records append their field name to it.</param>
    /// <remarks>The type defaults to string where the samples contain only nulls or empty arrays.</remarks>
    public JsonNode ToAvro(string name, bool isOptional = false)
    {
        var types = Types.Where(type => type != "null").DefaultIfEmpty("string").Select(type => type switch
        {
            "object" => new JsonObject
            {
                ["type"] = "record",
                ["name"] = name,
                ["fields"] = new JsonArray([.. _members.Select(ToAvroField)]),
            },
            "array" => new JsonObject { ["type"] = "array", ["items"] = _items!.ToAvro($"{name}_item") },
            "integer" => "long",
            "number" => "double",
            _ => (JsonNode)type,
        }).ToList();
        if (isOptional || _types.Contains("null"))
        {
            return new JsonArray(["null", .. types]);
        }

        return types is [var onlyType] ? onlyType : new JsonArray([.. types]);

        JsonNode ToAvroField(KeyValuePair<string, SampleShape> member)
        {
            var isNullable = member.Value._valueCount < _objectCount || member.Value._types.Contains("null");
            var field = new JsonObject
            {
                ["name"] = member.Key,
                ["type"] = member.Value.ToAvro($"{name}_{member.Key}", isNullable),
            };
            if (isNullable)
            {
                field["default"] = null;
            }

            return field;
        }
    }

    public JsonNode ToJsonSchema(string? title = null)
    {
        var schema = new JsonObject();
        if (title is not null)
        {
            schema["title"] = title;
        }

        if (Types.Any(type => type != "null"))
        {
            var types = Types.Select(type => (JsonNode)type).ToList();
            schema["type"] = types is [var onlyType] ? onlyType : new JsonArray([.. types]);
        }

        if (_items is not null)
        {
            schema["items"] = _items.ToJsonSchema();
        }

        if (_objectCount > 0)
        {
            schema["properties"] =
                new JsonObject(
                    _members.Select(
                        member => new KeyValuePair<string, JsonNode?>(member.Key, member.Value.ToJsonSchema())));
            schema["required"] =
                new JsonArray(
                [
                    .. _members.Where(member => member.Value._valueCount == _objectCount)
                        .Select(member => (JsonNode)member.Key),
                ]);
            // Registries let a later version add a property only if this version forbids additional properties.
            schema["additionalProperties"] = false;
        }

        return schema;
    }
}
