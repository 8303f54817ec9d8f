using Milena.Schemas;

namespace Milena.Operations.Schemas.Outlines;

/// <summary>
/// Reads the objects of a JSON Schema for a <see cref="SchemaOutline"/>. Conditions and negations add no fields.
/// </summary>
internal sealed class JsonSchemaOutline(JsonSchemaDocument document)
{
    public List<OutlineType> TypesIn(JsonData schema) =>
    [
        .. FindReachable(schema, GetNestedSchemas)
            .Where(candidate => GetMergedParts(candidate).Exists(HasProperties))
            .Select(type => new OutlineType(FormatTypeName(type), FindDefinition(type), CreateFields(type)))
            .DistinctBy(type => type.Definition),
    ];

    /// <summary>Visits each schema once, because references may form a cycle.</summary>
    private static List<JsonData> FindReachable(JsonData start, Func<JsonData, IEnumerable<JsonData>> next)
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
    private static IEnumerable<JsonData> GetKeywordValues(JsonData schema, params string[] keywords) => keywords
        .Select(keyword => schema[keyword])
        .OfType<JsonData>()
        .SelectMany(value => value.Kind == JsonKind.Array ? value.Items : [value]);

    private static IEnumerable<JsonData> GetBranches(JsonData schema) => GetKeywordValues(schema, "oneOf", "anyOf");

    private static IEnumerable<JsonData> GetItemSchemas(JsonData schema) =>
        GetKeywordValues(schema, "prefixItems", "items").Where(item => !item.IsFalse);

    private static IEnumerable<JsonData> GetMapValueSchemas(JsonData schema) =>
        GetKeywordValues(schema, "patternProperties")
            .SelectMany(patterns => patterns.Members.Values)
            .Concat(GetKeywordValues(schema, "additionalProperties"))
            .Where(value => value.Kind == JsonKind.Object);

    private IEnumerable<JsonData> GetNestedSchemas(JsonData schema) =>
        GetMergedParts(schema)
            .SelectMany(part => GetBranches(part).Concat(GetItemSchemas(part)).Concat(GetMapValueSchemas(part)));

    private JsonData? ResolveReference(JsonData schema) =>
        document.FindReferenceTarget(schema) ?? document.FindDynamicTarget(schema);

    /// <summary>The schema, and those that apply together with it through <c>$ref</c> and <c>allOf</c>.</summary>
    private List<JsonData> GetMergedParts(JsonData schema) =>
        FindReachable(schema, part => GetKeywordValues(part, "allOf").Prepend(ResolveReference(part) ?? part));

    private JsonData FindDefinition(JsonData type) =>
        GetMergedParts(type).First(part => HasProperties(part) || part["allOf"] is { Items.Count: > 1 });

    private IEnumerable<OutlineField> CreateFields(JsonData type)
    {
        var parts = GetMergedParts(type);
        var required = parts.SelectMany(part => GetKeywordValues(part, "required"))
            .Select(name => name.Text)
            .ToHashSet();
        var properties = parts.Where(HasProperties).SelectMany(part => part["properties"]!.Members);
        foreach (var (name, schema) in properties.DistinctBy(member => member.Key))
        {
            var merged = GetMergedParts(schema);
            var constraints = FindReachable(
                schema, part => GetMergedParts(part).Concat(GetBranches(part)).Concat(GetItemSchemas(part)));
            yield return new OutlineField(name, FormatTypeName(schema))
            {
                IsRequired = required.Contains(name),
                Default = merged.Select(part => part["default"])
                    .OfType<JsonData>()
                    .Select(value => JsonSchema.ToJsonText(value))
                    .FirstOrDefault(),
                Description = merged.Select(part => part.TextOf("description")).OfType<string>().FirstOrDefault(),
                Symbols =
                [
                    .. constraints.SelectMany(part => GetKeywordValues(part, "enum", "const"))
                        .Select(value => JsonSchema.ToJsonText(value)),
                ],
                Nested = TypesIn(schema),
            };
        }
    }

    /// <remarks>
    /// References are shown by name instead of being expanded, which bounds the length of the result.
    /// </remarks>
    private string FormatTypeName(JsonData schema)
    {
        if (ResolveReference(schema) is { } target)
        {
            var name = target.TextOf("title") ?? schema.TextOf("$ref")?.Split('/')[^1] ?? "#";
            return target.TextOf("type") is { } kind and not "object" ? $"{name} ({kind})" : name;
        }

        if (schema["type"] is not null)
        {
            return string.Join(
                " | ",
                GetKeywordValues(schema, "type")
                    .Select(type => type.Text)
                    .Distinct()
                    .Select(type => FormatTypeName(schema, type)));
        }

        return schema switch
        {
            _ when HasProperties(schema) => FormatTypeName(schema, "object"),
            _ when GetBranches(schema).Any() => JoinTypeNames(" | ", GetBranches(schema)),
            _ when schema["allOf"] is { } parts => JoinTypeNames(" & ", parts.Items),
            _ when GetKeywordValues(schema, "enum", "const").Any() => "enum",
            { IsFalse: true } => "never",
            _ => "any",
        };
    }

    private string FormatTypeName(JsonData schema, string type) => type switch
    {
        "array" when GetItemSchemas(schema).Any() => $"array<{JoinTypeNames(", ", GetItemSchemas(schema))}>",
        "object" when !HasProperties(schema) && GetMapValueSchemas(schema).Any() =>
            $"map<{JoinTypeNames(" | ", GetMapValueSchemas(schema))}>",
        "object" => schema.TextOf("title") ?? type,
        not "null" when schema.TextOf("format") is { } format => $"{type} ({format})",
        _ => type,
    };

    private string JoinTypeNames(string separator, IEnumerable<JsonData> schemas) =>
        string.Join(separator, schemas.Select(schema => FormatTypeName(schema)));
}
