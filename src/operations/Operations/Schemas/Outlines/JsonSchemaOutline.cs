using Milena.Schemas;

namespace Milena.Operations.Schemas.Outlines;

/// <summary>Reads the objects of a JSON Schema for a <see cref="SchemaOutline"/>. Conditions and negations add no fields.</summary>
internal sealed class JsonSchemaOutline(JsonSchemaDocument document)
{
    public List<OutlineType> TypesIn(JsonData schema) =>
    [
        .. Reachable(schema, GetNestedSchemas)
            .Where(candidate => Merged(candidate).Exists(HasProperties))
            .Select(type => new OutlineType(NameOf(type), DefinitionOf(type), FieldsOf(type)))
            .DistinctBy(type => type.Definition),
    ];

    /// <summary>Visits each schema once, because references may form a cycle.</summary>
    private static List<JsonData> Reachable(JsonData start, Func<JsonData, IEnumerable<JsonData>> next)
    {
        List<JsonData> found = [start];
        HashSet<JsonData> seen = [start];
        for (var index = 0; index < found.Count && index < SchemaOutline.MaxFields; index++)
        {
            found.AddRange(next(found[index]).Where(seen.Add));
        }

        return found;
    }

    private static bool HasProperties(JsonData schema) => schema["properties"] is { Members.Count: > 0 };

    /// <summary>The values of keywords that take one value or a list.</summary>
    private static IEnumerable<JsonData> Listed(JsonData schema, params string[] keywords) => keywords
        .Select(keyword => schema[keyword]).OfType<JsonData>().SelectMany(value => value.Kind == JsonKind.Array ? value.Items : [value]);

    private static IEnumerable<JsonData> BranchesOf(JsonData schema) => Listed(schema, "oneOf", "anyOf");

    private static IEnumerable<JsonData> ItemsOf(JsonData schema) => Listed(schema, "prefixItems", "items").Where(item => !item.IsFalse);

    private static IEnumerable<JsonData> ValuesOf(JsonData schema) => Listed(schema, "patternProperties")
        .SelectMany(patterns => patterns.Members.Values).Concat(Listed(schema, "additionalProperties")).Where(value => value.Kind == JsonKind.Object);

    private IEnumerable<JsonData> GetNestedSchemas(JsonData schema) =>
        Merged(schema).SelectMany(part => BranchesOf(part).Concat(ItemsOf(part)).Concat(ValuesOf(part)));

    private JsonData? TargetOf(JsonData schema) => document.TargetOf(schema) ?? document.DynamicTargetOf(schema);

    /// <summary>The schema, and those that apply together with it through <c>$ref</c> and <c>allOf</c>.</summary>
    private List<JsonData> Merged(JsonData schema) => Reachable(schema, part => Listed(part, "allOf").Prepend(TargetOf(part) ?? part));

    private JsonData DefinitionOf(JsonData type) => Merged(type).First(part => HasProperties(part) || part["allOf"] is { Items.Count: > 1 });

    private IEnumerable<OutlineField> FieldsOf(JsonData type)
    {
        var parts = Merged(type);
        var required = parts.SelectMany(part => Listed(part, "required")).Select(name => name.Text).ToHashSet();
        var properties = parts.Where(HasProperties).SelectMany(part => part["properties"]!.Members);
        foreach (var (name, schema) in properties.DistinctBy(member => member.Key))
        {
            var merged = Merged(schema);
            var constraints = Reachable(schema, part => Merged(part).Concat(BranchesOf(part)).Concat(ItemsOf(part)));
            yield return new OutlineField(name, NameOf(schema))
            {
                IsRequired = required.Contains(name),
                Default = merged.Select(part => part["default"]).OfType<JsonData>().Select(value => JsonSchema.TextOf(value)).FirstOrDefault(),
                Description = merged.Select(part => part.TextOf("description")).OfType<string>().FirstOrDefault(),
                Symbols = [.. constraints.SelectMany(part => Listed(part, "enum", "const")).Select(value => JsonSchema.TextOf(value))],
                Nested = TypesIn(schema),
            };
        }
    }

    /// <remarks>A reference is named and not followed, so the name is no longer than the schema's text.</remarks>
    private string NameOf(JsonData schema)
    {
        if (TargetOf(schema) is { } target)
        {
            var name = target.TextOf("title") ?? schema.TextOf("$ref")?.Split('/')[^1] ?? "#";
            return target.TextOf("type") is { } kind and not "object" ? $"{name} ({kind})" : name;
        }

        if (schema["type"] is not null)
        {
            return string.Join(" | ", Listed(schema, "type").Select(type => type.Text).Distinct().Select(type => NameOf(schema, type)));
        }

        return schema switch
        {
            _ when HasProperties(schema) => NameOf(schema, "object"),
            _ when BranchesOf(schema).Any() => Join(" | ", BranchesOf(schema)),
            _ when schema["allOf"] is { } parts => Join(" & ", parts.Items),
            _ when Listed(schema, "enum", "const").Any() => "enum",
            { IsFalse: true } => "never",
            _ => "any",
        };
    }

    private string NameOf(JsonData schema, string type) => type switch
    {
        "array" when ItemsOf(schema).Any() => $"array<{Join(", ", ItemsOf(schema))}>",
        "object" when !HasProperties(schema) && ValuesOf(schema).Any() => $"map<{Join(" | ", ValuesOf(schema))}>",
        "object" => schema.TextOf("title") ?? type,
        not "null" when schema.TextOf("format") is { } format => $"{type} ({format})",
        _ => type,
    };

    private string Join(string separator, IEnumerable<JsonData> schemas) => string.Join(separator, schemas.Select(schema => NameOf(schema)));
}
