using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.SchemaRegistry.Api;
using Milena.Schemas;

namespace Milena.SchemaRegistry.Rules;

/// <summary>Tags in the text of a schema, under <c>confluent:tags</c> of a record or a field.</summary>
/// <remarks>
/// Paths are those of Confluent's registry: <c>com.example.User.name</c> for a field in Avro,
/// <c>object.address.object.street</c> in JSON Schema, where <c>object.definitions.Address.object</c> leads to a
/// definition. Protobuf schemas store tags as custom options, which this class does not support.
/// </remarks>
internal static class InlineTags
{
    private const string TagsMember = "confluent:tags";
    private const string RecordType = "sr_record";
    private const string FieldType = "sr_field";
    private const string AllTags = "*";

    /// <param name="wanted">Tags, or <c>*</c> for all.</param>
    /// <returns>The records and fields that have any of the wanted tags, or null if there are none.</returns>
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

        var found = FindEntities(format, ParseSchemaJson(text))
            .Select(entity => new EntityTags(new SchemaEntity(entity.Path, entity.Type), ReadTags(entity.Node)))
            .Where(entity => entity.Tags.Any(tag => wanted.Contains(AllTags) || wanted.Contains(tag)))
            .ToList();
        return found.Count > 0 ? found : null;
    }

    /// <returns>The schema text with the tags added and removed.</returns>
    /// <exception cref="Http.RejectedException">A path is not in the schema, or the format is Protobuf.</exception>
    public static string Change(
        SchemaFormat format, string text, IReadOnlyList<EntityTags>? added, IReadOnlyList<EntityTags>? removed)
    {
        if ((added, removed) is (null or [], null or []))
        {
            return text;
        }

        if (format == SchemaFormat.Protobuf)
        {
            throw RegistryErrors.Unsupported("tags of Protobuf schemas");
        }

        JsonNode? root;
        try
        {
            root = ParseSchemaJson(text);
        }
        catch (JsonException e)
        {
            throw RegistryErrors.InvalidSchema($"The schema is not valid JSON: {e.Message}");
        }

        var entities = FindEntities(format, root).ToList();
        foreach (var change in added ?? [])
        {
            UpdateTags(change, tags => tags.Union(change.Tags));
        }

        foreach (var change in removed ?? [])
        {
            UpdateTags(change, tags => tags.Except(change.Tags));
        }

        return root!.ToJsonString(RegistryJson.Relaxed.Options);

        void UpdateTags(EntityTags change, Func<IEnumerable<string>, IEnumerable<string>> update)
        {
            if (change is not { SchemaEntity.EntityPath: not null, Tags: not null })
            {
                throw RegistryErrors.Malformed(
                    "tags come with a schemaEntity that has an entityPath and an entityType");
            }

            var path = change.SchemaEntity.EntityPath.TrimStart('.');
            var entity = entities.Find(
                candidate => candidate.Type == change.SchemaEntity.EntityType && candidate.Path == path)
                ?? throw RegistryErrors.InvalidSchema(
                    $"The schema has nothing at the path '{change.SchemaEntity.EntityPath}' to tag");
            List<string> tags = [.. update(ReadTags(entity.Node))];
            entity.Node.Remove(TagsMember);
            if (tags.Count > 0)
            {
                entity.Node[TagsMember] = new JsonArray([.. tags.Select(tag => JsonValue.Create(tag))]);
            }
        }
    }

    private static JsonNode? ParseSchemaJson(string text) =>
        JsonNode.Parse(text, documentOptions: new JsonDocumentOptions { MaxDepth = SchemaText.MaxDepth * 2 });

    private static IEnumerable<Entity> FindEntities(SchemaFormat format, JsonNode? root) =>
        format == SchemaFormat.Avro ? FindAvroEntities(root, null) : FindJsonSchemaEntities(root, "", isField: false);

    private static List<string> ReadTags(JsonObject node) =>
        node[TagsMember] is JsonArray tags ? [.. tags.Select(tag => tag?.ToString() ?? "")] : [];

    private static IEnumerable<Entity> FindAvroEntities(JsonNode? type, string? enclosingNamespace)
    {
        if (type is JsonArray union)
        {
            return union.SelectMany(branch => FindAvroEntities(branch, enclosingNamespace));
        }

        if (type is not JsonObject node)
        {
            return [];
        }

        if (node["fields"] is not JsonArray fields)
        {
            return new[] { "type", "items", "values" }.SelectMany(
                part => FindAvroEntities(node[part], enclosingNamespace));
        }

        var (recordNamespace, fullName) = ResolveAvroName(node, enclosingNamespace);
        List<Entity> entities = [new Entity(fullName, RecordType, node)];
        foreach (var field in fields.OfType<JsonObject>())
        {
            entities.Add(new Entity($"{fullName}.{field["name"]}", FieldType, field));
            entities.AddRange(FindAvroEntities(field["type"], recordNamespace));
        }

        return entities;
    }

    private static (string? Namespace, string FullName) ResolveAvroName(JsonObject record, string? enclosingNamespace)
    {
        var name = record["name"]!.ToString();
        if (name.Contains('.'))
        {
            return (name[..name.LastIndexOf('.')], name);
        }

        var recordNamespace = record["namespace"]?.ToString() ?? enclosingNamespace;
        var fullName = string.IsNullOrEmpty(recordNamespace) ? name : $"{recordNamespace}.{name}";
        return (recordNamespace, fullName);
    }

    /// <param name="isField">Whether this is a property's schema. Its tags then belong to the property.</param>
    private static List<Entity> FindJsonSchemaEntities(JsonNode? schema, string scope, bool isField)
    {
        if (schema is not JsonObject node)
        {
            return [];
        }

        var path = $"{scope}object";
        var entities = new List<Entity>();
        if (node["properties"] is JsonObject properties)
        {
            if (!isField)
            {
                entities.Add(new Entity(path, RecordType, node));
            }

            foreach (var (name, value) in properties)
            {
                if (value is JsonObject property)
                {
                    entities.Add(new Entity($"{path}.{name}", FieldType, property));
                    entities.AddRange(FindJsonSchemaEntities(property, $"{path}.{name}.", isField: true));
                }
            }
        }

        entities.AddRange(FindJsonSchemaEntities(node["items"], $"{scope}array.", isField: false));
        foreach (var keyword in new[] { "definitions", "$defs" })
        {
            foreach (var (name, definition) in node[keyword] as JsonObject ?? [])
            {
                entities.AddRange(FindJsonSchemaEntities(definition, $"{path}.{keyword}.{name}.", isField: false));
            }
        }

        return entities;
    }

    private sealed record Entity(string Path, string Type, JsonObject Node);
}
