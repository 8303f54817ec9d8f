using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Milena.Schemas.Rules;

/// <summary>Converts JSON documents. The schema supplies the names, types and tags of fields.</summary>
internal sealed class JsonSchemaValues(JsonSchema schema) : DataValues(codec: null)
{
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public override object? Read(ReadOnlySpan<byte> data)
    {
        try
        {
            var reader =
                new Utf8JsonReader(RecordJson.Repair(data), new JsonReaderOptions { MaxDepth = SchemaText.MaxDepth });
            using var document = JsonDocument.ParseValue(ref reader);
            return RuleJsonCodec.Read(document.RootElement);
        }
        catch (JsonException e)
        {
            throw new FormatException($"The data is no JSON: {e.Message}", e);
        }
    }

    public override void Write(object? value, IBufferWriter<byte> destination)
    {
        using var json = new Utf8JsonWriter(destination, Options);
        RuleJsonCodec.Write(json, value);
    }

    public override object? ChangeFields(object? value, FieldChange change) =>
        ChangeFields(schema.Root, value, change, place: null, path: "$", depth: 0);

    public override void CheckFields(object? value, FieldCheck check) =>
        CheckFields(schema.Root, value, check, path: "$", depth: 0);

    private static void CheckFields(JsonSchemaNode node, object? value, FieldCheck check, string path, int depth)
    {
        if (value is null || depth > SchemaText.MaxDepth)
        {
            return;
        }

        RuleBudget.Spend();
        check(FieldRules.Of(node.Json.Members), value, path);
        IEnumerable<(JsonSchemaNode Node, object? Value, string Path)> parts = (node.Kind, value) switch
        {
            (JsonSchemaKind.AllOf, _) => node.Parts.Select(part => (part, (object?)value, path)),
            (JsonSchemaKind.AnyOf or JsonSchemaKind.OneOf, _)
                when FindMatchingAlternatives(node, value, depth) is [var part, ..] => [(part, value, path)],
            (JsonSchemaKind.Array, IReadOnlyList<object?> list) =>
                list.Select((item, i) => (node.GetNode(node.Json["items"]), item, $"{path}[{i}]")),
            (JsonSchemaKind.Object, ValueMap map) => map.Select(member => (
                node.GetNode(node.Json["properties"]?[(string)member.Key] ?? node.Json["additionalProperties"]),
                member.Value,
                $"{path}.{member.Key}")),
            _ => [],
        };
        foreach (var part in parts)
        {
            CheckFields(part.Node, part.Value, check, part.Path, depth + 1);
        }
    }

    /// <param name="depth">How many schemas were followed for this one value.</param>
    private static object? ChangeFields(
        JsonSchemaNode node, object? value, FieldChange change, FieldContext? place, string path, int depth)
    {
        if (depth > SchemaText.MaxDepth)
        {
            // A schema may refer to itself without descending into the data, so stop the recursion here.
            return value;
        }

        RuntimeHelpers.EnsureSufficientExecutionStack();
        RuleBudget.Spend();
        VisitUnchangeableValues(node, value, change, place, path, depth);
        switch (node.Kind, value)
        {
            case (JsonSchemaKind.AllOf, _):
                return node.Parts.Aggregate(
                    value, (current, part) => ChangeFields(part, current, change, place, path, depth + 1));
            case (JsonSchemaKind.AnyOf or JsonSchemaKind.OneOf, _):
                // Only the first matching alternative may change the value. The other matches, or all alternatives if
                // none matches, are visited read-only.
                var matching = FindMatchingAlternatives(node, value, depth);
                foreach (var part in matching.Count == 0 ? node.Parts : matching.Skip(1))
                {
                    ChangeFields(part, value, MakeReadOnly(change), place, path, depth + 1);
                }

                return matching.Count == 0 ? value : ChangeFields(matching[0], value, change, place, path, depth + 1);
            case (JsonSchemaKind.Array, IReadOnlyList<object?> list):
                var items = node.GetNode(node.Json["items"]);
                return list.Select((item, i) => ChangeFields(items, item, change, place, $"{path}[{i}]", 0)).ToList();
            case (JsonSchemaKind.Object, ValueMap map):
                if (place is not null)
                {
                    change(place with { TypeName = FieldContext.Record }, map);
                }

                foreach (var (name, property) in node.Json["properties"]?.Members ?? [])
                {
                    if (map.TryGetValue(name, out var member))
                    {
                        var fullName = $"{path}.{name}";
                        map[name] = ChangeFields(
                            node.GetNode(property),
                            member,
                            change,
                            new FieldContext(map, fullName, name, "", ReadTags(property)),
                            fullName,
                            depth: 0);
                    }
                }

                return map;
            default:
                return place is null
                    ? value
                    : change(place with { TypeName = GetTypeName(node) ?? FieldContext.Other }, value);
        }
    }

    /// <summary>
    /// Visits, read-only, the values that are described or tagged through keywords other than <c>properties</c> and
    /// <c>items</c>. Rules cannot change these values, but an encryption rule must see them to reject the record.
    /// </summary>
    private static void VisitUnchangeableValues(
        JsonSchemaNode node, object? value, FieldChange change, FieldContext? place, string path, int depth)
    {
        var json = node.Json;
        VisitTags(json, value, place);
        VisitSubschema(node.DynamicTarget, value, place, path);
        switch (node.Kind, value)
        {
            case (JsonSchemaKind.AllOf or JsonSchemaKind.AnyOf or JsonSchemaKind.OneOf, _):
                var keyword = node.Kind switch
                {
                    JsonSchemaKind.AllOf => "allOf",
                    JsonSchemaKind.AnyOf => "anyOf",
                    _ => "oneOf",
                };
                var parts = json[keyword]?.Items ?? [];
                foreach (var part in parts.Where(
                    part => part["$ref"] is not null && MatchesType(node.GetNode(part), value, depth + 1)))
                {
                    VisitTags(part, value, place);
                }

                break;
            case (JsonSchemaKind.Conditional, _):
                VisitSubschema(json["if"], value, place, path);
                VisitSubschema(json["then"], value, place, path);
                VisitSubschema(json["else"], value, place, path);
                break;
            case (JsonSchemaKind.Array, IReadOnlyList<object?> list):
                var positionalSchemas = (json["prefixItems"] ?? json["items"])?.Items ?? [];
                for (var i = 0; i < list.Count; i++)
                {
                    VisitTags(json["items"], list[i], place);
                    VisitSubschema(
                        i < positionalSchemas.Count
                            ? positionalSchemas[i]
                            : json["additionalItems"] ?? json["unevaluatedItems"],
                        list[i],
                        place,
                        $"{path}[]");
                    VisitSubschema(json["contains"], list[i], place, $"{path}[]");
                }

                break;
            case (JsonSchemaKind.Object, ValueMap map):
                foreach (var (name, dependent) in (json["dependentSchemas"] ?? json["dependencies"])?.Members ?? [])
                {
                    VisitSubschema(
                        dependent.Kind == JsonKind.Object && map.ContainsKey(name) ? dependent : null,
                        map,
                        place,
                        path);
                }

                foreach (var (name, member) in map.Where(member => json["properties"]?[(string)member.Key] is null))
                {
                    var memberContext = new FieldContext(map, $"{path}.{name}", (string)name, "", []);
                    VisitSubschema(
                        json["additionalProperties"] ?? json["unevaluatedProperties"] ?? JsonData.True,
                        member,
                        memberContext,
                        memberContext.FullName);
                    // A serializer may spell the name of a property in another case than the schema, as .NET's does by
                    // default.
                    foreach (var (declaredName, property) in json["properties"]?.Members ?? [])
                    {
                        if (declaredName.Equals(memberContext.Name, StringComparison.OrdinalIgnoreCase))
                        {
                            VisitSubschema(
                                property,
                                member,
                                memberContext with { FullName = $"{path}.{declaredName}", Tags = ReadTags(property) },
                                $"{path}.{declaredName}");
                        }
                    }

                    foreach (var (_, pattern) in json["patternProperties"]?.Members ?? [])
                    {
                        VisitSubschema(pattern, member, memberContext, memberContext.FullName);
                    }
                }

                break;
        }

        void VisitSubschema(JsonData? part, object? partValue, FieldContext? at, string fullName)
        {
            if (part is not null)
            {
                VisitTags(part, partValue, at);
                ChangeFields(
                    node.GetNode(part),
                    partValue,
                    MakeReadOnly(change),
                    at,
                    fullName,
                    ReferenceEquals(partValue, value) ? depth + 1 : 0);
            }
        }

        // Reports the tags that a subschema adds to a field. It takes the raw JSON, because a resolved reference loses
        // the tags written next to "$ref". Tags on the root object belong to no field, and are ignored.
        void VisitTags(JsonData? part, object? partValue, FieldContext? field)
        {
            var isRootObject = field is null && partValue is ValueMap;
            if (part is null || isRootObject || ReadTags(part) is not { Count: > 0 } tags)
            {
                return;
            }

            var additionalTags = tags.Except(field?.Tags ?? []).ToList();
            if (additionalTags.Count > 0)
            {
                field ??= new FieldContext(new ValueMap(), path, Name: "", TypeName: "", Tags: []);
                change(field with { TypeName = FieldContext.Other, Tags = additionalTags }, partValue);
            }
        }
    }

    private static FieldChange MakeReadOnly(FieldChange change) => (place, value) =>
    {
        change(place.TypeName == FieldContext.Record ? place : place with { TypeName = FieldContext.Other }, value);
        return value;
    };

    /// <summary>
    /// The alternatives for which the value is valid or, if there are none, those that match its type.
    /// </summary>
    private static List<JsonSchemaNode> FindMatchingAlternatives(JsonSchemaNode node, object? value, int depth)
    {
        var fitting = node.Parts.Where(part => MatchesType(part, value, depth + 1)).ToList();
        if (fitting.Count < 2)
        {
            return fitting;
        }

        // Several alternatives have the right type. Validate the content, because a member such as a type discriminator
        // decides.
        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text, Options))
        {
            RuleJsonCodec.Write(json, value);
        }

        using var document = JsonDocument.Parse(text.WrittenMemory, DeepNestingOptions);
        var valid = fitting.FindAll(
            part => new JsonValidation(text.WrittenCount).IsValid(part.Rule, document.RootElement));
        return valid.Count > 0 ? valid : fitting;
    }

    private static string? GetTypeName(JsonSchemaNode node) => node.Kind switch
    {
        JsonSchemaKind.String => "STRING",
        JsonSchemaKind.Number => node.IsInteger ? "INT" : "DOUBLE",
        JsonSchemaKind.Boolean => "BOOLEAN",
        JsonSchemaKind.Null => "NULL",
        JsonSchemaKind.Enum or JsonSchemaKind.Const => "ENUM",
        _ => null,
    };

    /// <summary>
    /// A shallow check of a value against a schema: only its type and, for an object, its required members.
    /// </summary>
    private static bool MatchesType(JsonSchemaNode node, object? value, int depth) =>
        depth <= SchemaText.MaxDepth && node.Kind switch
        {
            JsonSchemaKind.Nothing => false,
            JsonSchemaKind.String => value is string,
            JsonSchemaKind.Number => value is long or ulong || (value is double && !node.IsInteger),
            JsonSchemaKind.Boolean => value is bool,
            JsonSchemaKind.Null => value is null,
            JsonSchemaKind.Array => value is IReadOnlyList<object?>,
            JsonSchemaKind.Object =>
                value is ValueMap map && (node.Json["required"]?.Items ?? []).All(name => map.ContainsKey(name.Text)),
            JsonSchemaKind.AllOf => node.Parts.All(part => MatchesType(part, value, depth + 1)),
            JsonSchemaKind.AnyOf or JsonSchemaKind.OneOf => node.Parts.Any(part => MatchesType(part, value, depth + 1)),
            _ => true,
        };

    private static IReadOnlyList<string> ReadTags(JsonData schema) =>
        schema["confluent:tags"] is { } tags ? [.. tags.Items.Select(tag => tag.Text)] : [];
}
