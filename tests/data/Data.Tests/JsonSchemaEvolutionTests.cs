using System.Text.Json;
using Milena.Schemas;

namespace Milena.Data.Tests;

/// <summary>
/// Changes random schemas, and verifies with JsonSchema.Net that old data is valid under the new schema whenever the
/// compatibility check passes.
/// </summary>
[Trait("Set", "Full")]
public sealed class JsonSchemaEvolutionTests
{
    public static TheoryData<int> Seeds() =>
        new(Enumerable.Range(0, Environment.GetEnvironmentVariable("PROFILE") == "nightly" ? 400 : 20));

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Data_stays_valid_whenever_the_compatibility_check_passes(int seed)
    {
        var random = new Random(seed);
        var schemas = new RandomJsonSchema(random);
        int allowed = 0, rejected = 0;
        for (var i = 0; i < 300; i++)
        {
            var older = schemas.GenerateSchema(depth: 3);
            var newer = schemas.Evolve(older);
            var reader = ParsedSchema.Parse(SchemaFormat.Json, newer.ToJsonString());
            if (reader.FindProblemsReading(ParsedSchema.Parse(SchemaFormat.Json, older.ToJsonString())).Count > 0)
            {
                rejected++;
                continue;
            }

            allowed++;
            var before = ReferenceValidator.Of(older.ToJsonString());
            var after = ReferenceValidator.Of(newer.ToJsonString());
            for (var j = 0; j < 10; j++)
            {
                var data = JsonSerializer.SerializeToElement(schemas.GenerateData(older));
                Assert.True(
                    before.Evaluate(data).IsValid, $"The test made invalid data: {data}\n{older.ToJsonString()}");
                Assert.True(reader.IsData(JsonSerializer.SerializeToUtf8Bytes(data)));
                Assert.True(
                    after.Evaluate(data).IsValid, $"{data}\nold: {older.ToJsonString()}\nnew: {newer.ToJsonString()}");
            }
        }

        Assert.True(allowed > 20 && rejected > 20, $"{allowed} changes were allowed and {rejected} refused.");
    }
}
