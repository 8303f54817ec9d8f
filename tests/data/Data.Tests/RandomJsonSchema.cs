using System.Text.Json.Nodes;

namespace Milena.Data.Tests;

/// <summary>Generates random JSON Schemas, typical changes to them, and valid data for them.</summary>
internal sealed class RandomJsonSchema(Random random)
{
    private static readonly string[] Names = ["a", "b", "c", "d", "e"];

    public JsonObject GenerateSchema(int depth)
    {
        switch (depth <= 0 ? random.Next(5) : random.Next(9))
        {
            case 0:
                return new JsonObject
                {
                    ["type"] = "string",
                    ["minLength"] = random.Next(3),
                    ["maxLength"] = random.Next(3, 6),
                };
            case 1:
                return new JsonObject
                {
                    ["type"] = random.Next(2) == 0 ? "integer" : "number",
                    ["minimum"] = random.Next(5),
                    ["maximum"] = random.Next(5, 10)
                };
            case 2:
                return new JsonObject { ["type"] = "boolean" };
            case 3:
                return new JsonObject { ["enum"] = new JsonArray(["x", "y", 1]) };
            case 4:
                return new JsonObject { ["type"] = new JsonArray("null", "string") };
            case 5:
                return new JsonObject
                {
                    ["type"] = "array",
                    ["items"] = GenerateSchema(depth - 1),
                    ["maxItems"] = random.Next(2, 4),
                };
            default:
                var schema = new JsonObject
                {
                    ["type"] = "object",
                    ["properties"] = new JsonObject(),
                    ["required"] = new JsonArray(),
                };
                foreach (var name in Names.Where(_ => random.Next(2) == 0))
                {
                    schema["properties"]![name] = GenerateSchema(depth - 1);
                    if (random.Next(2) == 0)
                    {
                        schema["required"]!.AsArray().Add(name);
                    }
                }

                if (random.Next(3) > 0)
                {
                    schema["additionalProperties"] = random.Next(3) > 0 ? false : GenerateSchema(0);
                }

                return schema;
        }
    }

    public JsonObject Evolve(JsonObject schema)
    {
        var evolved = schema.DeepClone().AsObject();
        for (var changes = random.Next(1, 3); changes > 0; changes--)
        {
            var places = EnumerateSchemas(evolved).ToList();
            ApplyRandomChange(places[random.Next(places.Count)]);
        }

        return evolved;
    }

    public JsonNode? GenerateData(JsonNode? schema)
    {
        if (schema is not JsonObject type)
        {
            return random.Next(2) == 0 ? "anything" : 12345;
        }

        if (type["enum"] is JsonArray values)
        {
            return values[random.Next(values.Count)]!.DeepClone();
        }

        if (type["type"] is JsonArray types)
        {
            return (string)types[random.Next(types.Count)]! == "null" ? null : "some text";
        }

        switch ((string)type["type"]!)
        {
            case "string":
                return new string('s', random.Next((int?)type["minLength"] ?? 0, ((int?)type["maxLength"] ?? 9) + 1));
            case "integer":
            case "number":
                var number = random.Next((int?)type["minimum"] ?? -99, ((int?)type["maximum"] ?? 99) + 1);
                return (string)type["type"]! == "number" && number < ((int?)type["maximum"] ?? 99)
                    ? number + 0.5
                    : number;
            case "boolean":
                return true;
            case "array":
                return new JsonArray(
                [
                    .. Enumerable.Range(0, random.Next(((int?)type["maxItems"] ?? 5) + 1))
                        .Select(_ => GenerateData(type["items"])),
                ]);
            default:
                var properties = type["properties"]!.AsObject();
                var required = type["required"]!.AsArray().Select(name => (string)name!).ToHashSet();
                var value = new JsonObject();
                foreach (var name in Names.Where(name => required.Contains(name) || random.Next(2) == 0))
                {
                    if (properties.ContainsKey(name))
                    {
                        value[name] = GenerateData(properties[name]);
                    }
                    else if (type["additionalProperties"] is not JsonValue)
                    {
                        value[name] = GenerateData(type["additionalProperties"]);
                    }
                }

                return value;
        }
    }

    private void ApplyRandomChange(JsonObject schema)
    {
        if (schema["properties"] is JsonObject properties)
        {
            var name = Names[random.Next(Names.Length)];
            var required = schema["required"]!.AsArray();
            switch (random.Next(5))
            {
                case 0 when !properties.ContainsKey(name):
                    properties[name] = GenerateSchema(0);
                    break;
                case 1 when required.All(other => (string)other! != name):
                    properties.Remove(name);
                    break;
                case 2:
                    schema.Remove("additionalProperties");
                    break;
                case 3:
                    schema["additionalProperties"] = random.Next(2) == 0 ? false : GenerateSchema(0);
                    break;
                default:
                    schema["required"] = new JsonArray(
                        [.. properties.Where(_ => random.Next(2) == 0).Select(property => (JsonNode)property.Key)]);
                    break;
            }
        }
        else if (schema["enum"] is JsonArray values)
        {
            values.Add("z");
        }
        else if (schema["type"] is JsonArray types)
        {
            types.Add("boolean");
        }
        else
        {
            // The keywords that start with "m" are the bounds: minimum, maxLength and so on.
            var bounds = schema.Select(member => member.Key).Where(key => key.StartsWith('m')).ToList();
            if (bounds.Count == 0 || random.Next(4) == 0)
            {
                schema["type"] = (string)schema["type"]! == "integer"
                    ? "number"
                    : new JsonArray(schema["type"]!.DeepClone(), "null");
            }
            else if (random.Next(2) == 0)
            {
                schema.Remove(bounds[random.Next(bounds.Count)]);
            }
            else
            {
                var bound = bounds[random.Next(bounds.Count)];
                schema[bound] = Math.Max(0, (int)schema[bound]! + random.Next(-1, 2));
            }
        }
    }

    private static IEnumerable<JsonObject> EnumerateSchemas(JsonObject schema) =>
        (schema["properties"]?.AsObject().Select(property => property.Value) ?? [])
            .Append(schema["items"])
            .OfType<JsonObject>()
            .SelectMany(EnumerateSchemas)
            .Prepend(schema);
}
