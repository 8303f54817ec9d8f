using System.Text.Json.Nodes;

namespace Milena.Data.Tests;

/// <summary>Generates random Avro schemas as JSON, and applies typical schema changes to them.</summary>
internal sealed class RandomAvro(Random random)
{
    // "bytes" is omitted: the specification allows reading bytes as a string, but Apache.Avro for .NET cannot.
    private static readonly string[] Primitives = ["null", "boolean", "int", "long", "float", "double", "string"];

    private int _nextNameNumber;

    public JsonNode GenerateRecord(int depth)
    {
        var name = $"R{_nextNameNumber++}";
        var fields = new JsonArray();
        for (var i = random.Next(1, 5); i > 0; i--)
        {
            // Records are recursive through unions, as lists and trees are.
            var type = random.Next(8) == 0 ? new JsonArray("null", name) : GenerateType(depth - 1);
            fields.Add(new JsonObject { ["name"] = $"f{_nextNameNumber++}", ["type"] = type });
        }

        return new JsonObject { ["type"] = "record", ["name"] = name, ["fields"] = fields };
    }

    /// <summary>Another version of a schema, with one to three changes that may or may not be compatible.</summary>
    public JsonNode Evolve(JsonNode schema)
    {
        var evolved = schema.DeepClone();
        for (var changes = random.Next(1, 4); changes > 0; changes--)
        {
            var places = EnumerateTypedObjects(evolved).ToList();
            ApplyRandomChange(places[random.Next(places.Count)]);
        }

        return evolved;
    }

    private JsonNode GenerateType(int depth) => (depth <= 0 ? 0 : random.Next(9)) switch
    {
        0 or 1 or 2 => Primitives[random.Next(1, Primitives.Length)],
        3 => new JsonObject { ["type"] = "array", ["items"] = GenerateType(depth - 1) },
        4 => new JsonObject { ["type"] = "map", ["values"] = GenerateType(depth - 1) },
        5 => new JsonObject
        {
            ["type"] = "enum",
            ["name"] = $"E{_nextNameNumber++}",
            ["symbols"] = new JsonArray("A", "B", "C"),
        },
        6 => new JsonObject { ["type"] = "fixed", ["name"] = $"F{_nextNameNumber++}", ["size"] = random.Next(1, 4) },
        7 => GenerateRecord(depth - 1),
        _ => new JsonArray(
            [.. Primitives.Where(_ => random.Next(3) == 0).Append("int").Distinct().Select(name => (JsonNode)name)]),
    };

    private void ApplyRandomChange(JsonObject type)
    {
        switch (type["type"] is JsonValue kind ? (string?)kind : null)
        {
            case "record":
                var fields = type["fields"]!.AsArray();
                var change = random.Next(5);
                if (change == 0)
                {
                    fields.Insert(random.Next(fields.Count + 1), GenerateField());
                }
                else if (change == 1 && fields.Count > 0)
                {
                    fields.RemoveAt(random.Next(fields.Count));
                }
                else if (change == 2)
                {
                    var moved = fields.Select(field => field!.DeepClone()).Reverse().ToArray();
                    fields.Clear();
                    Array.ForEach(moved, fields.Add);
                }
                else if (fields.Count > 0)
                {
                    var field = fields[random.Next(fields.Count)]!.AsObject();

                    // Apache.Avro reads a union's default as a value of its first branch, which widening may replace.
                    if (!field.ContainsKey("default"))
                    {
                        field["type"] = Widen(field["type"]!);
                    }
                }

                break;
            case "enum" when type["symbols"]!.AsArray() is { Count: > 1 } symbols:
                symbols.RemoveAt(random.Next(symbols.Count));
                if (random.Next(2) == 0)
                {
                    type["default"] = symbols[0]!.DeepClone();
                }

                break;
            case "fixed" when random.Next(4) == 0:
                type["size"] = (int)type["size"]! + 1;
                break;
            case "array" or "map":
                var part = (string?)type["type"] == "array" ? "items" : "values";
                type[part] = Widen(type[part]!);
                break;
        }
    }

    private JsonObject GenerateField()
    {
        var (type, value) = random.Next(6) switch
        {
            0 => ("int", JsonValue(1)),
            1 => ("double", JsonValue(2.5)),
            2 => ("string", (JsonNode?)"x"),
            3 => (new JsonArray("null", "string"), null),
            4 => (new JsonObject { ["type"] = "array", ["items"] = "long" }, new JsonArray()),
            _ => ((JsonNode)"bytes", (JsonNode?)"\u00FF"),
        };
        var field = new JsonObject { ["name"] = $"f{_nextNameNumber++}", ["type"] = type };
        if (random.Next(5) > 0)
        {
            field["default"] = value;
        }

        return field;

        static JsonNode? JsonValue<T>(T number) => System.Text.Json.Nodes.JsonValue.Create(number);
    }

    /// <summary>Returns a changed type that can often, but not always, read data of the given type.</summary>
    private JsonNode Widen(JsonNode type)
    {
        if (type is JsonArray union)
        {
            var branches = union.Select(branch => branch!.DeepClone()).ToList();
            var missing = Primitives.Where(name => branches.All(branch => branch.ToJsonString() != $"\"{name}\""))
                .ToList();
            if (missing.Count > 0 && (random.Next(2) == 0 || branches.Count < 2))
            {
                branches.Insert(random.Next(branches.Count + 1), missing[random.Next(missing.Count)]);
            }
            else
            {
                branches.RemoveAt(random.Next(branches.Count));
            }

            return new JsonArray([.. branches]);
        }

        return random.Next(3) switch
        {
            0 => new JsonArray(
                random.Next(2) == 0 && type.ToJsonString() != "\"null\""
                    ? ["null", type.DeepClone()]
                    : [type.DeepClone()]),
            1 => Primitives[random.Next(2, 6)],
            _ => type.ToJsonString() switch
            {
                "\"int\"" => "long",
                "\"long\"" => "float",
                "\"float\"" => "double",
                _ => type.DeepClone(),
            },
        };
    }

    private static IEnumerable<JsonObject> EnumerateTypedObjects(JsonNode? node) => node switch
    {
        JsonObject type => type.Select(member => member.Value)
            .SelectMany(EnumerateTypedObjects)
            .Prepend(type)
            .Where(found => found.ContainsKey("type")),
        JsonArray array => array.SelectMany(EnumerateTypedObjects),
        _ => [],
    };
}
