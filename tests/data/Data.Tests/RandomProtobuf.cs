using System.Text.Json.Nodes;

namespace Milena.Data.Tests;

/// <summary>
/// Generates random Protobuf schemas with two messages (M and N), typical changes to them, and matching data as JSON.
/// </summary>
internal sealed class RandomProtobuf(Random random)
{
    private static readonly string[] Types =
    [
        "int32", "int64", "uint32", "uint64", "sint32", "sint64", "fixed32", "fixed64", "sfixed32", "sfixed64",
        "float", "double", "bool", "string",
        "bytes", "E", "N", "M",
    ];

    /// <param name="Label">optional, repeated, map, oneof, or nothing.</param>
    public sealed record Field(int Number, string Type, string Label);

    public sealed record Schema(IReadOnlyList<Field> M, IReadOnlyList<Field> N)
    {
        public override string ToString() =>
            $"syntax = \"proto3\"; enum E {{ A = 0; B = 1; C = -1; }} message M {{ {FormatFields(M)} }} message N {{ {FormatFields(N)} }}";

        private static string FormatFields(IReadOnlyList<Field> fields)
        {
            var members = fields.Where(field => field.Label == "oneof")
                .Select(field => $"{field.Type} f{field.Number} = {field.Number};")
                .ToList();
            var text = string.Join(' ', fields.Where(field => field.Label != "oneof").Select(FormatField));
            return members.Count > 0 ? $"{text} oneof o {{ {string.Join(' ', members)} }}" : text;
        }

        private static string FormatField(Field field)
        {
            var type = field.Label == "map" ? $"map<string, {field.Type}>" : $"{field.Label} {field.Type}";
            return $"{type} f{field.Number} = {field.Number};";
        }
    }

    public Schema GenerateSchema() => new(GenerateFields(), GenerateFields());

    public Schema Evolve(Schema schema) =>
        random.Next(3) == 0
            ? schema with { N = ApplyRandomChange(schema.N) }
            : schema with { M = ApplyRandomChange(schema.M) };

    public JsonObject GenerateData(Schema schema, IReadOnlyList<Field> fields, int depth = 0)
    {
        var data = new JsonObject();
        foreach (var field in fields.Where(_ => random.Next(4) > 0))
        {
            var isTooDeep = depth > 3 && field.Type is "M" or "N";
            if (isTooDeep || (field.Label == "oneof" && IsOneofSet()))
            {
                continue;
            }

            data[$"f{field.Number}"] = field.Label switch
            {
                "repeated" => new JsonArray(
                    [.. Enumerable.Range(0, random.Next(3)).Select(_ => GenerateValue(schema, field.Type, depth))]),
                "map" =>
                    new JsonObject(
                        Enumerable.Range(0, random.Next(3))
                            .Select(i => KeyValuePair.Create($"k{i}", GenerateValue(schema, field.Type, depth)))),
                _ => GenerateValue(schema, field.Type, depth),
            };
        }

        return data;

        bool IsOneofSet() =>
            data.Any(member => fields.Any(other => other.Label == "oneof" && member.Key == $"f{other.Number}"));
    }

    private JsonNode? GenerateValue(Schema schema, string type, int depth) => type switch
    {
        "M" => GenerateData(schema, schema.M, depth + 1),
        "N" => GenerateData(schema, schema.N, depth + 1),
        "E" => random.Next(2) == 0 ? "C" : "B",
        "bool" => random.Next(2) == 0,
        "string" => new string('ä', random.Next(3)),
        // The bytes must be valid UTF-8, because a compatible change may turn the field into a string.
        "bytes" => Convert.ToBase64String(System.Text.Encoding.UTF8.GetBytes(new string('ö', random.Next(3)))),
        "float" => random.NextSingle(),
        "double" => random.NextDouble(),
        "uint64" or "fixed64" => random.NextInt64().ToString(),
        "int64" or "sint64" or "sfixed64" => (-random.NextInt64()).ToString(),
        "uint32" or "fixed32" => random.Next(),
        _ => -random.Next(),
    };

    private IReadOnlyList<Field> GenerateFields() =>
        [.. Enumerable.Range(1, random.Next(1, 7)).Select(number => NewField(number * 50))];

    private Field NewField(int number) =>
        new(number, Types[random.Next(Types.Length)], new[]
        {
            "",
            "",
            "optional",
            "repeated",
            "map",
            "oneof",
        }[random.Next(6)]);

    private IReadOnlyList<Field> ApplyRandomChange(IReadOnlyList<Field> fields)
    {
        var at = random.Next(fields.Count);
        var changed = fields.ToList();
        switch (random.Next(5))
        {
            case 0:
                changed.Add(NewField(random.Next(1, 40)));
                break;
            case 1:
                changed.RemoveAt(at);
                break;
            case 2:
                changed[at] = changed[at] with { Label = NewField(1).Label };
                break;
            default:
                changed[at] = changed[at] with { Type = Types[random.Next(Types.Length)] };
                break;
        }

        return changed;
    }
}
