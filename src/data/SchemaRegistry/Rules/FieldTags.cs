using Milena.Schemas;

namespace Milena.SchemaRegistry.Rules;

/// <summary>A field with the tags that its schema's text and metadata give it.</summary>
/// <param name="Name">
/// The same in all versions: <c>Record.field</c> without a namespace, or the place of a property in a JSON Schema.
/// </param>
internal sealed record FieldTags(string Name, IReadOnlyList<string> Tags)
{
    private const string TagsMember = "confluent:tags";

    /// <summary>Leaves out the fields of a JSON Schema whose tags cannot be told from its own text.</summary>
    public static List<FieldTags> List(ParsedSchema schema, SchemaRules? rules) => schema switch
    {
        AvroSchema avro => ListAvroFields(avro.Type, rules),
        ProtobufSchema protobuf => ListProtobufFields(protobuf, rules),
        // Metadata names a property by its paths in the data, of which one place in the schema may have many.
        JsonSchema json when rules is null or { Tags.Count: 0 } => [.. ListProperties(json.Json, "#")],
        _ => [],
    };

    private static List<FieldTags> ListAvroFields(AvroType root, SchemaRules? rules) =>
    [
        .. from record in FindReachable([root], type => type.Parts.Concat(type.Fields.Select(field => field.Type)))
        from field in record.Fields
        let inline = ReadTags(field.Properties.GetValueOrDefault(TagsMember))
        select Create(record.Name!.Full, field.Name, inline, rules),
    ];

    private static List<FieldTags> ListProtobufFields(ProtobufSchema schema, SchemaRules? rules)
    {
        var roots = schema.MessageNames.Select(schema.Shapes.Find).OfType<ProtoShape>();
        var messages = FindReachable(
            roots, message => message.Fields.Select(field => field.Message).OfType<ProtoShape>());
        return
        [
            .. messages.SelectMany(
                message => message.Fields, (message, field) => Create(message.Name, field.Name, field.Tags, rules)),
        ];
    }

    private static FieldTags Create(string record, string field, IEnumerable<string> inlineTags, SchemaRules? rules)
    {
        var shortRecord = record[(record.LastIndexOf('.') + 1)..];
        return new FieldTags($"{shortRecord}.{field}", [.. inlineTags, .. rules?.TagsOf($"{record}.{field}") ?? []]);
    }

    /// <summary>Needs no recursion, because chains of types can be long.</summary>
    private static List<T> FindReachable<T>(IEnumerable<T> roots, Func<T, IEnumerable<T>> findParts)
    {
        var found = roots.ToList();
        var seen = found.ToHashSet();
        for (var index = 0; index < found.Count; index++)
        {
            found.AddRange(findParts(found[index]).Where(seen.Add).ToList());
        }

        return found;
    }

    private static IEnumerable<FieldTags> ListProperties(JsonData json, string place)
    {
        var properties =
            from property in json["properties"]?.Members ?? []
            where property.Value[TagsMember] is not null || property.Value["type"] is not null
            select new FieldTags($"{place}/properties/{property.Key}", ReadTags(property.Value[TagsMember]));
        var inMembers = json.Members.SelectMany(member => ListProperties(member.Value, $"{place}/{member.Key}"));
        // Alternatives may change their order, so a place has no index.
        var inItems = json.Items.SelectMany(item => ListProperties(item, place));
        return properties.Concat(inMembers).Concat(inItems);
    }

    private static List<string> ReadTags(JsonData? tags) => [.. tags?.Items.Select(tag => tag.Text) ?? []];
}
