using Milena.Schemas;

namespace Milena.Operations.Records.Forms;

/// <summary>
/// Converts a JSON Schema to form fields. Constructs that a form cannot show are entered as raw JSON.
/// </summary>
internal static class JsonSchemaFields
{
    public static SchemaField Of(string name, JsonSchemaNode node, bool isOptional)
    {
        // A schema may combine several constraints, such as a type and an enum, or properties and a condition. The most
        // specific one decides the field.
        var constraints = node.Kind == JsonSchemaKind.AllOf ? node.Parts : [node];
        var main = constraints.FirstOrDefault(
            schemaNode => schemaNode.Kind is JsonSchemaKind.Enum or JsonSchemaKind.Const)
            ?? constraints.FirstOrDefault(schemaNode => schemaNode.Kind == JsonSchemaKind.Object)
            ?? constraints.FirstOrDefault(
                schemaNode =>
                    schemaNode.Kind is not (JsonSchemaKind.Any or JsonSchemaKind.Not or JsonSchemaKind.Conditional))
            ?? node;
        var json = main.Json;
        var (kind, parts) = ChooseKindAndParts(main);
        var defaultValue = node.Json["default"] ?? json["default"];
        var defaultJson = defaultValue is { } value ? JsonSchema.ToJsonText(value) : null;
        return new SchemaField(name, kind, json.TextOf("format") ?? json.TextOf("title") ?? GetTypeName(main), parts)
        {
            IsOptional = isOptional,
            Description = node.Json.TextOf("description") ?? json.TextOf("description"),
            Default = defaultJson,
            Choices = kind == FieldKind.Choice ? [.. json["enum"]!.Items.Select(item => item.Text)] : [],
        };
    }

    private static (FieldKind, Func<IReadOnlyList<SchemaField>>?) ChooseKindAndParts(JsonSchemaNode node) =>
        node.Kind switch
        {
            JsonSchemaKind.Enum
                when node.Json["enum"] is { Items: var items } && items.All(item => item.Kind == JsonKind.Text) =>
                (FieldKind.Choice, null),
            JsonSchemaKind.String => (FieldKind.Text, null),
            JsonSchemaKind.Number => (node.IsInteger ? FieldKind.WholeNumber : FieldKind.DecimalNumber, null),
            JsonSchemaKind.Boolean => (FieldKind.YesNo, null),
            JsonSchemaKind.Null => (FieldKind.Null, null),
            JsonSchemaKind.Array when node.Json["items"] is { Kind: JsonKind.Object } items =>
                (FieldKind.List, () => [Of("", node.GetNode(items), isOptional: false)]),
            JsonSchemaKind.Object when node.Json["properties"] is { Members: { Count: > 0 } properties } =>
                (FieldKind.Object, () =>
                {
                    var required = node.Json["required"]?.Items.Select(item => item.Text).ToHashSet() ?? [];
                    return
                    [
                        .. properties.Select(
                            property =>
                                Of(property.Key, node.GetNode(property.Value), !required.Contains(property.Key))),
                    ];
                }
            ),
            JsonSchemaKind.Object when node.Json["additionalProperties"] is { Kind: JsonKind.Object } values =>
                (FieldKind.Map, () => [Of("", node.GetNode(values), isOptional: false)]),
            JsonSchemaKind.OneOf or JsonSchemaKind.AnyOf =>
                (FieldKind.Union, () => [.. node.Parts.Select(part => Of("", part, isOptional: false))]),
            _ => (FieldKind.Json, null),
        };

    private static string GetTypeName(JsonSchemaNode node) =>
        node.Kind == JsonSchemaKind.Number && node.IsInteger ? "integer" : node.Kind.ToString().ToLowerInvariant();
}
