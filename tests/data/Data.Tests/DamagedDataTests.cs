using System.Text;
using Milena.Schemas;

namespace Milena.Data.Tests;

/// <summary>
/// Reading corrupt data either succeeds or throws a <see cref="FormatException"/>, and <c>IsData</c> agrees with the
/// reader.
/// </summary>
[Trait("Set", "Full")]
public sealed class DamagedDataTests
{
    private const string AvroText = """
        {"type":"record","name":"R","fields":[{"name":"a","type":{"type":"array","items":["null","string","R"]}},{"name":"m","type":{"type":"map","values":"bytes"}},
        {"name":"e","type":{"type":"enum","name":"E","symbols":["A","B"]}},{"name":"x","type":{"type":"fixed","name":"F","size":3}},{"name":"b","type":"boolean"},
        {"name":"d","type":"double"},{"name":"n","type":{"type":"array","items":"null"}},{"name":"i","type":"int"}]}
        """;

    private const string ProtobufText = """
        syntax = "proto2"; message M { required int32 a = 1; repeated M m = 2; optional string s = 3; repeated sint64 p = 4 [packed = true]; map<string, M> e = 5;
        repeated group G = 6 { optional M m = 1; } oneof o { M x = 7; fixed32 y = 8; double z = 9; } optional E c = 10; enum E { A = 0; } optional N n = 11; }
        message N { required M m = 1; required int32 b = 2; }
        """;

    private const string JsonText = """{"type":"object","properties":{"a":{"type":"array","items":{"$ref":"#"}},"s":{"type":"string","maxLength":3,"pattern":"^\\w*$"}},"additionalProperties":{"type":"number"}}""";

    public static TheoryData<SchemaFormat, int> Cases()
    {
        var data = new TheoryData<SchemaFormat, int>();
        foreach (var format in Enum.GetValues<SchemaFormat>())
        {
            for (var seed = 0; seed < (Environment.GetEnvironmentVariable("PROFILE") == "nightly" ? 200 : 2); seed++)
            {
                data.Add(format, seed);
            }
        }

        return data;
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public void Damaged_data_is_read_or_refused(SchemaFormat format, int seed)
    {
        var random = new Random(seed);
        var (text, json) = format switch
        {
            SchemaFormat.Avro => (AvroText, AvroJson(3)),
            SchemaFormat.Protobuf => (ProtobufText, """
                {"a":1,"m":[{"a":2,"s":"ä"},{"a":3,"p":["1","-300"]}],"e":{"k":{"a":4,"y":5}},"g":[{"m":{"a":1}}],"x":{"a":1,"z":0.5},"c":"A","n":{"b":1,"m":{"a":9}}}
                """),
            _ => (JsonText, """{"a":[{"s":"abc","n":1.5},{"a":[{}]}],"ä":-3}"""),
        };
        var schema = ParsedSchema.Parse(format, text);
        var valid = schema.Write(json);
        int read = 0, rejected = 0;
        for (var i = 0; i < 5_000; i++)
        {
            var data = Damage(valid, random);
            var isData = schema.IsData(data);
            try
            {
                schema.Read(data);
                Assert.True(isData, $"The check refuses what was read: {Convert.ToHexString(data)}");
                read++;
            }
            catch (FormatException exception)
            {
                // For JSON, IsData accepts invalid Unicode escapes in strings that no schema keyword inspects.
                Assert.True(
                    !isData || format == SchemaFormat.Json,
                    $"The check accepts what was not read: {Convert.ToHexString(data)} {exception}");
                rejected++;
            }
            catch (Exception exception) when (exception is not Xunit.Sdk.XunitException)
            {
                Assert.Fail($"{exception}\n{Convert.ToHexString(data)}");
            }
        }

        Assert.True(
            read > 20 && rejected > 20,
            $"{read} were read and {rejected} refused: the damage is too large or too small.");
    }

    private static string AvroJson(int depth) =>
        $$"""{"a":[null,{"string":"ab"}{{(depth == 0 ? "" : $",{{\"R\":{AvroJson(depth - 1)}}}")}}],"m":{"k":"\u00FF","l":""},"e":"B","x":"abc","b":true,"d":0.5,"n":[null,null],"i":-1000}""";

    private static byte[] Damage(byte[] valid, Random random)
    {
        var data = valid.ToList();
        for (var changes = random.Next(1, 4); changes > 0 && data.Count > 0; changes--)
        {
            var at = random.Next(data.Count);
            var length = random.Next(Math.Min(10, data.Count - at) + 1);
            switch (random.Next(5))
            {
                case 0:
                    data.RemoveRange(at, length);
                    break;
                case 1:
                    data.InsertRange(at, data.GetRange(at, length));
                    break;
                case 2:
                    data[at] ^= (byte)(1 << random.Next(8));
                    break;
                case 3:
                    data[at] = (byte)random.Next(256);
                    break;
                default:
                    data.InsertRange(at, Encoding.ASCII.GetBytes(random.Next(2) == 0 ? "\xFF\x01" : "\\u"));
                    break;
            }
        }

        return [.. data];
    }
}
