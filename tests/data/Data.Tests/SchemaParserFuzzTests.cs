using Milena.Schemas;

namespace Milena.Data.Tests;

/// <summary>
/// Damaged schemas: a parser returns a schema or throws <see cref="InvalidSchemaException"/>, and nothing else.
/// </summary>
[Trait("Set", "Full")]
public sealed class SchemaParserFuzzTests
{
    private const string SpecialCharacters = "\"\\{}[]:,;0-.\0\uD800eu\n";

    private static readonly Dictionary<SchemaFormat, string[]> ValidSchemas = new()
    {
        [SchemaFormat.Avro] =
        [
            """{"type":"record","name":"n.R","doc":"d","aliases":["Q"],"fields":[{"name":"f","type":["null","R"],"default":null,"order":"ignore","aliases":["g"]},{"name":"a","type":{"type":"array","items":{"type":"fixed","name":"F","size":2}},"default":["ab"]}]}""",
            """[{"type":"enum","name":"E","symbols":["A","B"],"default":"A"},{"type":"map","values":{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}},"double"]""",
        ],
        [SchemaFormat.Json] =
        [
            """{"$id":"http://a.b/c","title":"T","type":"object","properties":{"a":{"$ref":"#/$defs/x"},"b":{"type":["null","integer"],"multipleOf":0.5}},"required":["a"],"additionalProperties":{"oneOf":[{"$ref":"#"},true]},"$defs":{"x":{"enum":[1,"a"]}}}""",
            """{"$schema":"https://json-schema.org/draft/2020-12/schema","type":"array","prefixItems":[{"not":{"const":1}}],"items":{"allOf":[{"minLength":1},{"pattern":"a+"}]},"patternProperties":{"^a":{}},"dependencies":{"a":["b"]}}""",
        ],
        [SchemaFormat.Protobuf] =
        [
            """
            syntax = "proto3"; package a.b; import "google/protobuf/timestamp.proto"; option java_package = "x";
            message M { reserved 9, 11 to max; reserved "old"; string s = 1 [deprecated = true, (o) = {a: 1, b: ["x"]}]; map<string, N> m = 2; oneof o { int32 i = 3; N n = 4; }
              optional google.protobuf.Timestamp t = 5; message N { repeated E e = 1; } } enum E { A = 0; B = -1; }
            """,
            """
            message P { required int32 a = 1 [default = 3]; optional group G = 2 { optional P p = 1; } extensions 100 to 199; } // comment
            extend P { optional string x = 100; } service S { rpc Get (P) returns (stream P) { option deprecated = true; } }
            """,
        ],
    };

    public static TheoryData<SchemaFormat, int> Cases()
    {
        var data = new TheoryData<SchemaFormat, int>();
        foreach (var format in ValidSchemas.Keys)
        {
            for (var seed = 0; seed < 10; seed++)
            {
                data.Add(format, seed);
            }
        }

        return data;
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public void A_damaged_schema_is_read_or_refused(SchemaFormat format, int seed)
    {
        var random = new Random(seed);
        var seeds = ValidSchemas[format];
        int read = 0, rejected = 0;
        for (var i = 0; i < 2_000; i++)
        {
            var text = Damage(seeds[random.Next(seeds.Length)], seeds[random.Next(seeds.Length)], random);
            try
            {
                var isRegistered = random.Next(2) == 0;
                var schema = ParsedSchema.Parse(format, text, isRegistered: isRegistered);
                // An accepted schema must survive being stored as text and parsed again.
                var stored = ParsedSchema.Parse(format, schema.CanonicalText, isRegistered: true);
                Assert.Equal(schema.CanonicalText, stored.CanonicalText);
                Assert.Equal(
                    schema.NormalizedText,
                    ParsedSchema.Parse(format, schema.NormalizedText, isRegistered: true).NormalizedText);
                Assert.True(
                    isRegistered || schema.FindProblemsReading(stored).Count == 0,
                    $"It cannot read its own data:\n{text}");
                read++;
            }
            catch (InvalidSchemaException)
            {
                rejected++;
            }
            catch (Exception exception) when (exception is not Xunit.Sdk.XunitException)
            {
                Assert.Fail($"{exception}\nof the {format} schema\n{text}");
            }
        }

        Assert.True(
            read > 20 && rejected > 20,
            $"{read} were read and {rejected} refused: the damage is too large or too small.");
    }

    private static string Damage(string text, string other, Random random)
    {
        for (var changes = random.Next(1, 4); changes > 0 && text.Length > 0; changes--)
        {
            var at = random.Next(text.Length);
            var length = random.Next(Math.Min(12, text.Length - at) + 1);
            var from = random.Next(other.Length);
            text = random.Next(5) switch
            {
                0 => text.Remove(at, length),
                1 => text.Insert(at, text.Substring(at, length)),
                2 => text.Insert(at, other.Substring(from, Math.Min(random.Next(40), other.Length - from))),
                3 => text.Remove(at, 1).Insert(at, ((char)random.Next(32, 127)).ToString()),
                _ => text.Remove(at, 1).Insert(at, SpecialCharacters[random.Next(SpecialCharacters.Length)].ToString()),
            };
        }

        return text;
    }
}
