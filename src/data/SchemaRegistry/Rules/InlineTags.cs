using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.SchemaRegistry.Api;
using Milena.Schemas;

namespace Milena.SchemaRegistry.Rules;

/// <summary>Tags in the text of a schema, under <c>confluent:tags</c> of a record or a field.</summary>
/// <remarks>
/// Paths are those of Confluent's registry: <c>com.example.User.name</c> for a field in Avro, <c>object.address.object.street</c> in JSON Schema,
/// where <c>object.definitions.Address.object</c> leads to a definition. In Protobuf, tags are options of its own, which are not read.
/// </remarks>
internal static class InlineTags
{
    private const string TagsMember = "confluent:tags";
    private const string RecordType = "sr_record";
    private const string FieldType = "sr_field";
    private const string AllTags = "*";

    /// <param name="wanted">Tags, or <c>*</c> for all.</param>
    /// <returns>The records and fields that have one of them; null where none has.</returns>
    public static IReadOnlyList<EntityTags>? Find(SchemaFormat format, string text, IReadOnlyCollection<string> wanted)
    {
        if (format == SchemaFormat.Protobuf)
        {
            if (text.Contains("(confluent.", StringComparison.Ordinal))
            {
                throw RegistryErrors.Unsupported("tags of Protobuf schemas");
            }

            return null;
        }

        List<EntityTags> found =
            [.. EntitiesOf(format, Parse(text)).Select(entity => new EntityTags(new SchemaEntity(entity.Path, entity.Type), TagsOf(entity.Node)))
                .Where(entity => entity.Tags.Any(tag => wanted.Contains(AllTags) || wanted.Contains(tag)))];
        return found.Count > 0 ? found : null;
    }

    /// <returns>The text with other tags.</returns>
    /// <exception cref="Http.RejectedException">A path leads nowhere, or the format is Protobuf.</exception>
    public static string Change(SchemaFormat format, string text, IReadOnlyList<EntityTags>? added, IReadOnlyList<EntityTags>? removed)
    {
        if ((added, removed) is (null or [], null or []))
        {
            return text;
        }

        if (format == SchemaFormat.Protobuf)
        {
            throw RegistryErrors.Unsupported("tags of Protobuf schemas");
        }

        var root = Parse(text);
        var entities = EntitiesOf(format, root).ToList();
        foreach (var change in added ?? [])
        {
            Set(change, tags => tags.Union(change.Tags));
        }

        foreach (var change in removed ?? [])
        {
            Set(change, tags => tags.Except(change.Tags));
        }

        return root!.ToJsonString(RegistryJson.Relaxed.Options);

        void Set(EntityTags change, Func<IEnumerable<string>, IEnumerable<string>> decide)
        {
            if (change is not { SchemaEntity.EntityPath: not null, Tags: not null })
            {
                throw RegistryErrors.Malformed("tags come with a schemaEntity that has an entityPath and an entityType");
            }

            var path = change.SchemaEntity.EntityPath.TrimStart('.');
            var entity = entities.Find(candidate => candidate.Type == change.SchemaEntity.EntityType && candidate.Path == path)
                ?? throw RegistryErrors.InvalidSchema($"The schema has nothing at the path '{change.SchemaEntity.EntityPath}' to tag");
            List<string> tags = [.. decide(TagsOf(entity.Node))];
            entity.Node.Remove(TagsMember);
            if (tags.Count > 0)
            {
                entity.Node[TagsMember] = new JsonArray([.. tags.Select(tag => JsonValue.Create(tag))]);
            }
        }
    }

    private static JsonNode? Parse(string text) =>
        JsonNode.Parse(text, documentOptions: new JsonDocumentOptions { MaxDepth = SchemaText.MaxDepth * 2 });

    private static IEnumerable<Entity> EntitiesOf(SchemaFormat format, JsonNode? root) =>
        format == SchemaFormat.Avro ? InAvro(root, null) : InJson(root, "", isField: false);

    private static List<string> TagsOf(JsonObject node) => node[TagsMember] is JsonArray tags ? [.. tags.Select(tag => tag?.ToString() ?? "")] : [];

    private static IEnumerable<Entity> InAvro(JsonNode? type, string? enclosing)
    {
        if (type is JsonArray union)
        {
            return union.SelectMany(branch => InAvro(branch, enclosing));
        }

        if (type is not JsonObject node)
        {
            return [];
        }

        if (node["fields"] is not JsonArray fields)
        {
            return new[] { "type", "items", "values" }.SelectMany(part => InAvro(node[part], enclosing));
        }

        var name = node["name"]!.ToString();
        var space = name.Contains('.') ? name[..name.LastIndexOf('.')] : node["namespace"]?.ToString() ?? enclosing;
        var fullName = name.Contains('.') || string.IsNullOrEmpty(space) ? name : $"{space}.{name}";
        return
        [
            new Entity(fullName, RecordType, node),
            .. fields.OfType<JsonObject>()
                .SelectMany(field => InAvro(field["type"], space).Prepend(new Entity($"{fullName}.{field["name"]}", FieldType, field))),
        ];
    }

    /// <param name="isField">Whether this is a property's schema. Its tags then belong to the property.</param>
    private static IEnumerable<Entity> InJson(JsonNode? schema, string scope, bool isField)
    {
        if (schema is not JsonObject node)
        {
            return [];
        }

        var path = $"{scope}object";
        var definitions = new[] { "definitions", "$defs" }.SelectMany(
            kind => (node[kind] as JsonObject ?? []).SelectMany(pair => InJson(pair.Value, $"{path}.{kind}.{pair.Key}.", isField: false)));
        return
        [
            .. node["properties"] is JsonObject properties
                ? (isField ? [] : new[] { new Entity(path, RecordType, node) })
                    .Concat(properties.Where(property => property.Value is JsonObject).SelectMany(property =>
                        InJson(property.Value, $"{path}.{property.Key}.", isField: true)
                            .Prepend(new Entity($"{path}.{property.Key}", FieldType, property.Value!.AsObject()))))
                : [],
            .. InJson(node["items"], $"{scope}array.", isField: false),
            .. definitions,
        ];
    }

    private sealed record Entity(string Path, string Type, JsonObject Node);
}
