using Milena.Schemas;

namespace Milena.Data.Tests;

public sealed class PatternTimeoutTests
{
    private const int Count = 60;

    /// <summary>
    /// A short pattern with a counted repetition has many states. Without a limit, comparing these 200 KB of schemas
    /// would take minutes, during which the registry could write nothing else.
    /// </summary>
    [Fact]
    public void Matching_property_names_against_patterns_is_time_limited()
    {
        var random = new Random(1);
        var names = Enumerable.Range(0, Count)
            .Select(_ => string.Concat(Enumerable.Range(0, 3000).Select(_ => random.Next(2) == 0 ? 'a' : 'b')));
        var reader = CreateObjectSchema(
            "patternProperties", Enumerable.Range(0, Count).Select(number => $"(.*a.{{400}}c{number})"));
        Assert.Equal(
            ["The schemas are too large to be compared."],
            reader.FindProblemsReading(CreateObjectSchema("properties", names)));
    }

    private static ParsedSchema CreateObjectSchema(string keyword, IEnumerable<string> members)
    {
        var schemas = string.Join(',', members.Select(member => $$""" "{{member}}":{"type":"string"}"""));
        return ParsedSchema.Parse(
            SchemaFormat.Json, $$"""{"type":"object","additionalProperties":false,"{{keyword}}":{ {{schemas}} } }""");
    }
}
