using System.Text.Json;
using Milena.Protocol;
using Milena.Protocol.Generator;

namespace Milena.Foundation.Tests.Protocol;

/// <summary>Compares every spec, field by field, with Apache Kafka's message definitions (the reference).</summary>
public sealed class DefinitionTests
{
    /// <summary>Tagged fields from this number on are Milena's own. Kafka's readers skip them.</summary>
    private const int FirstOwnTag = 10_000;

    private static readonly Dictionary<string, JsonElement> Definitions = ReadDefinitions();

    public static TheoryData<string> Names =>
    [
        .. Definitions.Keys.Union(
            Specs.Messages.Values.Where(spec => spec.ApiKey < ApiCatalog.FirstOwnKey).Select(spec => spec.Name))
            .Order(StringComparer.Ordinal),
    ];

    [Theory]
    [MemberData(nameof(Names))]
    public void Each_spec_matches_the_Kafka_definition(string name)
    {
        Assert.True(Definitions.TryGetValue(name, out var definition), $"the reference has no {name}");
        if (Text(definition, "validVersions") == "none")
        {
            Assert.DoesNotContain(name, Specs.Messages.Keys);
            return;
        }

        Assert.True(Specs.Messages.TryGetValue(name, out var spec), $"there is no spec of {name}");
        Assert.Equal(Describe(definition), Describe(spec));
    }

    [Fact]
    public void Every_definition_of_the_reference_is_tested() => Assert.Equal(280, Definitions.Count);

    private static Dictionary<string, JsonElement> ReadDefinitions()
    {
        var text = File.ReadAllBytes(
            Path.Combine(AppContext.BaseDirectory, "Protocol", "Reference", "definitions.json"));
        return JsonDocument.Parse(text).RootElement.EnumerateArray()
            .ToDictionary(definition => definition.GetProperty("name").GetString()!);
    }

    private static string Describe(JsonElement definition)
    {
        var kind = Text(definition, "type") switch
        {
            "request" => "request",
            "response" => "response",
            "metadata" or "coordinator-key" or "coordinator-value" => "record",
            _ => "data",
        };
        var key = definition.TryGetProperty("apiKey", out var apiKey) ? apiKey.GetInt32() : -1;
        var common = definition.TryGetProperty("commonStructs", out var structs) ? structs.EnumerateArray() : default;
        return string.Join('\n', [
            $"{kind} {key} {Text(definition, "validVersions")} flexible {Text(definition, "flexibleVersions")}",
            .. Fields(definition).SelectMany(field => Describe(field, "")),
            .. common.SelectMany(
                element => Fields(element).SelectMany(field => Describe(field, Text(element, "name") + "."))),
        ]);
    }

    private static string Describe(MessageSpec spec) => string.Join('\n', [
        $"{spec.Kind} {spec.ApiKey} {spec.Versions} flexible {spec.Flexible}",
        .. spec.Fields.Where(field => field.Tag < FirstOwnTag).SelectMany(field => Describe(field, "")),
        .. spec.CommonStructs.SelectMany(
            fieldSpec => fieldSpec.Fields.SelectMany(field => Describe(field, fieldSpec.Name + "."))),
    ]);

    private static IEnumerable<string> Describe(JsonElement field, string path)
    {
        var name = Capitalized(Text(field, "name"));
        var type = Text(field, "type");
        var tagged = Text(field, "taggedVersions");
        var tagNumber = field.TryGetProperty("tag", out var tag) ? tag.GetInt32() : -1;

        // A null default is written as the string "null". A JSON null means no default, as the golden files confirm.
        var hasDefault = field.TryGetProperty("default", out var value) && value.ValueKind != JsonValueKind.Null;
        var defaultText = hasDefault ? value.ToString() : null;
        var facts = new Facts(
            type,
            Text(field, "versions", otherwise: tagged),
            Text(field, "nullableVersions"),
            tagNumber,
            tagged,
            NormalizeDefault(type, defaultText),
            field.TryGetProperty("ignorable", out var ignorable) && ignorable.GetBoolean(),
            Text(field, "flexibleVersions", otherwise: "") == "none");
        return [$"{path}{name} {facts}", .. Fields(field).SelectMany(below => Describe(below, $"{path}{name}."))];
    }

    private static IEnumerable<string> Describe(FieldSpec field, string path)
    {
        // The reference carries error codes in plain int16 fields.
        var elementType = field.Type == "error" ? "int16" : field.Type;
        var type = field.IsArray ? "[]" + elementType : elementType;
        var facts = new Facts(
            type, $"{field.Versions}", $"{field.Nullable}", field.Tag, $"{field.Tagged}",
            NormalizeDefault(type, field.Default), field.Ignorable,
            field.NeverCompact);
        return
        [
            $"{path}{field.Name} {facts}",
            .. field.Fields.Where(below => below.Tag < FirstOwnTag)
                .SelectMany(below => Describe(below, $"{path}{field.Name}.")),
        ];
    }

    /// <summary>Normalizes a default value, so that a missing default, 0 and 0x0 compare as equal.</summary>
    private static string NormalizeDefault(string type, string? text) => type switch
    {
        _ when text == "null" => "null",
        "bool" => (text ?? "false").ToLowerInvariant(),
        "int8" or "int16" or "uint16" or "int32" or "uint32" or "int64" or "float64" =>
            (text ?? "0").StartsWith("0x", StringComparison.Ordinal) ? $"{Convert.ToInt64(text, 16)}" : text ?? "0",
        _ => text ?? "",
    };

    private static JsonElement.ArrayEnumerator Fields(JsonElement parent) =>
        parent.TryGetProperty("fields", out var fields) ? fields.EnumerateArray() : default;

    private static string Text(JsonElement element, string property, string otherwise = "none") =>
        element.TryGetProperty(property, out var value) ? value.GetString()! : otherwise;

    // Field names in the group coordinator's records start with a lowercase letter.
    private static string Capitalized(string name) => char.ToUpperInvariant(name[0]) + name[1..];

    private sealed record Facts(
        string Type,
        string Versions,
        string Nullable,
        int Tag,
        string TaggedVersions,
        string Default,
        bool Ignorable,
        bool NeverCompact);
}
